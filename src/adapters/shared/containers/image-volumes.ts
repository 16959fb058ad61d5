/**
 * Keeps the data in the `VOLUME`s of an image, which the engine would delete with the container
 * (ADR 0030). Each instance has a folder `INSTANCE` in the volume `image-volumes` of its service,
 * with a subfolder for each path.
 *
 *  - docker/inherit-released-folder: A new instance takes over the folder that was released last.
 *    It never takes the folder of an instance that still has a container.
 *  - docker/private-image-volumes: No service can change the first two levels of the volume, and
 *    they contain no link when they are mounted.
 */

import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { chmod, lstat, mkdir, readdir, rename, utimes } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { KeyedQueue } from '../../../async/keyed-queue.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { partsOf } from '../../../core/model/spec/paths.ts';
import { IMAGE_VOLUMES } from '../../../core/model/spec/volume.ts';
import { hasFiles } from '../../../io/has-files.ts';
import { syncFolder } from '../../../io/replace-file.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { PlacedVolume } from '../../../ports/volume-folders.ts';
import { makePrivate } from '../linux/private-folder.ts';

/** Some file systems store times in whole seconds. */
const MTIME_STEP_MS = 1_000;

export interface ImageVolumesComponents {
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly hasContainer: (instance: string) => Promise<boolean>;
}

export class ImageVolumes {
  readonly #components: ImageVolumesComponents;
  /** The folder of each instance. An instance keeps its folder when its container is recreated. */
  readonly #claims = new Map<string, string>();
  readonly #queue = new KeyedQueue();

  constructor(components: ImageVolumesComponents) {
    this.#components = components;
  }

  /** Returns the folder of the instance in `directory`, and a subfolder for each path. */
  claim(
    id: string,
    directory: string,
    paths: readonly string[],
  ): Promise<{ readonly folder: string; readonly volumes: readonly PlacedVolume[] }> {
    return this.#queue.run(directory, async () => {
      const folder = join(directory, id);
      await makePrivate(directory);
      const holders = await readdir(directory);
      const released = holders.includes(id) ? null : await this.#findReleased(directory, holders);
      if (released !== null) await rename(released, folder);
      if (released !== null || holders.includes(id)) await refuseLinks(folder);
      this.#claims.set(id, folder);
      const volumes = paths.map((path) => ({ path, source: join(folder, folderNameOf(path)) }));
      for (const { source } of volumes)
        if (await mkdir(source, { recursive: true })) await chmod(source, 0o777); // as any volume
      // Sync the rename, because if a power cut undid it, another replica could take over the
      // instance's data.
      if (paths.length > 0) await syncFolder(folder);
      await syncFolder(directory);
      return { folder, volumes };
    });
  }

  /** Runs one preparation at a time for the service whose volumes are in `directory`. */
  runExclusively<T>(directory: string, prepare: () => Promise<T>): Promise<T> {
    return this.#queue.run(directory, prepare);
  }

  /** Whether a restore has replaced the instance's folder with that of an earlier instance. */
  needsClaim(id: string): boolean {
    const folder = this.#claims.get(id);
    return folder !== undefined && !existsSync(folder);
  }

  hasContainer(instance: string): Promise<boolean> {
    return this.#components.hasContainer(instance);
  }

  /** Registers the folder of an instance whose container was created before tendril started. */
  adopt(id: string, folder: string | undefined): void {
    if (folder) this.#claims.set(id, folder);
  }

  /**
   * Releases the instance's folder, with its data, for a successor to take over. The folder's
   * modification time records the order of releases.
   */
  async release(id: string): Promise<void> {
    const folder = this.#claims.get(id);
    if (folder === undefined) return;
    // A failing disk must not block a stop.
    await this.#queue.run(dirname(folder), () => this.#markNewest(folder)).catch(() => undefined);
    this.#claims.delete(id);
  }

  /**
   * Gives the folder a later modification time than all its siblings. The current time is not
   * enough, because the clock may have gone back, for example after booting without a clock
   * battery.
   */
  async #markNewest(folder: string): Promise<void> {
    const directory = dirname(folder);
    let atMs = this.#components.clock.nowMs();
    for (const holder of await readdir(directory))
      if (holder !== basename(folder))
        atMs = Math.max(atMs, (await lstat(join(directory, holder))).mtimeMs + MTIME_STEP_MS);
    await utimes(folder, new Date(atMs), new Date(atMs));
    await syncFolder(folder); // the order has to survive a power cut
  }

  async #findReleased(directory: string, holders: readonly string[]): Promise<string | null> {
    let last: { readonly folder: string; readonly releasedAtMs: number } | null = null;
    for (const holder of holders) {
      if (holder === 'lost+found' || this.#claims.has(holder)) continue;
      const folder = join(directory, holder);
      const found = await lstat(folder);
      if (!found.isDirectory() || (await this.#components.hasContainer(holder))) continue;
      if (last === null || found.mtimeMs > last.releasedAtMs)
        last = { folder, releasedAtMs: found.mtimeMs };
    }
    return last?.folder ?? null;
  }
}

/** Closes the folder first, so that no link can appear between this check and the mount. */
async function refuseLinks(folder: string): Promise<void> {
  if ((await lstat(folder)).isDirectory()) {
    await makePrivate(folder);
    const entries = await readdir(folder, { withFileTypes: true });
    if (!entries.some((entry) => entry.isSymbolicLink())) return;
  }
  const what = `${IMAGE_VOLUMES}/${basename(folder)} is or contains a symbolic link`;
  throw new CodedError('volume_failed', `${what}; use only plain folders there`);
}

/**
 * Returns the folder name for a volume path, such as `var-lib-mysql-1f2e3d4c`. The hash
 * distinguishes `/a/b` from `/a-b`.
 */
export function folderNameOf(path: string): string {
  const readable = partsOf(path)
    .join('-')
    .replace(/[^\w-]/g, '_')
    .slice(0, 64);
  return `${readable}-${createHash('sha256').update(path).digest('hex').slice(0, 8)}`;
}

/** Whether `directory`, a volume `image-volumes`, has files for the `VOLUME` at `path`. */
export async function hasImageData(directory: string, path: string): Promise<boolean> {
  for (const holder of await readdir(directory).catch(() => []))
    if (await hasFiles(join(directory, holder, folderNameOf(path))).catch(() => false)) return true;
  return false;
}

/** The `VOLUME`s in `directory`, except those whose path has a hyphen or a dot. */
export async function listImagePaths(directory: string): Promise<string[]> {
  const paths: string[] = [];
  for (const holder of await readdir(directory).catch(() => []))
    for (const name of await readdir(join(directory, holder)).catch(() => [])) {
      const path = `/${name.split('-').slice(0, -1).join('/')}`;
      if (folderNameOf(path) === name) paths.push(path);
    }
  return paths;
}
