/**
 * Prepares the volumes of a container: what depends on its image, and mounts of a part of a volume.
 *
 *  - docker/subpath-stays-inside: No link in a volume can make the node create, or the engine
 *    mount, anything outside that volume.
 */
import { constants } from 'node:fs';
import { type FileHandle, mkdir, open } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import * as z from 'zod/mini';
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError } from '../../core/model/errors.ts';
import {
  findPathProblem,
  partsOf,
  requirePath,
  toAbsolutePath,
} from '../../core/model/spec/paths.ts';
import { IMAGE_VOLUMES } from '../../core/model/spec/volume.ts';
import { hasFiles } from '../../io/has-files.ts';
import { systemCode } from '../../io/system-code.ts';
import { type ContainerConfig, SUBPATHS_LABEL, withImageVolumes } from './container-config.ts';
import type { EngineApi } from './engine/engine-api.ts';
import { found, parseReply, succeeded } from './engine/engine-http.ts';
import type { InspectedImage } from './engine/engine-schemas.ts';
import { supportsSubpaths } from './engine/engine-version.ts';
import { folderNameOf, type ImageVolumes } from './image-volumes.ts';
import { fillVolume } from './volume-filler.ts';
import { VolumeMover } from './volume-mover.ts';

export interface ContainerVolumesComponents {
  readonly engine: EngineApi;
  readonly imageVolumes: ImageVolumes;
}

interface VolumeUser {
  readonly container: string;
  readonly id: string;
}

/**
 * Fills an instance's empty volumes with its predecessor's data or with the image's files. Returns
 * `config` with an added mount for each `VOLUME` of the image that the spec does not cover. Rejects
 * with a CodedError.
 */
export async function prepareVolumes(
  components: ContainerVolumesComponents,
  config: ContainerConfig,
  image: InspectedImage,
  { container, id }: VolumeUser,
): Promise<ContainerConfig> {
  const { declared, mountPoints, placeImageVolumes } = config.volumes;
  const paths = [...new Set(Object.keys(image.Config?.Volumes ?? {}).map(toAbsolutePath))].filter(
    (path) => !mountPoints.includes(path),
  );
  try {
    await requireSubpaths(components.engine, declared);
    if (placeImageVolumes) checkPaths(paths);
    const placed = paths.length > 0 ? await placeImageVolumes?.() : undefined;
    const anyVolume = placeImageVolumes && (placed ?? declared[0]?.source);
    const directory = anyVolume && (declared[0]?.serviceFolder ?? dirname(anyVolume));
    const claimed = directory
      ? await components.imageVolumes.runExclusively(directory, () =>
          takeOverData(components.imageVolumes, config, { directory, id, paths }),
        )
      : null;
    const filled = declared.filter(({ noCopy, subpath }) => !noCopy && subpath === undefined);
    for (const volume of [...filled, ...(claimed?.volumes ?? [])])
      await fillVolume(components.engine, volume, {
        container,
        image: image.Id,
        onWarning: config.image.onWarning,
      });
    for (const { source, subpath } of declared) if (subpath) await createSubpath(source, subpath);
    return claimed ? withImageVolumes(config, claimed.folder, claimed.volumes) : config;
  } catch (error) {
    if (error instanceof CodedError || !(error instanceof Error && 'syscall' in error)) throw error;
    throw new CodedError(
      'runtime_failed',
      `cannot prepare the container's volumes: ${error.message}`,
      [],
      error,
    );
  }
}

interface TakeOver {
  /** The directory that contains the service's volumes. */
  readonly directory: string;
  readonly id: string;
  /** The `VOLUME`s of the image that the spec does not cover. */
  readonly paths: readonly string[];
}

/**
 * Hands the predecessor's data over to a new instance (docker/inherit-released-folder,
 * docker/move-before-start). Returns the instance's folder in `image-volumes`, or null if it needs
 * none.
 */
async function takeOverData(
  imageVolumes: ImageVolumes,
  { image: { onWarning }, volumes: { declared } }: ContainerConfig,
  { directory, id, paths }: TakeOver,
): Promise<Awaited<ReturnType<ImageVolumes['claim']>> | null> {
  const mover = new VolumeMover(directory);
  await mover.undoPartialMove(); // first, because a claim renames a folder in the journal
  const home = join(directory, IMAGE_VOLUMES);
  const needsClaim = paths.length > 0 || (await hasFiles(home));
  const claimed = needsClaim ? await imageVolumes.claim(id, home, paths) : null;
  // Data moves only where a rollback can move it back, which rules out shared volumes and subpaths.
  const movable = declared.filter(({ serviceFolder, subpath }) => !serviceFolder && !subpath);
  if (movable.length > 0) await mover.recordMounts(id, movable);
  for (const volume of declared) {
    const { path, source } = volume;
    const former = claimed && join(claimed.folder, folderNameOf(toAbsolutePath(path)));
    if (!former || !(await hasFiles(former))) continue;
    if (!movable.includes(volume))
      onWarning?.(
        `older data for ${path} is in ${IMAGE_VOLUMES}, and is not moved to a volume with an owner or a subpath`,
      );
    else if (await hasFiles(source))
      onWarning?.(
        `older data for ${path} is in ${IMAGE_VOLUMES}, and is ignored because its volume is not empty`,
      );
    else await mover.move(former, source);
  }
  const dropped = (await mover.listMounts()).filter(
    ({ name }) => !declared.some(({ source }) => source === join(directory, name)),
  );
  for (const { name, path } of dropped)
    if (declared.some((one) => one.serviceFolder && toAbsolutePath(one.path) === path))
      onWarning?.(`older data for ${path} is in volume ${name}, and is not moved to another owner`);
  for (const { path, source } of claimed?.volumes ?? []) {
    const former = dropped.find((one) => one.path === path);
    if (!former) continue;
    if (await hasFiles(source))
      onWarning?.(
        `older data for ${path} is in volume ${former.name}, and is ignored because its new volume is not empty`,
      );
    else if (former.instance !== id && (await imageVolumes.hasContainer(former.instance)))
      throw new CodedError(
        'runtime_failed',
        `the data of ${path} is in volume ${former.name}, which ${former.instance} still uses`,
      );
    else await mover.move(join(directory, former.name), source);
  }
  return claimed;
}

/** Validates the image's `VOLUME` paths, which are untrusted input and become mount points. */
function checkPaths(paths: readonly string[]): void {
  if (paths.length > limits.volumes)
    throw new CodedError('runtime_failed', `the image has more than ${limits.volumes} volumes`);
  for (const path of paths) {
    const problem = findPathProblem(path, 'mountPoint');
    if (problem === null) continue;
    const what = `the image declares a volume at ${JSON.stringify(path.slice(0, 100))}`;
    throw new CodedError('runtime_failed', `${what}; expected ${problem}`);
  }
}

/**
 * Rejects with `node_unsuitable` unless the engine can mount the subpaths of these volumes. A check
 * by the node would not be enough, because another container could replace a folder with a link
 * before the engine mounts it (docker/subpath-stays-inside).
 */
export async function requireSubpaths(
  engine: EngineApi,
  volumes: readonly { readonly subpath?: string | undefined }[],
): Promise<void> {
  if (volumes.every(({ subpath }) => subpath === undefined)) return;
  const version = await engine.version();
  if (supportsSubpaths(version)) return;
  throw new CodedError(
    'node_unsuitable',
    `volumes[].subpath needs Docker 26 or later, but the node has ${version.name}; mount the whole volume instead`,
  );
}

/**
 * Creates the missing folders of a subpath, writable for all users like a new volume. Each folder
 * is opened through its parent's descriptor, and a link or a file is left to the engine
 * (docker/subpath-stays-inside).
 */
async function createSubpath(volume: string, subpath: string): Promise<void> {
  const names = partsOf(requirePath(subpath, 'entry'));
  let folder: FileHandle = await open(volume, constants.O_DIRECTORY);
  const tolerate = (error: unknown, ...codes: readonly string[]) => {
    if (!codes.includes(systemCode(error) ?? '')) throw error;
    return null;
  };
  try {
    for (const name of names) {
      const path = `/proc/self/fd/${folder.fd}/${name}`;
      const made = await mkdir(path).catch((error: unknown) => tolerate(error, 'EEXIST', 'EACCES'));
      const inner = await open(path, constants.O_DIRECTORY | constants.O_NOFOLLOW).catch(
        (error: unknown) => tolerate(error, 'ELOOP', 'ENOTDIR', 'EACCES'),
      );
      if (inner === null) return;
      await folder.close();
      folder = inner;
      if (made !== null) await folder.chmod(0o777);
    }
  } finally {
    await folder.close();
  }
}

const volumeListSchema = z.looseObject({
  Volumes: z.nullish(z.array(z.looseObject({ Name: z.string() }))),
});

/** Removes the engine's volumes behind the subpaths of a removed container. The files stay. */
export async function removeSubpathVolumes({ calls }: EngineApi, container: string): Promise<void> {
  const query = { filters: JSON.stringify({ label: [`${SUBPATHS_LABEL}=${container}`] }) };
  const reply = succeeded(await calls.call({ method: 'GET', path: '/volumes', query }));
  for (const { Name } of parseReply(volumeListSchema, reply.text).Volumes ?? [])
    found(await calls.call({ method: 'DELETE', path: `/volumes/${Name}` }));
}
