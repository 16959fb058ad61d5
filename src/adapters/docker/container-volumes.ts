/** The volumes of a container that depend on its image. */
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError } from '../../core/model/errors.ts';
import { findPathProblem, toAbsolutePath } from '../../core/model/spec/paths.ts';
import { type ContainerConfig, withImageVolumes } from './container-config.ts';
import type { EngineApi } from './engine/engine-api.ts';
import type { InspectedImage } from './engine/engine-schemas.ts';
import type { ImageVolumes } from './image-volumes.ts';
import { fillVolume } from './volume-filler.ts';

export interface ContainerVolumesComponents {
  readonly engine: EngineApi;
  readonly imageVolumes: ImageVolumes;
}

/**
 * Fills the empty volumes of an instance, and returns `config` with a mount for each `VOLUME` of
 * the image that the spec does not cover. Rejects with a CodedError.
 */
export async function prepareVolumes(
  { engine, imageVolumes }: ContainerVolumesComponents,
  config: ContainerConfig,
  image: InspectedImage,
  { container, id }: { readonly container: string; readonly id: string },
): Promise<ContainerConfig> {
  const { declared, mountPoints, placeImageVolumes } = config.volumes;
  const paths = [...new Set(Object.keys(image.Config?.Volumes ?? {}).map(toAbsolutePath))].filter(
    (path) => !mountPoints.includes(path),
  );
  try {
    if (placeImageVolumes) checkPaths(paths);
    const claimed =
      placeImageVolumes && paths.length > 0
        ? await imageVolumes.claim(id, await placeImageVolumes(), paths)
        : null;
    for (const volume of [...declared, ...(claimed?.volumes ?? [])])
      await fillVolume(engine, volume, {
        container,
        image: image.Id,
        onWarning: config.image.onWarning,
      });
    return claimed ? withImageVolumes(config, claimed.folder, claimed.volumes) : config;
  } catch (error) {
    if (error instanceof CodedError || !(error instanceof Error && 'syscall' in error)) throw error;
    throw new CodedError('runtime_failed', `preparing its volumes: ${error.message}`, [], error);
  }
}

/** The image is untrusted input, and its paths become mount points. */
function checkPaths(paths: readonly string[]): void {
  if (paths.length > limits.volumes)
    throw new CodedError('runtime_failed', `the image has more than ${limits.volumes} volumes`);
  for (const path of paths) {
    const problem = findPathProblem(path, 'mountPoint');
    if (problem === null) continue;
    const what = `the image has the volume ${JSON.stringify(path.slice(0, 100))}`;
    throw new CodedError('runtime_failed', `${what}; expected ${problem}`);
  }
}
