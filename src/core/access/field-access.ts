/**
 * Classifies each field of a spec as harmless or as access to the node (ADR 0018).
 *
 *  - host-access/every-field-classified: A field of a spec that is missing from `FIELD_ACCESS` is a
 *    compile error, so no new field reaches a node without a decision about its permission.
 */

import { limits } from '../base/limits/limits.ts';
import type { HostAllowance } from '../model/host-allowance.ts';
import type { NetworkSpec } from '../model/spec/container-networks.ts';
import {
  normaliseSecurityOption,
  ULIMIT_NAMES,
  type UlimitName,
  UNLIMITED,
} from '../model/spec/engine-options.ts';
import { toAbsolutePath } from '../model/spec/paths.ts';
import { HTTPS_PORT, httpPortOf, portOf } from '../model/spec/publish.ts';
import type { PlainSpec } from '../model/spec/service.ts';

export interface HostAccess {
  /** The field of `Namespace.spec.allow` that controls this access. */
  readonly kind: keyof HostAllowance;
  /** The entry of that field, such as a path or a port. Empty if the field is a flag. */
  readonly target: string;
  readonly readOnly?: boolean;
}

type FieldName<Union> = Union extends unknown ? keyof Union : never;
type FieldValue<Union, Name> = Union extends unknown
  ? NonNullable<Union[Name & keyof Union]>
  : never;
type FieldItem<Value> = Value extends readonly (infer Item)[] ? Item : Value;

/**
 * A field is harmless, or has a function that returns the access that a value needs, or has a table
 * of its own fields. The class of a list applies to each item.
 */
type FieldClass<Item, Parent> =
  | 'harmless'
  | ((item: Item, parent: Parent) => readonly HostAccess[])
  | (Item extends object ? FieldTable<Item> : never);
type FieldTable<Parent> = {
  readonly [Name in FieldName<Parent>]: FieldClass<FieldItem<FieldValue<Parent, Name>>, Parent>;
};

/**
 * Lower ports need an allowance, because only root can open them on Linux and users therefore trust
 * them.
 */
const FIRST_UNPRIVILEGED_PORT = 1024;

/** The CPU weight of a container that sets none. */
const DEFAULT_CPU_SHARES = 1024;

/**
 * The sysctls that affect nothing but the container. Others in its own namespaces can still pin
 * kernel memory, or answer ARP requests for a neighbour's address.
 */
const HARMLESS_SYSCTLS = [
  /^kernel\.shm_rmid_forced$/,
  /^net\.core\.somaxconn$/,
  /^net\.ipv4\.(?:ping_group_range|conf\.\w+\.src_valid_mark)$/,
  /^net\.ipv4\.ip_(?:local_port_range|local_reserved_ports|unprivileged_port_start)$/,
  /^net\.ipv4\.tcp_(?:syncookies|fin_timeout|keepalive_(?:time|intvl|probes))$/,
  /^net\.ipv6\.conf\.\w+\.disable_ipv6$/,
];

/**
 * The highest harmless value of each ulimit. Beyond it, a program can run ahead of its neighbours,
 * or hold memory that the kernel cannot reclaim.
 */
const HARMLESS_ULIMITS: Readonly<Record<UlimitName, number>> = {
  memlock: 64 * 2 ** 20,
  msgqueue: 819_200,
  nice: 20, // the limit is 20 minus the lowest nice value
  nofile: 2 ** 20,
  rtprio: 0,
  sigpending: 2 ** 16,
  // Docker sets no limit on these by default, or the program can raise the limit itself.
  core: Infinity,
  cpu: Infinity,
  data: Infinity,
  fsize: Infinity,
  locks: Infinity,
  nproc: Infinity,
  rss: Infinity,
  rttime: Infinity,
  stack: Infinity,
};

const NETWORK_ACCESS: FieldTable<NetworkSpec> = {
  external: (isSet, { name }) => accessIf(isSet, 'externalNetworks', name),
  driver: (driver) => accessIf(driver !== 'bridge', 'networkDrivers', driver),
  driverOptions: (options, { driver = 'bridge' }) =>
    accessIf(Object.keys(options).length > 0, 'networkDrivers', driver),
  // A subnet becomes a route on the node. Even a private one could capture the node's traffic to
  // its parent or its DNS server.
  subnets: ({ subnet }) => accessTo('subnets', [subnet]),
  aliases: 'harmless',
  enableIpv6: 'harmless',
  internal: 'harmless',
  ipv4Address: 'harmless',
  ipv6Address: 'harmless',
  name: 'harmless',
  priority: 'harmless',
};

/** `env` and `files` must stay harmless, because `patchedSpecsOf` omits those of sites. */
const FIELD_ACCESS: FieldTable<PlainSpec> & Record<'env' | 'files', 'harmless'> = {
  mounts: {
    // File systems that are mounted later and propagate into a read-only mount are writable.
    source: (source, { propagation = 'private', readOnly }) => [
      pathAccess('mounts', source, readOnly && propagation.endsWith('private')),
    ],
    create: 'harmless', // the folder is within the allowed path
    cache: 'harmless',
    propagation: 'harmless',
    target: 'harmless',
    readOnly: 'harmless',
  },
  devices: {
    source: (source, { readOnly }) => [pathAccess('devices', source, readOnly)],
    target: 'harmless',
    readOnly: 'harmless',
  },
  deviceCgroupRules: (rule) => accessTo('deviceCgroupRules', [rule]),
  capabilities: { add: (name) => [capabilityAccess(name)], drop: 'harmless' },
  hostNetwork: (isSet) => accessIf(isSet, 'hostNetwork'),
  networks: NETWORK_ACCESS,
  // With a neighbour's MAC address, a container receives the neighbour's frames.
  macAddress: (address) => accessTo('macAddresses', [address.toLowerCase()]),
  privileged: (isSet) => accessIf(isSet, 'privileged'),
  directPull: (isSet) => accessIf(isSet, 'directPull'), // docker/pull-needs-permission
  securityOptions: securityOptionAccess,
  // Even `runc` needs a permission, because the engine's default may be a sandbox.
  engineRuntime: (name) => accessTo('engineRuntimes', [name]),
  pid: () => accessTo('hostNamespaces', ['pid']),
  ipc: (mode) => accessIf(mode === 'host', 'hostNamespaces', 'ipc'),
  uts: () => accessTo('hostNamespaces', ['uts']),
  usernsMode: () => accessTo('hostNamespaces', ['user']),
  cgroupns: (mode) => accessIf(mode === 'host', 'hostNamespaces', 'cgroup'),
  sysctls: (values) =>
    accessTo(
      'sysctls',
      Object.keys(values).filter((name) => !HARMLESS_SYSCTLS.some((one) => one.test(name))),
    ),
  ulimits: (values) =>
    ULIMIT_NAMES.flatMap((name) => {
      const { hard = 0 } = values[name] ?? {};
      const most = hard === UNLIMITED ? Infinity : hard;
      return accessIf(most > HARMLESS_ULIMITS[name], 'ulimits', name);
    }),
  oomScoreAdjust: (score) => accessIf(score < limits.instanceOomScore, 'priority'),
  // A container's `user` exists only in its image, and has no more privileges than its root.
  user: (user, { runtime }) => accessIf(runtime !== 'container', 'users', user),
  isolation: () => accessTo('unisolated', ['']),
  resources: {
    devices: (counts) => accessTo('devices', Object.keys(counts)),
    limits: {
      cpuShares: (shares) => accessIf(shares > DEFAULT_CPU_SHARES, 'priority'),
      cpu: 'harmless',
      cpuset: 'harmless',
      memory: 'harmless',
      memorySwap: 'harmless',
      pids: 'harmless',
    },
    cpu: 'harmless',
    disk: 'harmless',
    memory: 'harmless',
  },
  ports: {
    hostPort: portAccess,
    containerPort: 'harmless',
    hostAddress: 'harmless', // anyone may open a port on all addresses
    name: 'harmless',
    protocol: 'harmless',
    reach: 'harmless',
  },
  // A public certificate for a host is what control of port 443 gives, wherever the route is.
  publish: (entry) =>
    [...new Set([portOf(entry), httpPortOf(entry), entry.tls && HTTPS_PORT])].flatMap((port) =>
      port ? portAccess(port) : [],
    ),

  // An image can set any label itself. Tendril's own are refused (`checkEngineOptions`).
  containerLabels: 'harmless',
  // The user who chooses the image can run as root in it anyway.
  allowPrivilegeEscalation: 'harmless',
  allowRawSockets: 'harmless',
  // A container's root can join any group without this field.
  groupAdd: 'harmless',
  // The contents of these count as the container's memory.
  shmSize: 'harmless',
  tmpfs: 'harmless',

  args: 'harmless',
  artifacts: 'harmless',
  blobs: 'harmless',
  command: 'harmless',
  commandLine: 'harmless',
  configs: 'harmless',
  confined: 'harmless',
  dependsOn: 'harmless',
  disconnect: 'harmless',
  disk: 'harmless',
  dns: 'harmless',
  dnsOptions: 'harmless',
  dnsSearch: 'harmless',
  domainname: 'harmless',
  entrypoint: 'harmless',
  env: 'harmless',
  extraHosts: 'harmless',
  files: 'harmless',
  health: 'harmless',
  hostname: 'harmless',
  image: 'harmless',
  imageDigest: 'harmless',
  imageLogin: 'harmless',
  imagePullPolicy: 'harmless',
  init: 'harmless',
  initrd: 'harmless',
  kernel: 'harmless',
  module: 'harmless',
  namespace: 'harmless',
  networkOf: 'harmless',
  noNetwork: 'harmless',
  objects: 'harmless',
  placement: 'harmless',
  plainEnvironment: 'harmless',
  readOnlyRoot: 'harmless',
  replicas: 'harmless',
  autoscale: 'harmless',
  backup: 'harmless',
  rollout: 'harmless',
  restart: 'harmless',
  runtime: 'harmless',
  script: 'harmless',
  application: 'harmless',
  sealed: 'harmless',
  secrets: 'harmless',
  selfOrganising: 'harmless',
  priority: 'harmless',
  sharedWith: 'harmless',
  // `hostAccessOf` classifies the spec that each patch produces.
  sitePatches: 'harmless',
  siteTable: 'harmless',
  isConfidential: 'harmless',
  stdinOpen: 'harmless',
  stopGrace: 'harmless',
  stopSignal: 'harmless',
  tty: 'harmless',
  update: 'harmless',
  uses: 'harmless',
  variant: 'harmless',
  volumes: 'harmless',
  workingDir: 'harmless',
};

/** Returns the access that the fields of the spec need, in the order of the table. */
export function accessOfFields(spec: PlainSpec): HostAccess[] {
  return classify(FIELD_ACCESS, spec);
}

export function hostAccessOfNetwork(network: NetworkSpec): HostAccess[] {
  return classify(NETWORK_ACCESS, network);
}

function classify(table: object, parent: object): HostAccess[] {
  const access: HostAccess[] = [];
  for (const name of Object.keys(table)) {
    const fieldClass = Reflect.get(table, name);
    if (fieldClass === 'harmless') continue;
    const value = Reflect.get(parent, name) ?? [];
    for (const item of Array.isArray(value) ? value : [value])
      access.push(
        ...(typeof fieldClass === 'function'
          ? fieldClass(item, parent)
          : classify(fieldClass, item)),
      );
  }
  return access;
}

export function accessTo(kind: HostAccess['kind'], targets: readonly unknown[]): HostAccess[] {
  return targets.map((target) => ({ kind, target: String(target) }));
}

function accessIf(isNeeded: boolean, kind: HostAccess['kind'], target = ''): HostAccess[] {
  return isNeeded ? [{ kind, target }] : [];
}

function portAccess(port: number): HostAccess[] {
  return accessIf(port < FIRST_UNPRIVILEGED_PORT, 'ports', String(port));
}

/**
 * Builds the access for a host path. `..` is deliberately not resolved, so a path that contains it
 * matches no allowance (host-access/exact-path).
 */
export function pathAccess(kind: HostAccess['kind'], path: string, readOnly: boolean): HostAccess {
  return { kind, target: path.startsWith('/') ? toAbsolutePath(path) : path, readOnly };
}

/** Strips `CAP_`, because container engines accept both `NET_ADMIN` and `CAP_NET_ADMIN`. */
export function capabilityAccess(capability: string): HostAccess {
  return { kind: 'capabilities', target: capability.replace(/^CAP_/, '') };
}

/** A seccomp profile in the spec counts as `unconfined`, because it can allow every system call. */
export function securityOptionAccess(written: string): HostAccess[] {
  const option = normaliseSecurityOption(written).replace(/^(seccomp=)\s*\{.*/s, '$1unconfined');
  return accessIf(option !== 'no-new-privileges', 'securityOptions', option);
}
