/**
 * The fields of a container that are passed on to its engine, named as in the Compose
 * Specification (docs/how-to/containers.md). `field-access.ts` says which of them need a
 * permission.
 */

import * as z from 'zod/mini';
import { boundedString, maxItems } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';
import { addressBytes } from '../../base/networks.ts';
import { cpuSchema, isRestricted, memorySchema } from './fields.ts';

/** The value of a ulimit, of `pids` or of `memorySwap` that sets no limit. */
export const UNLIMITED = -1;

/** The resources of getrlimit(2), as container engines name them. */
export const ULIMIT_NAMES = [
  ...(['core', 'cpu', 'data', 'fsize', 'locks', 'memlock', 'msgqueue', 'nice'] as const),
  ...(['nofile', 'nproc', 'rss', 'rtprio', 'rttime', 'sigpending', 'stack'] as const),
] as const;
export type UlimitName = (typeof ULIMIT_NAMES)[number];

const matching = (pattern: RegExp, expected: string) =>
  z.string().check(z.regex(pattern, `expected ${expected}`));

const listOf = <Item extends z.core.$ZodType>(item: Item) =>
  z.optional(z.array(item).check(maxItems(limits.engineOptions)));

const mapOf = <Value extends z.core.$ZodType>(
  key: z.ZodMiniString<string>,
  value: Value,
  most: number = limits.engineOptions,
) =>
  z.optional(
    z
      .record(key, value)
      .check(
        z.refine((map) => Object.keys(map).length <= most, `expected at most ${most} entries`),
      ),
  );

const isAddress = (text: string) => /^[\da-f:.]+$/i.test(text) && addressBytes(text) !== null;
export const ipAddressSchema = boundedString(45).check(
  z.refine(isAddress, 'expected an IP address such as 192.0.2.1'),
);

const flag = z.optional(z.boolean());
const onlyHost = z.optional(z.literal('host', 'expected "host", or omit the field'));
const hostName = matching(/^[\w.-]{1,64}$/, 'at most 64 letters, digits and ". _ -"');
const domain = matching(/^[\w*.-]{1,253}$/, 'a name such as shop.example');
const limitValue = z.int().check(z.minimum(UNLIMITED));

export const securityOptionSchema = boundedString(limits.securityOptionLength).check(
  z.regex(
    /^(?:no-new-privileges|[a-z-]{1,32}[:=].+)$/s,
    'expected an option such as no-new-privileges or seccomp=unconfined',
  ),
);
export const sysctlNameSchema = matching(
  /^[a-z][\w.-]{1,127}$/,
  'a name such as net.core.somaxconn',
);
export const ulimitNameSchema = matching(
  new RegExp(`^(?:${ULIMIT_NAMES.join('|')})$`),
  `one of ${ULIMIT_NAMES.join(', ')}`,
);
export const engineRuntimeSchema = matching(/^\w[\w.-]{0,63}$/, 'a runtime such as nvidia');
export const deviceRuleSchema = matching(
  /^[abc] (?:\d{1,7}|\*):(?:\d{1,7}|\*) [rwm]{1,3}$/,
  'a rule such as "c 188:* rmw"',
);
export const macAddressSchema = matching(
  /^[\dA-Fa-f]{2}(?::[\dA-Fa-f]{2}){5}$/,
  'a MAC address such as 02:42:ac:11:00:02',
);

/** Engines also accept options such as `bind`, which would turn the tmpfs into another mount. */
export const tmpfsOptionsSchema = listOf(
  matching(
    /^(?:r[ow]|(?:no)?(?:exec|suid|dev|atime|diratime)|(?:rel|strict)atime|a?sync|mode=[0-7]{1,5}|[ug]id=\d{1,10}|(?:size|nr_inodes|nr_blocks)=\d{1,15}[kmgKMG%]?)$/,
    'an option of tmpfs such as exec, mode=700 or uid=1000',
  ),
);

/** Limits that reserve nothing on the node, but count against quotas. */
export const resourceLimitsSchema = z.strictObject({
  /** Replaces `resources.cpu` as the limit. 0 sets no limit. */
  cpu: z.optional(cpuSchema),
  /** Replaces `resources.memory` as the limit. 0 sets no limit. */
  memory: z.optional(memorySchema),
  /** Memory and swap together. */
  memorySwap: z.optional(
    z.union([z.literal(UNLIMITED), memorySchema], 'expected an amount such as 1Gi, or -1'),
  ),
  pids: z.optional(limitValue),
  cpuset: z.optional(
    boundedString(256).check(
      z.regex(/^\d+(?:-\d+)?(?:,\d+(?:-\d+)?)*$/, 'expected cores such as "0-2" or "0,3"'),
    ),
  ),
  /** The container's weight when the CPU is busy. Other containers have 1024. */
  cpuShares: z.optional(z.int().check(z.minimum(2), z.maximum(262_144))),
});

export const engineOptionFields = {
  hostname: z.optional(hostName),
  domainname: z.optional(hostName),
  /** The size of `/dev/shm`. */
  shmSize: z.optional(memorySchema),
  /** Runs the program below the engine's init process, which reaps zombies and forwards signals. */
  init: flag,
  privileged: flag,
  readOnlyRoot: flag,
  dns: listOf(ipAddressSchema),
  dnsSearch: listOf(domain),
  dnsOptions: listOf(matching(/^[\w:.-]{1,64}$/, 'an option of resolv.conf such as ndots:2')),
  /** Entries for `/etc/hosts`. The address `host-gateway` stands for the node. */
  extraHosts: listOf(
    z.strictObject({
      name: domain,
      address: boundedString(45).check(
        z.refine(
          (text) => text === 'host-gateway' || isAddress(text),
          'expected an IP address, or host-gateway',
        ),
      ),
    }),
  ),
  securityOptions: listOf(securityOptionSchema),
  sysctls: mapOf(
    sysctlNameSchema,
    z.union([z.int(), matching(/^[\t -~]{0,256}$/, 'one line of at most 256 characters')]),
  ),
  ulimits: mapOf(ulimitNameSchema, z.strictObject({ soft: limitValue, hard: limitValue })),
  /** Additional groups of the program, by number or by their name in the image. */
  groupAdd: listOf(
    z.union([
      z.int().check(z.minimum(0)),
      matching(/^[\w.-]{1,64}$/, 'a group such as 20 or dialout'),
    ]),
  ),
  stopSignal: z.optional(matching(/^[A-Za-z\d+-]{1,16}$/, 'a signal such as SIGINT')),
  tty: flag,
  stdinOpen: flag,
  pid: onlyHost,
  ipc: z.optional(z.enum(['host', 'private', 'shareable', 'none'])),
  uts: onlyHost,
  usernsMode: onlyHost,
  cgroupns: z.optional(z.enum(['host', 'private'])),
  /** An OCI runtime that is configured in the engine. */
  engineRuntime: z.optional(engineRuntimeSchema),
  deviceCgroupRules: listOf(deviceRuleSchema),
  /** Labels of the container in the engine, for programs such as Traefik. */
  containerLabels: mapOf(
    matching(/^\P{Cc}{1,256}$/u, 'at most 256 printable characters'),
    boundedString(limits.containerLabelLength),
    limits.containerLabels,
  ),
  oomScoreAdjust: z.optional(z.int().check(z.minimum(-1000), z.maximum(1000))),
  macAddress: z.optional(macAddressSchema),
  /** The container gets only the variables that its spec and its image declare. */
  plainEnvironment: flag,
  /** Lets setuid programs and file capabilities work, as they do by default in Docker. */
  allowPrivilegeEscalation: flag,
  /** Keeps NET_RAW where the node can stop forged packets from leaving the networks (ADR 0041). */
  allowRawSockets: flag,
};

type EngineOptions = z.output<z.ZodMiniObject<typeof engineOptionFields>>;

/**
 * Returns one spelling for all that engines accept: `seccomp=unconfined` for `seccomp:unconfined`,
 * and `no-new-privileges` for `no-new-privileges:true`.
 */
export function normaliseSecurityOption(option: string): string {
  return option.replace(/[:=]/, '=').replace(/^(no-new-privileges)=true$/, '$1');
}

interface SpecWithOptions extends EngineOptions {
  readonly runtime: string;
  readonly hostNetwork?: boolean | undefined;
  readonly env: Readonly<Record<string, string>>;
  readonly files: readonly unknown[];
  readonly configs: readonly { readonly folder?: string | undefined }[];
  readonly ports: readonly {
    readonly containerPort?: number | undefined;
    readonly hostPort?: number | undefined;
    readonly hostAddress?: string | undefined;
    readonly reach?: string | undefined;
  }[];
  readonly resources: {
    readonly memory?: number | undefined;
    readonly limits?: z.output<typeof resourceLimitsSchema> | undefined;
  };
}

type OptionProblem = readonly [message: string, ...path: (string | number)[]];

/**
 * Finds options that contradict each other or would reach beyond the container. The node calls this
 * again before it creates a container, because specs in messages are parsed without these rules.
 */
export function checkEngineOptions(spec: SpecWithOptions) {
  const problems =
    spec.runtime === 'container'
      ? [...findConflicts(spec), ...findLimitProblems(spec), ...findPortProblems(spec)]
      : [...findContainerOptions(spec)];
  return problems.map(([message, ...path]) => ({
    code: 'custom' as const,
    input: spec,
    path,
    message,
  }));
}

/** The kernel keeps these for each IPC namespace (ipc_namespaces(7)). */
const IPC_SYSCTL =
  /^(?:kernel\.(?:msg(?:max|mnb|mni)|sem|shm(?:all|max|mni|_rmid_forced))$|fs\.mqueue\.)/;

function* findConflicts(spec: SpecWithOptions): Generator<OptionProblem> {
  for (const name of Object.keys(spec.containerLabels ?? {}))
    if (/^\s*tendril\./i.test(name))
      yield ['labels that begin with "tendril." are reserved; rename it', 'containerLabels', name];
  for (const name of Object.keys(spec.sysctls ?? {})) {
    const isOwn = name.startsWith('net.')
      ? !spec.hostNetwork
      : IPC_SYSCTL.test(name) && spec.ipc !== 'host';
    if (!isOwn) yield ['would change the whole node; set it on the node instead', 'sysctls', name];
  }
  if (spec.uts === 'host' && spec.hostname !== undefined)
    yield ['with uts: host the container has the name of its node; remove one of them', 'hostname'];
  if (spec.hostNetwork && spec.macAddress !== undefined)
    yield ['with hostNetwork the container has no interface of its own; remove it', 'macAddress'];
}

function* findLimitProblems({ resources, ulimits }: SpecWithOptions): Generator<OptionProblem> {
  for (const [name, { hard, soft }] of Object.entries(ulimits ?? {}))
    if (hard !== UNLIMITED && (soft === UNLIMITED || soft > hard))
      yield ['must not exceed the hard limit', 'ulimits', name, 'soft'];
  const { memory: reserved = 0, limits: { memory = reserved, memorySwap } = {} } = resources;
  if (memory > 0 && memory < reserved)
    yield ['must be at least resources.memory', 'resources', 'limits', 'memory'];
  if (memorySwap !== undefined && memorySwap > 0 && (memory === 0 || memorySwap < memory))
    yield [
      'covers memory and swap together, so it needs a memory limit that is not larger',
      'resources',
      'limits',
      'memorySwap',
    ];
}

function* findPortProblems(spec: SpecWithOptions): Generator<OptionProblem> {
  for (const [at, { containerPort, hostAddress, hostPort, reach }] of spec.ports.entries()) {
    if (hostAddress !== undefined && (spec.hostNetwork || isRestricted({ reach })))
      yield ['needs reach: network and no hostNetwork; remove it', 'ports', at, 'hostAddress'];
    if (spec.plainEnvironment && (containerPort ?? hostPort) === undefined)
      yield [
        'with plainEnvironment the program gets no PORT variable; set containerPort or hostPort',
        'ports',
        at,
      ];
  }
}

/** Finds options for containers in the fields that all runtimes share. */
function* findContainerOptions(spec: SpecWithOptions): Generator<OptionProblem> {
  // Other programs are started through a shell, which drops variables with any other name.
  for (const name of Object.keys(spec.env))
    if (!/^[A-Za-z_]\w*$/.test(name))
      yield [
        'an environment variable name may contain only letters, digits and "_", except in a container',
        'env',
        name,
      ];
  if (spec.resources.limits !== undefined)
    yield ['only containers support this; use resources.memory', 'resources', 'limits'];
  for (const [at, { hostAddress }] of spec.ports.entries())
    if (hostAddress !== undefined)
      yield ['only containers support this; remove it', 'ports', at, 'hostAddress'];
}
