/**
 * Compares a created container with the request for it (ADR 0020). An engine may reinterpret a
 * field and create something other than what was requested.
 *
 *  - docker/inspect-before-start: A container starts only if the engine reports the requested
 *    mounts and restrictions, and no device, capability, privilege, namespace or network beyond the
 *    request.
 */
import * as z from 'zod/mini';
import { normaliseSecurityOption } from '../../core/model/spec/engine-options.ts';
import { toAbsolutePath } from '../../core/model/spec/paths.ts';
import type { EngineApi } from './engine/engine-api.ts';
import { found, parseReply } from './engine/engine-http.ts';

const listOf = <Item extends z.core.$ZodType>(item: Item) => z.nullish(z.array(item));

/** The fields that the request and the inspection have in common. */
const hostConfigSchema = z.object({
  Tmpfs: z.nullish(z.record(z.string(), z.string())),
  Devices: listOf(
    z.object({
      PathOnHost: z.string(),
      PathInContainer: z.string(),
      CgroupPermissions: z.string(),
    }),
  ),
  CapAdd: listOf(z.string()),
  CapDrop: listOf(z.string()),
  Privileged: z._default(z.boolean(), false),
  NetworkMode: z._default(z.string(), ''),
  PidMode: z.nullish(z.string()),
  IpcMode: z.nullish(z.string()),
  UTSMode: z.nullish(z.string()),
  UsernsMode: z.nullish(z.string()),
  CgroupnsMode: z.nullish(z.string()),
  Runtime: z.nullish(z.string()),
  ReadonlyRootfs: z.nullish(z.boolean()),
  SecurityOpt: listOf(z.string()),
  DeviceCgroupRules: listOf(z.string()),
  Sysctls: z.nullish(z.record(z.string(), z.string())),
});
type HostConfig = z.output<typeof hostConfigSchema>;

const source = z._default(z.string(), '');

const requestSchema = z.object({
  HostConfig: z.extend(hostConfigSchema, {
    Mounts: listOf(
      z.object({
        Type: z.string(),
        Source: source,
        Target: z.string(),
        ReadOnly: z._default(z.boolean(), false),
      }),
    ),
  }),
});

const inspectionSchema = z.object({
  HostConfig: hostConfigSchema,
  Mounts: listOf(
    z.object({
      Type: z.string(),
      Source: source,
      Destination: z.string(),
      Name: source,
      RW: z.boolean(),
    }),
  ),
});

/** The engine generates such a name for an anonymous volume, as for a `VOLUME` of the image. */
const GENERATED_NAME = /^[0-9a-f]{64}$/;
/**
 * The network modes that give a container its own network namespace with the engine's default
 * settings.
 */
const PRIVATE_NETWORK_MODES = ['', 'default', 'bridge', 'private', 'slirp4netns', 'pasta'];
/** Podman keeps these folders writable in a read-only container. */
const PODMAN_SCRATCH = { Tmpfs: { '/run': '', '/tmp': '', '/var/tmp': '' } };

/**
 * Compares `body`, as sent to POST /containers/create, with `container`, as returned by GET
 * /containers/{id}/json. Returns one phrase for each difference, such as `it is privileged`.
 */
export function findDifferences(body: object, container: object, isPodman: boolean): string[] {
  const request = requestSchema.parse(body);
  const inspection = inspectionSchema.safeParse(container).data;
  if (inspection === undefined) return ['the engine does not report its mounts and privileges'];
  const [wanted, actual] = [request.HostConfig, inspection.HostConfig];
  const wantedMounts = requestedMounts(request);
  const actualMounts = inspectedMounts(inspection, request);
  const scratch = isPodman && wanted.ReadonlyRootfs ? describeTmpfs(PODMAN_SCRATCH) : [];
  return [
    ...without(actualMounts, [...wantedMounts, ...scratch]).map((mount) => `it has ${mount}`),
    ...without(wantedMounts, actualMounts).map((mount) => `it lacks ${mount}`),
    ...(wanted.Privileged ? [] : findExtraPrivileges(wanted, actual, isPodman)),
    ...findSharedNamespaces(wanted, actual),
    ...findMissingRestrictions(wanted, actual),
    ...(hasWantedNetwork(wanted, actual) ? [] : [`its network mode is ${actual.NetworkMode}`]),
  ];
}

const podmanSchema = z.object({
  Config: z.object({ SystemdMode: z.optional(z.boolean()) }),
  HostConfig: z.object({ Privileged: z.boolean() }),
});

/** Podman chooses this mode by the name of the program, and only its own API reports the mode. */
export async function hasUnwantedSystemdMode({ calls }: EngineApi, id: string): Promise<boolean> {
  const reply = await calls.call({ method: 'GET', path: `/libpod/containers/${id}/json` });
  if (!found(reply)) return false;
  const { Config, HostConfig } = parseReply(podmanSchema, reply.text);
  return Config.SystemdMode === true && !HostConfig.Privileged;
}

function requestedMounts({ HostConfig }: z.output<typeof requestSchema>): string[] {
  const mounts = (HostConfig.Mounts ?? [])
    .filter(({ Source, Type }) => Type !== 'volume' || Source !== '')
    .map(({ ReadOnly, Source, Target, Type }) => describeMount(Type, Source, Target, !ReadOnly));
  return [...mounts, ...describeTmpfs(HostConfig)];
}

function inspectedMounts(
  { HostConfig, Mounts }: z.output<typeof inspectionSchema>,
  request: z.output<typeof requestSchema>,
): string[] {
  const sources = (request.HostConfig.Mounts ?? []).map(({ Source }) => Source);
  const isAnonymous = (name: string) => GENERATED_NAME.test(name) && !sources.includes(name);
  const mounts = (Mounts ?? [])
    .filter(({ Name, Type }) => Type !== 'tmpfs' && !isAnonymous(Name))
    .map(({ Destination, Name, RW, Source, Type }) =>
      describeMount(Type, Type === 'volume' ? Name : Source, Destination, RW),
    );
  return [...mounts, ...describeTmpfs(HostConfig)];
}

function describeMount(type: string, source: string, target: string, isWritable: boolean): string {
  const from = JSON.stringify(type === 'bind' ? toAbsolutePath(source) : source);
  const at = JSON.stringify(toAbsolutePath(target));
  return `a ${isWritable ? 'writable' : 'read-only'} ${type} mount of ${from} at ${at}`;
}

function describeTmpfs({ Tmpfs }: Pick<HostConfig, 'Tmpfs'>): string[] {
  return Object.keys(Tmpfs ?? {}).map(
    (path) => `a tmpfs at ${JSON.stringify(toAbsolutePath(path))}`,
  );
}

function findExtraPrivileges(wanted: HostConfig, actual: HostConfig, isPodman: boolean): string[] {
  const extra = (read: (config: HostConfig) => readonly string[]) =>
    without(read(actual), read(wanted));
  // Engines add options of their own, such as `label=disable` with a namespace of the node.
  const unconfined = extra(securityOptionsOf).filter((option) => option.endsWith('=unconfined'));
  return [
    ...findExtraDevices(wanted, actual, isPodman),
    ...findExtraCapabilities(wanted, actual, isPodman),
    ...(actual.Privileged ? ['it is privileged'] : []),
    ...unconfined.map((option) => `it has the security option ${option}`),
    ...extra((one) => one.DeviceCgroupRules ?? []).map((rule) => `it has the device rule ${rule}`),
    ...extra((one) => Object.keys(one.Sysctls ?? {})).map((name) => `it has the sysctl ${name}`),
  ];
}

function findSharedNamespaces(wanted: HostConfig, actual: HostConfig): string[] {
  // With version 1 of control groups, containers share the node's cgroup namespace by default.
  const cgroups = wanted.CgroupnsMode ? (['CgroupnsMode'] as const) : [];
  return [...(['PidMode', 'IpcMode', 'UTSMode', 'UsernsMode'] as const), ...cgroups]
    .filter((mode) => actual[mode] !== wanted[mode] && /^host$|:/.test(actual[mode] ?? ''))
    .map((mode) => `its ${mode} is ${actual[mode]}`);
}

function findMissingRestrictions(wanted: HostConfig, actual: HostConfig): string[] {
  const missing = without(securityOptionsOf(wanted), securityOptionsOf(actual));
  return [
    ...(wanted.ReadonlyRootfs && !actual.ReadonlyRootfs ? ['its root is writable'] : []),
    ...(missing.includes('no-new-privileges') ? ['it lacks no-new-privileges'] : []),
    ...(wanted.Runtime && wanted.Runtime !== actual.Runtime
      ? [`its runtime is not ${wanted.Runtime}`]
      : []),
  ];
}

function securityOptionsOf({ SecurityOpt }: HostConfig): string[] {
  return (SecurityOpt ?? []).map(normaliseSecurityOption);
}

/**
 * Finds devices that the container has but that were not requested. With Podman only the path
 * inside the container is compared, because Podman expands device folders, reports no permissions,
 * and derives the host path from the device number.
 */
function findExtraDevices(wanted: HostConfig, actual: HostConfig, isPodman: boolean): string[] {
  const asFolder = (path: string) => `${toAbsolutePath(path)}/`;
  const extra = (actual.Devices ?? []).filter(
    (device) =>
      !wanted.Devices?.some(({ CgroupPermissions, PathInContainer, PathOnHost }) =>
        isPodman
          ? asFolder(device.PathInContainer).startsWith(asFolder(PathInContainer))
          : device.PathInContainer === PathInContainer &&
            device.PathOnHost === PathOnHost &&
            device.CgroupPermissions === CgroupPermissions,
      ),
  );
  return extra.map((device) => `it has the device ${device.PathOnHost}`);
}

/**
 * Finds capabilities that the container has but that were not requested. Podman reports added and
 * dropped capabilities relative to its defaults, so only additions can be compared.
 */
function findExtraCapabilities(
  wanted: HostConfig,
  actual: HostConfig,
  isPodman: boolean,
): string[] {
  const namesOf = (list: HostConfig['CapAdd']) =>
    (list ?? []).map((name) => name.replace(/^CAP_/, ''));
  const beyond = (list: HostConfig['CapAdd'], limit: HostConfig['CapAdd']) =>
    namesOf(limit).includes('ALL') ? [] : without(namesOf(list), namesOf(limit));
  const added = beyond(actual.CapAdd, wanted.CapAdd);
  const kept = isPodman ? [] : beyond(wanted.CapDrop, actual.CapDrop);
  return [...added, ...kept].map((name) => `it has the capability ${name}`);
}

/**
 * Whether the container has the requested network mode, allowing for Podman reporting any named
 * network as `bridge`.
 */
function hasWantedNetwork({ NetworkMode: wanted }: HostConfig, actual: HostConfig): boolean {
  if (actual.NetworkMode === wanted) return true;
  const isExact = wanted === 'host' || wanted === 'none' || wanted.startsWith('container:');
  return !isExact && PRIVATE_NETWORK_MODES.includes(actual.NetworkMode);
}

function without(items: readonly string[], others: readonly string[]): string[] {
  return items.filter((item) => !others.includes(item));
}
