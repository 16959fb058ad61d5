/** The devices of a container, as fields of its `HostConfig`. */
import { requirePath } from '../../core/model/spec/paths.ts';
import type { Device } from '../../ports/devices.ts';

/**
 * Owns the files of reserved devices, so that a container whose user is not root can open them. No
 * process outside of containers gets this id (docs/adr/0016-service-users.md).
 */
export const DEVICE_GROUP = 60_578;

interface DevicePath {
  readonly source: string;
  readonly target?: string | undefined;
  readonly readOnly: boolean;
}

/**
 * Returns the `HostConfig` fields for the devices in `paths` (the spec's `devices` field) and
 * `reserved` (those the node chose for `resources.devices`), and for the additional `groups`. Empty
 * if there are none, so that the container's fingerprint does not change.
 */
export function devicesOf(
  paths: readonly DevicePath[] | undefined,
  reserved: readonly Device[] | undefined,
  groups: readonly (string | number)[] = [],
): object {
  const GroupAdd = [...groups, ...(reserved ? [DEVICE_GROUP] : [])].map(String);
  const membership = GroupAdd.length === 0 ? {} : { GroupAdd };
  if (!paths && !reserved) return membership;
  const files = (reserved ?? []).flatMap((device) => device.files);
  const all: DevicePath[] = [
    ...(paths ?? []).map(({ readOnly, source, target }) => ({
      source: requirePath(source, 'device'),
      target: target === undefined ? undefined : requirePath(target, 'mountPoint'),
      readOnly,
    })),
    ...files.map((source) => ({ source, readOnly: false })),
  ];
  const DeviceIDs = (reserved ?? []).flatMap(({ nvidiaId }) => nvidiaId ?? []);
  return {
    Devices: all.map(({ readOnly, source, target = source }) => ({
      PathOnHost: source,
      PathInContainer: target,
      // As in Docker. `m` grants nothing without the capability MKNOD.
      CgroupPermissions: readOnly ? 'r' : 'rwm',
    })),
    ...membership,
    // Like `docker run --gpus`: NVIDIA's toolkit adds the libraries that match the node's driver.
    ...(DeviceIDs.length > 0 && {
      DeviceRequests: [{ Driver: 'nvidia', DeviceIDs, Capabilities: [['gpu']] }],
    }),
  };
}
