/**
 * The protocol version: one integer that says which log entries, messages and spec fields a program
 * understands (ADR 0005). Children announce it to their parent, and replicas to their group.
 */
import * as z from 'zod/mini';
import type { ServiceSpec } from './spec/service.ts';
import { writeSpec } from './spec/stored-spec.ts';

/**
 * The protocol version of this program. Increase it for every change that an older program would
 * ignore or misread.
 */
export const PROTOCOL_VERSION = 2;

/** Every program supports this version, so it is assumed until a program announces its own. */
export const FIRST_PROTOCOL_VERSION = 1;

/** A replica of an earlier version has another data format, so it cannot share a log. */
export const FIRST_GROUP_VERSION = 2;

/** Whether replicas that announce these versions can form a group. */
export function canShareLog(...versions: readonly (number | undefined)[]): boolean {
  return versions.every((version = FIRST_PROTOCOL_VERSION) => version >= FIRST_GROUP_VERSION);
}

export const protocolVersionSchema = z.int().check(z.minimum(FIRST_PROTOCOL_VERSION));

type KeysOf<Union> = Union extends unknown ? keyof Union : never;

/**
 * The protocol version that introduced each field of a spec. A field that has gained options takes
 * a function, which returns the version that the options in use need.
 */
const FIELD_SINCE: Readonly<Record<KeysOf<ServiceSpec>, number | ((spec: ServiceSpec) => number)>> =
  {
    application: 1,
    args: 1,
    artifacts: 1,
    autoscale: 1,
    backup: ({ backup }) => (backup === 'none' ? 2 : 1),
    blobs: 1,
    capabilities: 1,
    cgroupns: 1,
    command: 1,
    commandLine: 1,
    configs: 1,
    confined: 1, // an older node reports no guards, so it would ignore the field anyway
    containerLabels: 1,
    dependsOn: 1,
    deviceCgroupRules: 1,
    devices: 1,
    directPull: 1,
    disconnect: 1,
    disk: 1,
    dns: 1,
    dnsOptions: 1,
    dnsSearch: 1,
    domainname: 1,
    engineRuntime: 1,
    entrypoint: 1,
    env: 1,
    extraHosts: 1,
    files: 1,
    groupAdd: 1,
    health: 1,
    hostname: 1,
    hostNetwork: 1,
    image: 1,
    imageDigest: 1,
    imageLogin: 1,
    imagePullPolicy: 1,
    init: 1,
    initrd: 1,
    ipc: 1,
    isConfidential: 1, // an older cluster ignores it
    isolation: 1,
    kernel: 1,
    macAddress: 1,
    module: 1,
    mounts: sinceOfStorage,
    namespace: 1,
    networkOf: 1,
    networks: 1,
    noNetwork: 1,
    objects: 1,
    oomScoreAdjust: 1,
    pid: 1,
    placement: 1,
    plainEnvironment: 1,
    allowPrivilegeEscalation: 1,
    allowRawSockets: 1,
    ports: sinceOfPorts,
    priority: 1,
    privileged: 1,
    publish: 1,
    readOnlyRoot: 1,
    replicas: 1,
    resources: 1,
    restart: 1,
    rollout: 1,
    runtime: 1,
    script: 1,
    sealed: 1,
    secrets: 1,
    securityOptions: 1,
    selfOrganising: 1,
    sharedWith: 1,
    shmSize: 1,
    sitePatches: 1,
    siteTable: 1,
    stdinOpen: 1,
    stopGrace: 1,
    stopSignal: 1,
    sysctls: 1,
    tmpfs: 1,
    tty: 1,
    ulimits: 1,
    update: 1,
    user: 1,
    usernsMode: 1,
    uses: 1,
    uts: 1,
    variant: 1,
    variants: 1,
    volumes: sinceOfStorage,
    workingDir: 1,
  };

/** Version 1 rejects a `hostAddress` that does not apply to every variant. */
function sinceOfPorts(spec: ServiceSpec): number {
  if (!('variants' in spec) || !spec.ports.some(({ hostAddress }) => hostAddress)) return 1;
  return spec.variants.every((one) => one.runtime === 'container' && !one.hostNetwork) ? 1 : 2;
}

function sinceOfStorage(spec: ServiceSpec): number {
  const programs: readonly object[] = 'variants' in spec ? spec.variants : [spec];
  const mounts = programs.flatMap((one) => ('mounts' in one ? one.mounts : []));
  const isCache = (one: unknown) => one instanceof Object && 'cache' in one && one.cache === true;
  const hasNoBackup = spec.volumes.some(({ backup }) => backup === 'none');
  return hasNoBackup || [...spec.volumes, ...mounts].some(isCache) ? 2 : 1;
}

const LATER_FIELDS = Object.entries(FIELD_SINCE).filter(
  ([, since]) => since !== FIRST_PROTOCOL_VERSION,
);

/** The protocol version needed to store or run the spec. Fields at their default do not count. */
export function sinceOfSpec(spec: ServiceSpec): number {
  let needed = FIRST_PROTOCOL_VERSION;
  for (const [field, since] of LATER_FIELDS) {
    const stored = writeSpec(spec) as { readonly variants?: readonly object[] };
    if ([stored, ...(stored.variants ?? [])].some((fields) => field in fields))
      needed = Math.max(needed, typeof since === 'number' ? since : since(spec));
  }
  return needed;
}
