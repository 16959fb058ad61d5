/**
 * Takes over the anonymous volumes in which format 2 left the `VOLUME`s of an image, and which the
 * engine deletes with their container. A folder is renamed into `image-volumes`, which a running
 * container does not notice. One on another file system is copied while its container is stopped.
 *
 *  - conversion/image-data-stays-whole: The engine's volume is unchanged until the format changes,
 *    and no container is started or removed until all of its data is in `image-volumes`.
 */
import { existsSync } from 'node:fs';
import { mkdir, readdir, readFile, rename, rm, rmdir } from 'node:fs/promises';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { EngineApi } from '../adapters/docker/engine/engine-api.ts';
import { engineSocketPath } from '../adapters/docker/engine/engine-socket.ts';
import { makePrivateDirectory, writeWhole } from '../adapters/file-store/files.ts';
import { runTool } from '../adapters/oci/container-folders.ts';
import { containerName } from '../adapters/shared/containers/container-settings.ts';
import { folderNameOf } from '../adapters/shared/containers/image-volumes.ts';
import { CodedError } from '../core/model/errors.ts';
import { toAbsolutePath } from '../core/model/spec/paths.ts';
import { IMAGE_VOLUMES, volumeOwner } from '../core/model/spec/volume.ts';
import { removeFolder } from '../io/remove-folder.ts';
import { syncFolder } from '../io/replace-file.ts';
import { syncFileSystem } from '../io/sync-files.ts';
import type { Logger } from '../ports/logger.ts';
import type { Format2Assignment } from './format-2-specs.ts';

/** Lists the renames that are due once the format has changed. */
const RENAMES_FILE = 'format-2/renames.json';

/** Relative paths are in the data directory. */
type Rename = Record<'from' | 'to', string>;
type Mount = Record<'Destination' | 'Source' | 'Type', string>;

export interface EngineHome {
  readonly path: string;
  readonly uid: string;
  readonly dockerHost: string | undefined;
}

/** Returns the paths of the `VOLUME`s of each instance. Throws a CodedError. */
export async function prepareImageVolumes(
  logger: Logger,
  home: EngineHome,
  containers: readonly Format2Assignment[],
): Promise<Map<string, string[]>> {
  const socket = engineSocketPath(home.dockerHost);
  const engine = new EngineApi(socket.ok ? socket.value : '');
  const paths = new Map<string, string[]>();
  const renames: Rename[] = [];
  const [stopped, copies]: [string[], string[]] = [[], []];
  try {
    for (const { id, service, spec } of containers) {
      const container = await engine.inspectContainer(containerName(home.uid, id));
      const mounts = ((container?.Mounts ?? []) as Mount[]).filter(({ Type }) => Type === 'volume');
      if (!container || mounts.length === 0) continue;
      const folder = join(home.path, 'volumes', volumeOwner(id, service), IMAGE_VOLUMES, id);
      for (const { Destination, Source } of mounts) {
        await readdir(Source); // a container is not stopped for data that cannot be read
        await makePrivateDirectory(folder);
        const path = toAbsolutePath(Destination);
        paths.set(id, [...(paths.get(id) ?? []), path]);
        const target = join(folder, folderNameOf(path));
        const [copy, to] = [`${target}.copy`, relative(home.path, target)];
        await removeFolder(copy);
        if (await canRename(Source, copy)) {
          renames.push({ from: Source, to });
          continue;
        }
        if (container.State.Status === 'running') stopped.push(container.Id);
        await engine.stopContainer(container.Id, Math.ceil(spec.stopGrace / 1000));
        copies.push(copy);
        await runTool('cp', ['-a', Source, copy]);
        await syncFileSystem(copy);
        logger.debug({}, `migration: copied ${Source}`);
        renames.push({ from: relative(home.path, copy), to });
      }
    }
    const file = join(home.path, RENAMES_FILE);
    await writeWhole(dirname(file), basename(file), Buffer.from(JSON.stringify(renames)));
    return paths;
  } catch (error) {
    for (const copy of copies) await removeFolder(copy);
    for (const container of stopped) await engine.startContainer(container);
    const what = `${home.path} has format 2, and the data of its containers cannot be imported`;
    const message =
      'start the engine, and run tendril as root on its machine, with space for a copy';
    const problem = error instanceof Error ? error.message : String(error);
    throw new CodedError('data_dir_format', `${what}: ${problem}`, [{ field: '', message }], error);
  } finally {
    engine.close();
  }
}

/** Tries it with an empty folder, because two mounts of one device do not allow it either. */
async function canRename(from: string, to: string): Promise<boolean> {
  const probe = `${from}.probe`;
  try {
    await mkdir(probe, { recursive: true });
    await rename(probe, to);
    await rmdir(to);
    return true;
  } catch {
    await removeFolder(probe);
    return false;
  }
}

/** Can be repeated. Does nothing unless the directory has been imported. */
export async function installImageVolumes(logger: Logger, path: string): Promise<void> {
  const file = join(path, RENAMES_FILE);
  if (!existsSync(file)) return;
  const renames: Rename[] = JSON.parse(await readFile(file, 'utf8'));
  for (const one of renames) {
    const [from, to] = [resolve(path, one.from), resolve(path, one.to)];
    if (!existsSync(to) && !existsSync(from)) {
      logger.warn({}, `migration: the volume ${from} has been deleted, so it is not imported`);
      continue;
    }
    if (!existsSync(to)) await rename(from, to);
    await syncFolder(dirname(to));
    logger.debug({}, `migration: renamed ${from} to ${to}`);
  }
  await rm(file);
  await syncFolder(dirname(file));
}
