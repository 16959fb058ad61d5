/** A service's access to its node: devices, capabilities, tmpfs mounts and the network. */
import { parseBinaryBytes } from './binary-bytes.ts';
import type { Place } from './place.ts';
import type { ComposeService } from './schema.ts';

export interface MemoryFolder {
  readonly path: string;
  readonly size?: number;
}

/** The tmpfs options that Tendril always applies, so they can be ignored. */
const TMPFS_DEFAULTS = ['', 'rw', 'noexec', 'nosuid', 'nodev', 'mode=1777'];

/**
 * Converts the fields that give a service access to its node. `folders` lists the tmpfs mounts that
 * were declared under `volumes`.
 */
export function hostAccessOf(
  service: ComposeService,
  folders: readonly MemoryFolder[],
  place: Place,
): object {
  const devices = service.devices.map((device, at) => deviceOf(device, place.at('devices', at)));
  const written = [service.tmpfs].flat();
  const tmpfs = [...written.map((text) => shortFolderOf(text, place.at('tmpfs'))), ...folders];
  const [add = [], drop = []] = [service.cap_add, service.cap_drop].map((names) =>
    names.map((name) => name.toUpperCase().replace(/^CAP_/, '')),
  );
  if (![undefined, 'host', 'bridge', 'default', ''].includes(service.network_mode))
    place.at('network_mode').refuse("a container uses either its own network or the node's (host)");
  return {
    ...(devices.length > 0 && { devices }),
    ...(tmpfs.length > 0 && { tmpfs }),
    ...(add.length + drop.length > 0 && { capabilities: { add, drop } }),
    ...(service.network_mode === 'host' && { hostNetwork: true }),
  };
}

export function memoryFolderOf(path: string, size: string | undefined, place: Place): MemoryFolder {
  const bytes = size === undefined ? undefined : parseBinaryBytes(size);
  if (bytes === null) place.refuse(`"${size}" is not an amount such as 512m or 1g`);
  return { path, ...(bytes && { size: bytes }) };
}

/** Parses a tmpfs mount in the short syntax, `PATH[:OPTIONS]`. */
function shortFolderOf(text: string, place: Place): MemoryFolder {
  const [path = '', written = ''] = text.split(':');
  const options = written.split(',');
  const size = options.find((option) => option.startsWith('size='));
  for (const option of options)
    if (option !== size && !TMPFS_DEFAULTS.includes(option))
      place.refuse(`the option ${option} is not supported, only size`);
  return memoryFolderOf(path, size?.slice('size='.length), place);
}

function deviceOf(device: ComposeService['devices'][number], place: Place): object {
  const {
    permissions = 'rwm',
    source,
    target,
  } = typeof device === 'string' ? longForm(device) : device;
  if (!/^[rwm]+$/.test(permissions))
    place.refuse('expected SOURCE, SOURCE:TARGET or SOURCE:TARGET:r');
  return { source, ...(target && { target }), readOnly: !permissions.includes('w') };
}

/** Converts a device from the short syntax, `SOURCE[:TARGET][:PERMISSIONS]`, to the long one. */
function longForm(device: string): Exclude<ComposeService['devices'][number], string> {
  const [source = '', ...rest] = device.split(':');
  const target = rest[0]?.startsWith('/') ? rest.shift() : undefined;
  return { source, target, permissions: rest.join(':') || undefined };
}
