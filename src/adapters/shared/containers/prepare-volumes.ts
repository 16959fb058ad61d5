/** Prepares the volumes of a container: what depends on its image, and the sources of subpaths. */
import { dirname, join } from 'node:path';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { findPathProblem, toAbsolutePath } from '../../../core/model/spec/paths.ts';
import { IMAGE_VOLUMES } from '../../../core/model/spec/volume.ts';
import { hasFiles } from '../../../io/has-files.ts';
import type { VolumeRequest } from './container-mounts.ts';
import type { VolumePart } from './container-subpaths.ts';
import { folderNameOf, type ImageVolumes } from './image-volumes.ts';
import { type FillRequest, fillVolume } from './volume-filler.ts';
import { VolumeMover } from './volume-mover.ts';

export interface VolumeBackend extends Pick<FillRequest, 'copyFromImage'> {
  readonly imageVolumes: ImageVolumes;
  readonly mountSubpaths: (parts: readonly VolumePart[]) => Promise<void>;
}

/** Returns the `VOLUME`s of an image at which the spec mounts nothing. */
export function uncoveredPaths(
  imagePaths: readonly string[],
  { mountPoints }: VolumeRequest,
): string[] {
  return [...new Set(imagePaths.map(toAbsolutePath))].filter((path) => !mountPoints.includes(path));
}

/**
 * Fills an instance's empty volumes with its predecessor's data or with the image's files. Returns
 * the folders for `paths`, which come from `uncoveredPaths`. Rejects with a CodedError.
 */
export async function prepareVolumes(
  { copyFromImage, imageVolumes, mountSubpaths }: VolumeBackend,
  request: VolumeRequest,
  id: string,
  paths: readonly string[],
): ReturnType<typeof takeOverData> {
  const { declared, onWarning, placeImageVolumes } = request;
  try {
    if (placeImageVolumes) checkPaths(paths);
    const placed = paths.length > 0 ? await placeImageVolumes?.(paths) : undefined;
    const anyVolume = placeImageVolumes && (placed ?? declared[0]?.source);
    const directory = anyVolume && (declared[0]?.serviceFolder ?? dirname(anyVolume));
    const claimed = directory
      ? await imageVolumes.runExclusively(directory, () =>
          takeOverData(imageVolumes, request, { directory, id, paths }),
        )
      : null;
    const filled = declared.filter(({ noCopy, subpath }) => !noCopy && subpath === undefined);
    for (const volume of [...filled, ...(claimed?.volumes ?? [])])
      await fillVolume(volume, { copyFromImage, onWarning });
    const parts = declared.flatMap(({ source, subpath }) => (subpath ? { source, subpath } : []));
    if (parts.length > 0) await mountSubpaths(parts);
    return claimed;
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
  { declared, onWarning }: VolumeRequest,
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
export function checkPaths(paths: readonly string[]): void {
  if (paths.length > limits.volumes)
    throw new CodedError('runtime_failed', `the image has more than ${limits.volumes} volumes`);
  for (const path of paths) {
    const problem = findPathProblem(path, 'mountPoint');
    if (problem === null) continue;
    const what = `the image declares a volume at ${JSON.stringify(path.slice(0, 100))}`;
    throw new CodedError('runtime_failed', `${what}; expected ${problem}`);
  }
}
