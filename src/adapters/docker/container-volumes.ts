/** Prepares the volumes of a container: what depends on its image, and the sources of subpaths. */
import { dirname, join } from 'node:path';
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError } from '../../core/model/errors.ts';
import { findPathProblem, toAbsolutePath } from '../../core/model/spec/paths.ts';
import { IMAGE_VOLUMES } from '../../core/model/spec/volume.ts';
import { hasFiles } from '../../io/has-files.ts';
import { type ContainerConfig, withImageVolumes } from './container-config.ts';
import { isAbsentForEngine } from './container-staging.ts';
import { cannotMount, mountSubpaths, subpathSourceOf } from './container-subpaths.ts';
import type { EngineApi } from './engine/engine-api.ts';
import type { InspectedImage } from './engine/engine-schemas.ts';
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
    await prepareSubpaths(components.engine, config, { container, image: image.Id });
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

async function prepareSubpaths(
  engine: EngineApi,
  { volumes: { declared } }: ContainerConfig,
  check: { readonly container: string; readonly image: string },
): Promise<void> {
  const parts = declared.flatMap(({ source, subpath }) => (subpath ? { source, subpath } : []));
  if (parts[0] === undefined) return;
  await mountSubpaths(check.container, parts);
  // Podman would create a missing source, and the container would write to that folder instead.
  if (await isAbsentForEngine(engine, check, subpathSourceOf(check.container, parts[0])))
    throw cannotMount('the engine does not see the mounts of Tendril');
}
