/**
 * The host access that a spec requests, and whether a namespace allows it (ADR 0018).
 *
 *  - host-access/exact-path: A namespace allows a path only if it lists exactly that path. A path
 *    below it may be a symbolic link that a container has created, which only the node could
 *    detect.
 */

import { subnetContains } from '../base/subnets.ts';
import type { HostAllowance, NamespaceRequirements } from '../model/host-allowance.ts';
import type { ServiceSpec } from '../model/spec/service.ts';
import { patchedSpecsOf } from '../model/spec/site-table-schema.ts';
import { plainSpecsOf } from '../model/spec/variants.ts';
import {
  accessOfFields,
  accessTo,
  capabilityAccess,
  type HostAccess,
  pathAccess,
  securityOptionAccess,
} from './field-access.ts';
import type { Permission } from './permissions.ts';
import type { Scope } from './principal.ts';

export { type HostAccess, hostAccessOfNetwork } from './field-access.ts';

export const HOST_PERMISSIONS = {
  mounts: 'host.mounts',
  devices: 'host.devices',
  capabilities: 'host.capabilities',
  users: 'host.user',
  ports: 'host.network',
  externalNetworks: 'host.network',
  networkDrivers: 'host.network',
  subnets: 'host.network',
  hostNetwork: 'host.network',
  unisolated: 'host.unisolated',
  actions: 'host.actions',
  deviceCgroupRules: 'host.devices',
  macAddresses: 'host.network',
  privileged: 'host.privileged',
  directPull: 'host.privileged',
  securityOptions: 'host.privileged',
  engineRuntimes: 'host.privileged',
  hostNamespaces: 'host.privileged',
  sysctls: 'host.kernel',
  ulimits: 'host.kernel',
  priority: 'host.kernel',
} as const satisfies Record<HostAccess['kind'], Permission>;
const KINDS = Object.keys(HOST_PERMISSIONS) as HostAccess['kind'][];

/**
 * The access required for a task on each node, a config or a secret that nodes get as files, or an
 * image archive.
 */
export const NODE_ACTION: HostAccess = { kind: 'actions', target: '' };

/**
 * Returns the host access that a spec needs. It covers all variants of the spec, because the node
 * may choose any of them, and the patches of all sites.
 */
export function hostAccessOf(spec: ServiceSpec): HostAccess[] {
  const all = patchedSpecsOf(spec).flatMap(plainSpecsOf).flatMap(accessOfFields);
  return [...new Map(all.map((access) => [describeHostAccess(access), access])).values()];
}

/** Every access that the allowance permits. */
export function hostAccessIn(allow: HostAllowance): HostAccess[] {
  const { capabilities = [], devices = [], macAddresses = [], mounts = [] } = allow;
  const { securityOptions = [] } = allow;
  const normalised: Partial<Record<HostAccess['kind'], HostAccess[]>> = {
    mounts: mounts.map(({ path, readOnly = false }) => pathAccess('mounts', path, readOnly)),
    devices: devices.map((device) => pathAccess('devices', device, false)),
    capabilities: capabilities.map(capabilityAccess),
    macAddresses: accessTo(
      'macAddresses',
      macAddresses.map((address) => address.toLowerCase()),
    ),
    securityOptions: securityOptions.flatMap(securityOptionAccess),
  };
  return KINDS.flatMap((kind) => {
    const value = allow[kind];
    return normalised[kind] ?? accessTo(kind, value === true ? [''] : value || []);
  });
}

/** The part of `wanted` that the allowance does not allow. */
export function beyondAllowance(wanted: readonly HostAccess[], allow: HostAllowance): HostAccess[] {
  if (wanted.length === 0) return [];
  const allowed = hostAccessIn(allow);
  return wanted.filter((access) => !allowed.some((one) => covers(one, access)));
}

/** Whether `spec` has any host access or runtime that `other` lacks. */
export function exceedsHostAccess(spec: ServiceSpec, other: ServiceSpec): boolean {
  const runtimes = plainSpecsOf(other).map(({ runtime }) => runtime);
  if (plainSpecsOf(spec).some(({ runtime }) => !runtimes.includes(runtime))) return true;
  const granted = hostAccessOf(other);
  return hostAccessOf(spec).some((access) => !granted.some((one) => covers(one, access)));
}

/** Says how the spec would have to change to meet the requirements. Empty if it meets them. */
export function findUnmetRequirements(
  spec: ServiceSpec,
  { nodeLabels = {}, runtimes }: NamespaceRequirements = {},
): string[] {
  const problems = patchedSpecsOf(spec)
    .flatMap(plainSpecsOf)
    .flatMap(({ placement, runtime }) => [
      ...(runtimes && !runtimes.includes(runtime)
        ? [`the runtime ${runtime} is not allowed; use one of [${runtimes.join(', ')}]`]
        : []),
      ...Object.entries(nodeLabels)
        .filter(([key, value]) => placement.labels[key] !== value)
        .map(([key, value]) => `placement.labels, or a task's select, must have ${key}=${value}`),
    ]);
  return [...new Set(problems)];
}

/** A human-readable description, such as `the mount /srv/shop (read-only)`. */
export function describeHostAccess({ kind, readOnly, target }: HostAccess): string {
  const texts = {
    mounts: `the mount ${target} (${readOnly ? 'read-only' : 'writable'})`,
    devices: `the device ${target}`,
    capabilities: `the capability ${target}`,
    users: `the user ${target}`,
    ports: `the port ${target}`,
    externalNetworks: `the external network ${target}`,
    networkDrivers: `the network driver ${target} and its options`,
    subnets: `the subnet ${target}`,
    hostNetwork: 'the network of the node',
    unisolated: 'isolation: none',
    actions: 'actions on nodes',
    deviceCgroupRules: `the device rule ${target}`,
    macAddresses: `the MAC address ${target}`,
    privileged: 'privileged mode',
    directPull: 'directPull',
    securityOptions: `the security option ${target}`,
    engineRuntimes: `the engine runtime ${target}`,
    hostNamespaces: `the ${target} namespace of the node`,
    sysctls: `the sysctl ${target}`,
    ulimits: `a raised ulimit ${target}`,
    priority: 'priority over other instances',
  };
  return texts[kind];
}

function covers(allowed: HostAccess, wanted: HostAccess): boolean {
  if (allowed.kind !== wanted.kind || (allowed.readOnly && !wanted.readOnly)) return false;
  if (allowed.kind === 'subnets') return subnetContains(allowed.target, wanted.target);
  return (
    allowed.target === wanted.target ||
    (allowed.kind === 'capabilities' && allowed.target === 'ALL')
  );
}

/**
 * A program that a request starts, changes or executes a command in, together with the host access
 * that the program has.
 */
export interface HostUser {
  /** The program's name in messages, such as `service web.shop`. */
  readonly subject: string;
  readonly scope: Scope;
  readonly access: readonly HostAccess[];
  /** What has to meet the namespace's requirements. Empty for a resource that runs nothing. */
  readonly specs: readonly ServiceSpec[];
  /** Whether the request brings the specs, as opposed to acting on existing ones. */
  readonly isNew?: boolean;
}
