/** Finds out, while the old instance still runs, whether its successor could get its mounts. */
import { access } from 'node:fs/promises';
import { CodedError } from '../../core/model/errors.ts';
import { requirePath, toAbsolutePath } from '../../core/model/spec/paths.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import type { StageRequest } from '../../ports/runtime.ts';
import { NODE_LABEL } from './container-config.ts';
import type { EngineApi } from './engine/engine-api.ts';
import type { InspectedImage } from './engine/engine-schemas.ts';

type ContainerSpec = Extract<ServiceSpec, { runtime: 'container' }>;

export interface MountCheck extends Pick<StageRequest, 'checkImageVolumes'> {
  readonly spec: ContainerSpec;
  readonly image: InspectedImage;
  /** The name of the instance's container. */
  readonly container: string;
}

/** Rejects as a start would if a host path, a device or the data of a `VOLUME` is missing. */
export async function checkMounts(engine: EngineApi, check: MountCheck): Promise<void> {
  const { checkImageVolumes, image, spec } = check;
  if (hasUncoveredVolume(image, spec)) await checkImageVolumes?.();
  for (const { source } of spec.mounts) await requireSource(engine, check, source);
  for (const { source } of spec.devices ?? [])
    await requireSource(engine, check, source).catch((error: unknown) => {
      if (!(error instanceof CodedError) || !error.message.includes(source)) throw error;
      throw new CodedError('node_unsuitable', `device ${source}: no such file or directory`);
    });
}

function hasUncoveredVolume(image: InspectedImage, spec: ContainerSpec): boolean {
  const covered = [
    ...spec.mounts.map(({ target }) => target),
    ...[...spec.volumes, ...(spec.tmpfs ?? [])].map(({ path }) => path),
  ].map(toAbsolutePath);
  const paths = Object.keys(image.Config?.Volumes ?? {});
  return paths.some((path) => !covered.includes(toAbsolutePath(path)));
}

/**
 * The engine may see a path that this process cannot, for example when Tendril itself runs in a
 * container. So the engine has the last word: it creates a container that is never started.
 */
async function requireSource(
  engine: EngineApi,
  { container, image }: MountCheck,
  source: string,
): Promise<void> {
  const Source = requirePath(source, 'host');
  const isVisible = await access(Source).then(
    () => true,
    () => false,
  );
  if (isVisible) return;
  const name = `${container}-check`;
  await engine.removeContainer(name); // a crash may have left it behind
  const Mounts = [{ Type: 'bind', Source, Target: '/tendril-check', ReadOnly: true }];
  await engine.createContainer(name, {
    Image: image.Id,
    Entrypoint: ['/dev/null'],
    Labels: { [NODE_LABEL]: '' }, // otherwise the container inherits this label from its image
    HostConfig: { Mounts, NetworkMode: 'none' },
  });
  await engine.removeContainer(name);
}
