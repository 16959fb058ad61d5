/** What a container mounts, with any backend. The field names follow the Engine API. */

import { once } from 'node:events';
import { access } from 'node:fs/promises';
import { SerialQueue } from '../../../async/serial-queue.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { requirePath, toAbsolutePath } from '../../../core/model/spec/paths.ts';
import type { DeclaredVolume } from '../../../core/model/spec/volume.ts';
import type { Device } from '../../../ports/devices.ts';
import type { StartRequest } from '../../../ports/runtime.ts';
import type { PlacedVolume } from '../../../ports/volume-folders.ts';
import type { ContainerSpec } from './container-settings.ts';
import { subpathSourceOf } from './container-subpaths.ts';

export interface BindMount {
  readonly Type: string;
  readonly Source: string;
  readonly Target: string;
  readonly ReadOnly: boolean;
  readonly BindOptions?: { readonly Propagation: string };
}

type ContainerVolume = PlacedVolume &
  Pick<DeclaredVolume, 'accessFromImage' | 'noCopy' | 'readOnly' | 'subpath'>;

export interface VolumeRequest extends Pick<StartRequest, 'onWarning' | 'placeImageVolumes'> {
  readonly declared: readonly ContainerVolume[];
  /** All paths at which the spec mounts something. */
  readonly mountPoints: readonly string[];
  readonly hostMounts: ContainerSpec['mounts'];
}

export function volumeRequestOf(
  request: StartRequest,
  spec: ContainerSpec,
  mounts: readonly BindMount[],
): VolumeRequest {
  const { mounts: hostMounts, tmpfs = [] } = spec;
  const paths = [...mounts.map(({ Target }) => Target), ...tmpfs.map(({ path }) => path)];
  return {
    declared: volumesOf(request, spec),
    mountPoints: paths.map(toAbsolutePath),
    hostMounts,
    onWarning: request.onWarning,
    placeImageVolumes: request.placeImageVolumes,
  };
}

export function hasSubpaths({ volumes }: ContainerSpec): boolean {
  return volumes.some(({ subpath }) => subpath !== undefined);
}

function volumesOf({ volumes = [] }: StartRequest, spec: ContainerSpec): ContainerVolume[] {
  return volumes.map((one) => ({ ...spec.volumes.find(({ path }) => path === one.path), ...one }));
}

export function mountsOf(
  request: StartRequest,
  spec: ContainerSpec,
  files: readonly BindMount[],
  container: string,
): BindMount[] {
  const artifacts = request.artifacts ?? [];
  return [
    ...spec.mounts.map(({ propagation, readOnly, source, target }) => ({
      ...bindMount(requirePath(source, 'host'), target, readOnly),
      ...(propagation && { BindOptions: { Propagation: propagation } }),
    })),
    ...volumesOf(request, spec).map((volume) => volumeMount(volume, container)),
    ...artifacts.map(({ path, source }) => bindMount(source, path.replace(/^\/?/, '/'), true)),
    ...files,
  ];
}

export function bindMount(Source: string, target: string, ReadOnly: boolean): BindMount {
  return { Type: 'bind', Source, Target: requirePath(target, 'mountPoint'), ReadOnly };
}

function volumeMount(volume: ContainerVolume, container: string): BindMount {
  const { path, readOnly = false, source, subpath } = volume;
  const from = subpath ? subpathSourceOf(container, { source, subpath }) : source;
  return bindMount(from, path, readOnly);
}

export function tmpfsOf({ options = [], path, size }: NonNullable<ContainerSpec['tmpfs']>[number]) {
  // Set the mode explicitly, or the tmpfs would inherit the mode of the image's folder. Old
  // versions of runc inherit it regardless.
  const mode = options.some((option) => option.startsWith('mode=')) ? [] : ['mode=1777'];
  const all = [...mode, ...(size ? [`size=${size}`] : []), ...options];
  return { path: requirePath(path, 'mountPoint'), options: all };
}

/** The error for a mount whose host path, `source`, does not exist. */
export function missingSource(source: string): CodedError {
  return new CodedError(
    'runtime_failed',
    `${source} does not exist on the node; mount its disk, or create it if the service is new`,
  );
}

/** A lookup on a hanging network file system blocks an I/O thread, so only one runs at a time. */
const lookups = new SerialQueue();

export function listUncoveredVolumes(paths: readonly string[], spec: ContainerSpec): string[] {
  const covered = [
    ...spec.mounts.map(({ target }) => target),
    ...[...spec.volumes, ...(spec.tmpfs ?? [])].map(({ path }) => path),
  ].map(toAbsolutePath);
  return paths.map(toAbsolutePath).filter((path) => !covered.includes(path));
}

/** Runs a lookup in a host folder. Resolves to null if the file system does not respond in time. */
export function lookUpOnHost<T>(lookUp: () => Promise<T>): Promise<T | null> {
  const timedOut = once(AbortSignal.timeout(limits.hostFolderTimeoutMs), 'abort').then(() => null);
  return Promise.race([lookups.run(lookUp), timedOut]);
}

export async function isVisible(path: string): Promise<boolean> {
  return (await lookUpOnHost(() => access(path)).catch(() => null)) !== null;
}

/**
 * Owns the files of reserved devices, so that a container whose user is not root can open them. No
 * process outside of containers gets this id (docs/adr/0036-processes.md).
 */
export const DEVICE_GROUP = 60_578;

export interface DevicePath {
  readonly source: string;
  readonly target?: string | undefined;
  readonly readOnly: boolean;
}

export function devicePathsOf(
  paths: readonly DevicePath[] | undefined,
  reserved: readonly Device[] | undefined,
): DevicePath[] {
  const files = (reserved ?? []).flatMap((device) => device.files);
  return [
    ...(paths ?? []).map(({ readOnly, source, target }) => ({
      source: requirePath(source, 'device'),
      target: target === undefined ? undefined : requirePath(target, 'mountPoint'),
      readOnly,
    })),
    ...files.map((source) => ({ source, readOnly: false })),
  ];
}
