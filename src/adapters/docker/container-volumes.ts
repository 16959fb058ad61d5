/**
 * Prepares the volumes of a container through its engine. Engines copy an image's files only into
 * their own volumes, so tendril has the engine fill such a volume, backed by a temporary folder,
 * for a container that never runs.
 */

import { CodedError } from '../../core/model/errors.ts';
import type { PlacedVolume } from '../../ports/volume-folders.ts';
import {
  cannotMount,
  mountSubpaths,
  subpathSourceOf,
  type VolumePart,
} from '../shared/containers/container-subpaths.ts';
import type { ImageVolumes } from '../shared/containers/image-volumes.ts';
import {
  prepareVolumes,
  uncoveredPaths,
  type VolumeBackend,
} from '../shared/containers/prepare-volumes.ts';
import { checkAndStart } from './checked-start.ts';
import { type ContainerConfig, withImageVolumes } from './container-config.ts';
import { isAbsentForEngine } from './container-staging.ts';
import type { EngineApi } from './engine/engine-api.ts';
import { found, succeeded } from './engine/engine-http.ts';
import type { InspectedImage } from './engine/engine-schemas.ts';
import { helperConfig } from './helper-config.ts';

export interface ContainerVolumesComponents {
  readonly engine: EngineApi;
  readonly imageVolumes: ImageVolumes;
}

/** Returns `config` with a mount for each `VOLUME` of the image that the spec does not cover. */
export async function withPreparedVolumes(
  { engine, imageVolumes }: ContainerVolumesComponents,
  config: ContainerConfig,
  image: InspectedImage,
  { container, id }: { readonly container: string; readonly id: string },
): Promise<ContainerConfig> {
  const helper = `${container}-fill`;
  const backend: VolumeBackend = {
    imageVolumes,
    copyFromImage: async (volume) => {
      await removeHelper(engine, helper); // a crash may have left it behind
      try {
        await fillEngineVolume(engine, helper, image.Id, volume);
      } finally {
        await removeHelper(engine, helper);
      }
    },
    mountSubpaths: (parts) => prepareSubpaths(engine, parts, { container, image: image.Id }),
  };
  const paths = uncoveredPaths(Object.keys(image.Config?.Volumes ?? {}), config.volumes);
  const claimed = await prepareVolumes(backend, config.volumes, id, paths);
  return claimed ? withImageVolumes(config, claimed.folder, claimed.volumes) : config;
}

async function fillEngineVolume(
  engine: EngineApi,
  name: string,
  Image: string,
  { path, source }: PlacedVolume,
): Promise<void> {
  const body = { Name: name, DriverOpts: { type: 'none', o: 'bind', device: source } };
  succeeded(await engine.calls.call({ method: 'POST', path: '/volumes/create', body }));
  const Mounts = [{ Type: 'volume', Source: name, Target: path }];
  const outcome = await engine.createContainer(name, helperConfig(Image, { Mounts }));
  if (outcome.kind !== 'created')
    throw new CodedError('runtime_failed', `the engine did not create the container ${name}`);
  // Podman copies the files only when the container starts. The start itself then fails, because
  // the program does not exist.
  if ((await engine.version()).isPodman) await checkAndStart(engine, name);
}

/** Removes the container and the engine's volume. The files in the folder stay. */
async function removeHelper(engine: EngineApi, name: string): Promise<void> {
  await engine.removeContainer(name);
  found(await engine.calls.call({ method: 'DELETE', path: `/volumes/${name}` }));
}

async function prepareSubpaths(
  engine: EngineApi,
  parts: readonly VolumePart[],
  check: { readonly container: string; readonly image: string },
): Promise<void> {
  if (parts[0] === undefined) return;
  await mountSubpaths(check.container, parts);
  // Podman would create a missing source, and the container would write to that folder instead.
  if (await isAbsentForEngine(engine, check, subpathSourceOf(check.container, parts[0])))
    throw cannotMount('the engine does not see the mounts of Tendril');
}
