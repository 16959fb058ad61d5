/**
 * Builds the `config.json` of the OCI Runtime Specification 1.0, with the rights and mounts that
 * the same spec has under Docker.
 */

import { existsSync, lstatSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { release } from 'node:os';
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError } from '../../core/model/errors.ts';
import { UNLIMITED } from '../../core/model/spec/engine-options.ts';
import { KERNEL_FOLDERS, toAbsolutePath } from '../../core/model/spec/paths.ts';
import { readField } from '../../formats/proc-fields.ts';
import { type BindMount, tmpfsOf } from '../shared/containers/container-mounts.ts';
import {
  type ContainerSpec,
  droppedCapabilities,
  hasCapability,
  securityOptionsOf,
  UNMASK_PATHS,
  withoutForwarding,
} from '../shared/containers/container-settings.ts';
import type { findDevices } from './bundle-devices.ts';
import { sortMounts } from './container-root.ts';
import type { programOf } from './image-settings.ts';
import { findInstalled, isCgroupV2 } from './machine-support.ts';
import { type BundleMount, resolveMounts } from './mount-points.ts';
import type { AttachedNetwork } from './networks/network-provider.ts';
import { seccompOf } from './seccomp.ts';

/** In the order of their numbers (capabilities(7)). */
const CAPABILITIES = `CHOWN DAC_OVERRIDE DAC_READ_SEARCH FOWNER FSETID KILL SETGID SETUID SETPCAP
  LINUX_IMMUTABLE NET_BIND_SERVICE NET_BROADCAST NET_ADMIN NET_RAW IPC_LOCK IPC_OWNER SYS_MODULE
  SYS_RAWIO SYS_CHROOT SYS_PTRACE SYS_PACCT SYS_ADMIN SYS_BOOT SYS_NICE SYS_RESOURCE SYS_TIME
  SYS_TTY_CONFIG MKNOD LEASE AUDIT_WRITE AUDIT_CONTROL SETFCAP MAC_OVERRIDE MAC_ADMIN SYSLOG
  WAKE_ALARM BLOCK_SUSPEND AUDIT_READ PERFMON BPF CHECKPOINT_RESTORE`.split(/\s+/);
const DEFAULT_CAPABILITIES = `AUDIT_WRITE CHOWN DAC_OVERRIDE FOWNER FSETID KILL MKNOD
  NET_BIND_SERVICE NET_RAW SETFCAP SETGID SETPCAP SETUID SYS_CHROOT`.split(/\s+/);

const inProc = (names: string) => names.split(/\s+/).map((name) => `/proc/${name}`);
const MASKED_PATHS = [
  ...inProc(
    'acpi asound interrupts kcore keys latency_stats sched_debug scsi timer_list timer_stats',
  ),
  '/sys/devices/virtual/powercap',
  '/sys/firmware',
];
const CPUS = '/sys/devices/system/cpu';

const INERT = ['nosuid', 'noexec', 'nodev'];
const INIT_PATH = '/sbin/docker-init';
const DEFAULT_SHM_BYTES = 64 * 2 ** 20;
const RLIM_INFINITY = 2n ** 64n - 1n;

export interface BundleParts {
  readonly spec: ContainerSpec;
  readonly program: ReturnType<typeof programOf>;
  readonly devices: ReturnType<typeof findDevices>;
  readonly network: AttachedNetwork;
  readonly mounts: readonly BindMount[];
  readonly root: string;
  readonly hostnameFile: string;
  readonly cgroupsPath: string;
  readonly resources: object;
}

export function bundleConfigOf(parts: BundleParts) {
  const { cgroupsPath, devices, network, program, resources, root, spec } = parts;
  const security = securityOptionsOf(spec) ?? [];
  const isConfined = (option: string) => !spec.privileged && !security.includes(option);
  const capabilities = capabilitiesOf(spec, network.isFiltered);
  const names = capabilities.map((name) => `CAP_${name}`);
  const limitOf = (value: number) => (value === UNLIMITED ? Number(RLIM_INFINITY) : value);
  return {
    ociVersion: '1.0.2',
    root: { path: root, readonly: spec.readOnlyRoot },
    hostname: spec.uts ? undefined : network.hostname,
    mounts: allMountsOf(parts),
    process: {
      ...program,
      args: spec.init ? [INIT_PATH, '--', ...program.args] : program.args,
      terminal: spec.tty,
      capabilities: { bounding: names, effective: names, permitted: names },
      noNewPrivileges: security.includes('no-new-privileges'),
      oomScoreAdj: spec.oomScoreAdjust ?? limits.instanceOomScore,
      rlimits: Object.entries(spec.ulimits ?? {}).map(([name, { hard, soft }]) => ({
        type: `RLIMIT_${name.toUpperCase()}`,
        hard: limitOf(hard),
        soft: limitOf(soft),
      })),
    },
    linux: {
      cgroupsPath,
      devices: devices.files.filter(({ path }) => isInDev(path)),
      namespaces: namespacesOf(spec, network),
      resources: { ...resources, devices: devices.rules },
      rootfsPropagation: spec.mounts.some(({ propagation }) => propagation?.endsWith('shared'))
        ? 'shared'
        : 'rslave',
      sysctl: sysctlsOf(spec),
      ...(isConfined('seccomp=unconfined') && { seccomp: seccompOf(capabilities) }),
      ...(isConfined(UNMASK_PATHS) && {
        maskedPaths: listMaskedPaths(),
        readonlyPaths: listReadOnlyPaths(),
      }),
    },
  };
}

/** JSON with an exact RLIM_INFINITY, which a number rounds up. */
export function formatConfig(config: object): string {
  return JSON.stringify(config).replace(/("(?:hard|soft)":)(\d{20})/g, (all, key, value) =>
    Number(value) === Number(RLIM_INFINITY) ? `${key}${RLIM_INFINITY}` : all,
  );
}

/** The init must be linked statically, because it runs among the image's libraries. */
export function requireInit(): string {
  const init = findInstalled('tini-static', 'catatonit', 'docker-init');
  if (init) return init;
  throw new CodedError('node_unsuitable', 'spec.init: install tini or catatonit on the node');
}

export function capabilitiesOf(spec: ContainerSpec, isFiltered: boolean): string[] {
  const plain = (names: readonly string[]) => names.map((name) => name.replace(/^CAP_/, ''));
  const [add, drop] = [
    plain(spec.capabilities?.add ?? []),
    plain(droppedCapabilities(spec, isFiltered)),
  ];
  const unknown = [...add, ...drop].find((name) => name !== 'ALL' && !CAPABILITIES.includes(name));
  if (unknown) throw new CodedError('runtime_failed', `unknown capability CAP_${unknown}`);
  const own = BigInt(`0x${readField(readFileSync('/proc/self/status', 'utf8'), 'CapBnd')}`);
  const available = CAPABILITIES.filter((_, bit) => (own >> BigInt(bit)) & 1n);
  if (spec.privileged) return available;
  if (add.includes('ALL')) return available.filter((name) => !drop.includes(name));
  const kept = DEFAULT_CAPABILITIES.filter(
    (name) => available.includes(name) && !hasCapability(drop, name),
  );
  return [...new Set([...kept, ...add])];
}

/**
 * Everything in /proc that belongs to no process. All mounts of /proc share the modes of these
 * entries, so `chmod 0 /proc/meminfo` would affect the whole machine.
 */
function listReadOnlyPaths(): string[] {
  return readdirSync('/proc')
    .filter((name) => !/^\d+$/.test(name))
    .map((name) => `/proc/${name}`)
    .filter((path) => !MASKED_PATHS.includes(path) && !lstatSync(path).isSymbolicLink());
}

function listMaskedPaths(): string[] {
  const throttles = readdirSync(CPUS).map((cpu) => `${CPUS}/${cpu}/thermal_throttle`);
  return [...MASKED_PATHS, ...throttles.filter(existsSync)];
}

function namespacesOf(spec: ContainerSpec, { namespace }: AttachedNetwork): object[] {
  const { cgroupns: cgroup = isCgroupV2() ? 'private' : 'host', ipc, pid, uts } = spec;
  const own = Object.entries({ cgroup, ipc, mount: 'private', pid, uts }).flatMap(([type, mode]) =>
    mode === 'host' ? [] : { type },
  );
  return spec.hostNetwork ? own : [...own, { type: 'network', path: namespace }];
}

function sysctlsOf(spec: ContainerSpec): Record<string, string> {
  const all = {
    // Any user may ping and listen on a low port, which would otherwise need capabilities.
    ...(!spec.hostNetwork &&
      !spec.networkOf && {
        'net.ipv4.ip_unprivileged_port_start': 0,
        'net.ipv4.ping_group_range': '0 2147483647',
      }),
    ...(spec.domainname && !spec.uts && { 'kernel.domainname': spec.domainname }),
    ...withoutForwarding(spec).sysctls,
  };
  return Object.fromEntries(Object.entries(all).map(([name, value]) => [name, String(value)]));
}

function allMountsOf({ hostnameFile, mounts, network, root, spec }: BundleParts): BundleMount[] {
  const access = spec.privileged ? 'rw' : 'ro';
  const shm =
    spec.ipc === 'host'
      ? bind('/dev/shm', '/dev/shm')
      : fileSystem('tmpfs', '/dev/shm', [
          ...INERT,
          'mode=1777',
          `size=${Math.ceil(spec.shmSize || DEFAULT_SHM_BYTES)}`,
        ]);
  const standard = [
    fileSystem('proc', '/proc', INERT),
    fileSystem('sysfs', '/sys', [...INERT, access]),
    fileSystem('cgroup', '/sys/fs/cgroup', [...INERT, access]),
    fileSystem('tmpfs', '/dev', ['nosuid', 'strictatime', 'mode=755', 'size=65536k']),
    fileSystem('devpts', '/dev/pts', [
      'nosuid',
      'noexec',
      'newinstance',
      'ptmxmode=0666',
      'mode=0620',
      'gid=5',
    ]),
    fileSystem('mqueue', '/dev/mqueue', INERT),
    ...(spec.ipc === 'none' ? [] : [shm]),
    ...(spec.init ? [bind(requireInit(), INIT_PATH, true)] : []),
  ];
  const names = [
    bind(hostnameFile, '/etc/hostname', spec.readOnlyRoot),
    bind(network.hostsFile, '/etc/hosts', spec.readOnlyRoot),
    bind(network.resolverFile, '/etc/resolv.conf', spec.readOnlyRoot),
  ];
  const declared = [
    ...mounts.map((one) =>
      bind(one.Source, one.Target, one.ReadOnly, one.BindOptions?.Propagation),
    ),
    // Elsewhere, a device file would lie below the mounts, and on a file system with `nodev`.
    ...(spec.devices ?? []).flatMap(({ source, target = source }) =>
      isInDev(target) ? [] : bind(source, target),
    ),
    ...(spec.tmpfs ?? [])
      .map(tmpfsOf)
      .map(({ options, path }) =>
        fileSystem('tmpfs', path, [
          ...INERT.filter((flag) => !options.includes(flag.slice(2))),
          ...options,
        ]),
      ),
  ];
  const taken = new Set(declared.map(({ destination }) => destination));
  const isFree = ({ destination }: { destination: string }) =>
    !taken.has(destination) &&
    !KERNEL_FOLDERS.some((folder) => taken.has(folder) && destination.startsWith(`${folder}/`));
  const all = [
    ...standard.filter(isFree),
    ...sortMounts([...names.filter(isFree), ...declared], ({ destination }) => destination),
  ];
  return resolveMounts(
    root,
    all,
    spec.mounts.map(({ target }) => toAbsolutePath(target)),
  );
}

function isInDev(path: string): boolean {
  return `${toAbsolutePath(path)}/`.startsWith('/dev/');
}

function fileSystem(type: string, path: string, options: readonly string[]) {
  return { type, source: type, destination: toAbsolutePath(path), options };
}

function bind(source: string, path: string, isReadOnly = false, propagation = 'rprivate') {
  // crun 1.8 refuses `rro` for a file.
  const isRecursive = isReadOnly && hasRecursiveReadOnly() && statSync(source).isDirectory();
  const access = isRecursive ? ['ro', 'rro'] : isReadOnly ? ['ro'] : [];
  return {
    type: 'bind',
    source,
    destination: toAbsolutePath(path),
    options: ['rbind', propagation, ...access],
  };
}

/** Mounts below a read-only mount stay writable without mount_setattr(2) of Linux 5.12. */
function hasRecursiveReadOnly(): boolean {
  const [major = 0, minor = 0] = release()
    .split('.')
    .map((part) => Number.parseInt(part, 10));
  return major > 5 || (major === 5 && minor >= 12);
}
