/**
 * The host access that a spec requests, and whether a namespace allows it (ADR 0044).
 *
 *  - host-access/exact-path: A namespace allows a path only if it lists exactly that path. A path
 *    below it may be a symbolic link that a container has created, which only the node could
 *    detect.
 */

import { subnetContains } from '../base/subnets.ts';
import type { HostAllowance } from '../model/host-allowance.ts';
import type { NetworkSpec } from '../model/spec/container-networks.ts';
import { toAbsolutePath } from '../model/spec/paths.ts';
import type { PlainSpec, ServiceSpec } from '../model/spec/service.ts';
import { plainSpecsOf } from '../model/spec/variants.ts';
import type { Permission } from './permissions.ts';
import type { Scope } from './principal.ts';

export interface HostAccess {
  /** The field of `Namespace.spec.allow` that controls this access. */
  readonly kind: keyof HostAllowance;
  /** The path, the device, the capability, the user or the port. Empty for the other kinds. */
  readonly target: string;
  readonly readOnly?: boolean;
}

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
} as const satisfies Record<HostAccess['kind'], Permission>;

/**
 * The access required for a task on each node, a config or a secret that nodes get as files, or an
 * image archive.
 */
export const NODE_ACTION: HostAccess = { kind: 'actions', target: '' };

/**
 * Lower ports need an allowance, because only root can open them on Linux and users therefore trust
 * them.
 */
const FIRST_UNPRIVILEGED_PORT = 1024;

/**
 * Returns the host access that a spec needs. It covers all variants of the spec, because the node
 * may choose any of them.
 */
export function hostAccessOf(spec: ServiceSpec): HostAccess[] {
  const ports = [
    ...spec.ports.map(({ hostPort }) => hostPort),
    ...spec.publish.map(({ port }) => port),
  ];
  const privileged = ports.filter((port) => port !== undefined && port < FIRST_UNPRIVILEGED_PORT);
  return [
    ...plainSpecsOf(spec).flatMap(accessOfRuntime),
    ...listOf('devices', Object.keys(spec.resources.devices ?? {})),
    ...listOf('ports', privileged),
  ];
}

/** Every access that the allowance permits. */
export function hostAccessIn(allow: HostAllowance): HostAccess[] {
  const { capabilities = [], devices = [], mounts = [], ports = [], users = [] } = allow;
  const flags = ['hostNetwork', 'unisolated', 'actions'] as const;
  return [
    ...mounts.map(({ path, readOnly = false }) => pathAccess('mounts', path, readOnly)),
    ...devices.map((device) => pathAccess('devices', device, false)),
    ...listOf('capabilities', capabilities.map(withoutPrefix)),
    ...listOf('users', users),
    ...listOf('ports', ports),
    ...listOf('externalNetworks', allow.externalNetworks ?? []),
    ...listOf('networkDrivers', allow.networkDrivers ?? []),
    ...listOf('subnets', allow.subnets ?? []),
    ...flags.flatMap((kind) => (allow[kind] ? { kind, target: '' } : [])),
  ];
}

/** The part of `wanted` that the allowance does not allow. */
export function beyondAllowance(wanted: readonly HostAccess[], allow: HostAllowance): HostAccess[] {
  const allowed = hostAccessIn(allow);
  return wanted.filter((access) => !allowed.some((one) => covers(one, access)));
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
  };
  return texts[kind];
}

function accessOfRuntime(spec: PlainSpec): HostAccess[] {
  // Only a process's `user` needs an allowance. A container's `user` exists only in its image, and
  // has no more privileges than the container's root.
  if (spec.runtime !== 'container')
    return [
      ...listOf('users', spec.user === undefined ? [] : [spec.user]),
      ...listOf('unisolated', spec.isolation === 'none' ? [''] : []),
    ];
  const { capabilities, devices = [], hostNetwork, mounts } = spec;
  return [
    // File systems that are mounted later and propagate into a read-only mount are writable.
    ...mounts.map(({ propagation = 'private', readOnly, source }) =>
      pathAccess('mounts', source, readOnly && propagation.endsWith('private')),
    ),
    ...devices.map(({ readOnly, source }) => pathAccess('devices', source, readOnly)),
    ...listOf('capabilities', (capabilities?.add ?? []).map(withoutPrefix)),
    ...(spec.networks ?? []).flatMap(hostAccessOfNetwork),
    ...listOf('hostNetwork', hostNetwork ? [''] : []),
    // An image archive needs this access, because it chooses its own image names and could replace
    // other teams' images on the node.
    ...(spec.imageArchive === undefined ? [] : [NODE_ACTION]),
  ];
}

/**
 * Every chosen subnet needs an allowance, because it becomes a route on the node. Even a private
 * one could capture the node's traffic to its parent or its DNS server.
 */
export function hostAccessOfNetwork(network: NetworkSpec): HostAccess[] {
  const { driver = 'bridge', driverOptions = {}, external, name, subnets = [] } = network;
  const isPlainBridge = driver === 'bridge' && Object.keys(driverOptions).length === 0;
  return [
    ...listOf('externalNetworks', external ? [name] : []),
    ...listOf('networkDrivers', isPlainBridge ? [] : [driver]),
    ...subnets.flatMap(({ subnet }) => listOf('subnets', [subnet])),
  ];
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
 * Builds the access for a host path. `..` is deliberately not resolved, so a path that contains it
 * matches no allowance (host-access/exact-path).
 */
function pathAccess(kind: HostAccess['kind'], path: string, readOnly: boolean): HostAccess {
  return { kind, target: path.startsWith('/') ? toAbsolutePath(path) : path, readOnly };
}

function listOf(kind: HostAccess['kind'], targets: readonly unknown[]): HostAccess[] {
  return targets.map((target) => ({ kind, target: String(target) }));
}

/**
 * Strips `CAP_` from a capability, because container engines accept both `NET_ADMIN` and
 * `CAP_NET_ADMIN`.
 */
function withoutPrefix(capability: string): string {
  return capability.replace(/^CAP_/, '');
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
}
