/** What a container's spec means for its name, environment and rights, with any backend. */
import { createHash } from 'node:crypto';
import { must } from '../../../core/base/assert.ts';
import { serviceVariables } from '../../../core/base/namespaces.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { joinedNetworksOf } from '../../../core/model/spec/container-networks.ts';
import {
  checkEngineOptions,
  normaliseSecurityOption,
} from '../../../core/model/spec/engine-options.ts';
import type { PortSpec, ServiceSpec } from '../../../core/model/spec/service.ts';
import { formatPath } from '../../../core/model/validation.ts';
import type { StartRequest } from '../../../ports/runtime.ts';

export type ContainerSpec = Extract<ServiceSpec, { runtime: 'container' }>;

/**
 * Returns a container name for the instance that is unique on the machine. The node id is hashed
 * because node ids may be long and share a prefix.
 */
export function containerName(node: string, id: string): string {
  return `tendril-${createHash('sha256').update(node).digest('hex').slice(0, 10)}-${id}`;
}

/** The inverse of `containerName`. */
export function instanceOfContainer(name: string): string {
  return name.slice(containerName('', '').length);
}

/**
 * Returns the capabilities to drop: those the spec drops, plus MKNOD and NET_RAW by default. With
 * MKNOD, a container could create a device file for the node's disk in a volume, for a process to
 * open later. With NET_RAW, it could forge the frames of neighbouring containers (ADR 0041).
 */
export function droppedCapabilities(
  spec: ContainerSpec,
  hasSourceFilter: boolean,
): readonly string[] {
  const { add = [], drop = [] } = spec.capabilities ?? {};
  if (spec.privileged) return drop;
  // Keep NET_RAW with host networking or NET_ADMIN. Both already require a permission, and images
  // that use them expect raw sockets, for example for iptables or DHCP.
  const managesNetwork = spec.hostNetwork || hasCapability(add, 'NET_ADMIN');
  const unsafe = managesNetwork || hasSourceFilter ? ['MKNOD'] : ['MKNOD', 'NET_RAW'];
  return [...drop, ...unsafe.filter((name) => !hasCapability([...add, ...drop], name))];
}

export function hasCapability(list: readonly string[], name: string): boolean {
  return list.some((one) => ['ALL', name].includes(one.replace(/^CAP_/, '')));
}

/** Whether a source filter would give the container the NET_RAW that it asks for. */
export function wantsSourceFilter(spec: ContainerSpec): boolean {
  const networks = joinedNetworksOf(spec);
  return (
    spec.allowRawSockets === true &&
    networks.length > 0 &&
    networks.every(
      ({ driver = 'bridge', driverOptions = {}, external }) =>
        driver === 'bridge' && !external && Object.keys(driverOptions).length === 0,
    ) &&
    droppedCapabilities(spec, true).length < droppedCapabilities(spec, false).length
  );
}

/**
 * A container inherits IPv4 forwarding from the node, so one on several networks would carry its
 * neighbours' forged packets past the source filter.
 */
export function withoutForwarding(spec: ContainerSpec): ContainerSpec {
  const mayRoute = spec.privileged || hasCapability(spec.capabilities?.add ?? [], 'NET_ADMIN');
  if (mayRoute || joinedNetworksOf(spec).length < 2) return spec;
  return { ...spec, sysctls: { 'net.ipv4.ip_forward': '0', ...spec.sysctls } };
}

export function wordsOf(env: Readonly<Record<string, string>>): string[] {
  return Object.entries(env).map(([name, value]) => `${name}=${value}`);
}

export interface MappedPort extends Pick<PortSpec, 'name' | 'reach'> {
  readonly host: number;
  /** Undefined if the port is open on all addresses. */
  readonly hostAddress: string | undefined;
  readonly container: number;
  /** The port and protocol inside the container, such as `80/tcp`. */
  readonly inside: string;
}

function published(port: PortSpec, host: number): MappedPort {
  const container = port.containerPort ?? host;
  const { name, reach } = port;
  const hostAddress = port.hostAddress === '0.0.0.0' ? undefined : port.hostAddress;
  return { name, reach, host, hostAddress, container, inside: `${container}/${port.protocol}` };
}

export function publishedPortsOf({ assignment, hostPorts }: StartRequest): MappedPort[] {
  return assignment.spec.ports.map((port) =>
    published(port, must(hostPorts[port.name], `a host port for ${port.name}`)),
  );
}

/** The variables of the spec and those that Tendril adds, without secrets. */
export function environmentOf(request: StartRequest, spec: ContainerSpec): Record<string, string> {
  if (spec.plainEnvironment) return spec.env;
  const { id, service } = request.assignment;
  const ports = portVariables(publishedPortsOf(request));
  return { ...ports, TENDRIL_INSTANCE: id, ...serviceVariables(service), ...spec.env };
}

/** The ports to listen on inside the container: `PORT` for the first, `PORT_<NAME>` for each. */
function portVariables(ports: readonly MappedPort[]): Record<string, string> {
  const variables: Record<string, string> = {};
  for (const { name, container } of ports) {
    variables.PORT ??= String(container);
    variables[`PORT_${name.toUpperCase().replaceAll('-', '_')}`] = String(container);
  }
  return variables;
}

/** Below this, the CPU quota would be shorter than the kernel's minimum of 1 ms per 100 ms. */
export const SMALLEST_CPU_CORES = 0.01;

/** Docker refuses a smaller soft limit. */
const SMALLEST_RESERVATION_BYTES = 6 * 2 ** 20;

/** Docker's command line implements this option itself, and its engine does not know it. */
export const UNMASK_PATHS = 'systempaths=unconfined';

/** Throws `invalid_manifest` if `apply` would have refused the spec's options. */
export function requireValidOptions(spec: ContainerSpec): void {
  const [problem] = checkEngineOptions(spec);
  if (problem)
    throw new CodedError(
      'invalid_manifest',
      `spec.${formatPath(problem.path)}: ${problem.message}`,
    );
}

/** By default, an intruder in a program that is not root cannot become root in its container. */
export function securityOptionsOf(spec: ContainerSpec): string[] | undefined {
  const options = spec.securityOptions?.map(normaliseSecurityOption);
  const isChosen = options?.some((option) => option.startsWith('no-new-privileges'));
  if (isChosen || spec.allowPrivilegeEscalation || spec.privileged) return options;
  return [...(options ?? []), 'no-new-privileges'];
}

export function memoryLimitsOf({ limits = {}, memory: reserved = 0 }: ContainerSpec['resources']) {
  const { memory = reserved } = limits;
  // MemorySwap is memory plus swap. If it is unset, the container may use the same amount again in
  // swap, which is what Compose users expect of `limits.memory`, but too much for a reservation.
  const { memorySwap = limits.memory === undefined ? memory : undefined } = limits;
  const isSoftLimit = reserved !== memory && reserved >= SMALLEST_RESERVATION_BYTES;
  return {
    ...(memory > 0 && {
      Memory: Math.ceil(memory),
      MemorySwap: memorySwap && Math.ceil(memorySwap),
    }),
    ...(isSoftLimit && { MemoryReservation: Math.ceil(reserved) }),
  };
}

export function isMissingProgram(message: string): boolean {
  const has = (...phrases: string[]) => phrases.every((one) => message.toLowerCase().includes(one));
  return (
    has('executable file ', 'not found') || has('exec: "', '": stat ', 'no such file or directory')
  );
}
