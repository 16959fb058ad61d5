/**
 * Checks that a new instance's mounts are available: while the instance that it replaces is still
 * running, and again before its container is created.
 */

import { CodedError } from '../../core/model/errors.ts';
import { requirePath } from '../../core/model/spec/paths.ts';
import { syncFileSystem } from '../../io/sync-files.ts';
import type { StageRequest } from '../../ports/runtime.ts';
import {
  hasSubpaths,
  isVisible,
  listUncoveredVolumes,
  missingSource,
} from '../shared/containers/container-mounts.ts';
import type { ContainerSpec } from '../shared/containers/container-settings.ts';
import { mountSubpaths, unmountSubpaths } from '../shared/containers/container-subpaths.ts';
import { checkAndStart } from './checked-start.ts';
import type { EngineApi } from './engine/engine-api.ts';
import type { InspectedImage } from './engine/engine-schemas.ts';
import { helperConfig } from './helper-config.ts';

interface PathCheck {
  /** The name or id of the instance's image. */
  readonly image: string;
  /** The name of the instance's container. */
  readonly container: string;
}

export interface MountCheck
  extends Pick<StageRequest, 'checkImageVolumes'>,
    Pick<PathCheck, 'container'> {
  readonly spec: ContainerSpec;
  readonly image: InspectedImage;
}

/** Rejects as a start would if a host path, a device or the data of a `VOLUME` is missing. */
export async function checkMounts(engine: EngineApi, check: MountCheck): Promise<void> {
  const { checkImageVolumes, container, image, spec } = check;
  const pathCheck = { container, image: image.Id };
  const imagePaths = listUncoveredVolumes(Object.keys(image.Config?.Volumes ?? {}), spec);
  if (imagePaths.length > 0) await checkImageVolumes?.(imagePaths);
  if (hasSubpaths(spec)) {
    await mountSubpaths(`${container}-check`, []); // rejects if the node cannot mount
    await unmountSubpaths(`${container}-check`);
  }
  const required = spec.mounts.filter(({ create }) => !create);
  await requireHostPaths(engine, pathCheck, required);
  for (const { source } of spec.devices ?? [])
    if (await isAbsent(engine, pathCheck, requirePath(source, 'device')))
      throw new CodedError('node_unsuitable', `device ${source}: no such file or directory`);
}

/**
 * Rejects with `runtime_failed` if the source of a mount does not exist, unless the mount has
 * `create`. The engines disagree about a missing source: Docker refuses the container, while Podman
 * creates an empty folder, even if a disk belongs there. The volume hook has already refused a
 * start that would create a used folder again (volumes/no-substitute-host-folder).
 */
export async function requireHostPaths(
  engine: EngineApi,
  check: PathCheck,
  mounts: ContainerSpec['mounts'],
): Promise<void> {
  for (const { create, source } of mounts) {
    const path = requirePath(source, 'host');
    if (!(await isAbsent(engine, check, path))) continue;
    if (!create || path.includes(':')) throw missingSource(source);
    // The engine creates the folder, because it may have other permissions or another view of the
    // file system. It does that for `Binds` when the container starts, even if the start fails.
    await tryToCreate(engine, check, { Binds: [`${path}:/tendril-check:ro`] }, true);
    if (await isAbsent(engine, check, path)) throw missingSource(source);
    await syncFileSystem(path); // a folder that a power cut has undone would count as lost
  }
}

/**
 * Whether a host path is missing. If this process cannot see the path, it asks the engine, which
 * may see it, for example when Tendril itself runs in a container.
 */
async function isAbsent(engine: EngineApi, check: PathCheck, path: string): Promise<boolean> {
  return !(await isVisible(path)) && (await isAbsentForEngine(engine, check, path));
}

/**
 * The path is tested as a mount with Docker and as a device with Podman, because that is all each
 * checks at creation; Podman would create a missing mount source.
 */
export async function isAbsentForEngine(
  engine: EngineApi,
  check: PathCheck,
  path: string,
): Promise<boolean> {
  const { isPodman } = await engine.version();
  if (isPodman && path.includes(':')) return true; // Podman splits the path of a device at colons
  const hostConfig = isPodman
    ? { Devices: [{ PathOnHost: path, PathInContainer: '/dev/check', CgroupPermissions: 'r' }] }
    : { Mounts: [{ Type: 'bind', Source: path, Target: '/tendril-check', ReadOnly: true }] };
  try {
    await tryToCreate(engine, check, hostConfig);
    return false;
  } catch (error) {
    if (!(error instanceof CodedError)) throw error;
    // Only these messages mean that the path is missing. Other errors are caused by the test
    // itself, such as passing a folder as a device.
    return [`${path} does not exist`, `${path}: no such file`].some((phrase) =>
      error.message.includes(phrase),
    );
  }
}

/** Creates and removes a container that has no program. Rejects if the engine refuses it. */
async function tryToCreate(
  engine: EngineApi,
  { container, image }: PathCheck,
  hostConfig: object,
  shouldStart = false,
): Promise<void> {
  const name = `${container}-check`;
  await engine.removeContainer(name); // a crash may have left it behind
  await engine.createContainer(name, helperConfig(image, hostConfig));
  try {
    if (shouldStart) await checkAndStart(engine, name);
  } finally {
    await engine.removeContainer(name);
  }
}
