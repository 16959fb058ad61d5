/** The devices of a container, as fields of its `HostConfig`. */
import type { Device } from '../../ports/devices.ts';
import {
  DEVICE_GROUP,
  type DevicePath,
  devicePathsOf,
} from '../shared/containers/container-mounts.ts';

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
  const DeviceIDs = (reserved ?? []).flatMap(({ nvidiaId }) => nvidiaId ?? []);
  return {
    Devices: devicePathsOf(paths, reserved).map(({ readOnly, source, target = source }) => ({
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
