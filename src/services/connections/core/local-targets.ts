/**
 * Decides which connections the kernel leads straight to instances on the same node (ADR 0040). All
 * other connections go to the proxy.
 *
 *  - connections/kernel-as-proxy: The kernel leads a connection only to an instance that the proxy
 *    would have preferred, and that the client may use whatever the orchestrator knows.
 */
import type { RunningInstance } from '../../../core/agent/contract.ts';
import { levelOf } from '../../../core/base/ids.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { namespaceOf, namespaceOfId } from '../../../core/base/namespaces.ts';
import type { TargetChoice, TargetPort } from '../../../core/model/messages/connections.ts';
import type { PortProtocol, PortSpec } from '../../../core/model/spec/service.ts';
import { levelOfClient } from './client-ids.ts';

/** An entry of `uses`, and the instance or task that has it. */
export interface LocalUse {
  readonly client: string;
  readonly service: string;
  readonly choose?: TargetChoice | undefined;
  readonly portName?: string | undefined;
  /** With `allPorts`: the port in the client's environment, which leads to the default port. */
  readonly defaultNumber?: number | undefined;
}

export interface TargetRoute {
  readonly protocol: PortProtocol;
  /** The port number that the client dials. Undefined matches all numbers. */
  readonly dialled: number | undefined;
  readonly targets: readonly {
    readonly id: string;
    readonly hostPort: number;
    readonly containerPort: number;
  }[];
}

/** Finds the declared port to which a connection is delivered. */
export function findPort(
  ports: readonly PortSpec[],
  { name, number, protocol }: TargetPort,
): PortSpec | undefined {
  const isWanted = (port: PortSpec) =>
    number === undefined ? (name ?? port.name) === port.name : numberOf(port) === number;
  return ports.find((port) => port.protocol === protocol && isWanted(port));
}

/** The instances that the kernel may serve this use with, as soon as they are ready. */
export function findLocalTargets(
  { choose, client, service }: LocalUse,
  running: readonly RunningInstance[],
): readonly RunningInstance[] {
  // Only the orchestrator knows the instances on other nodes, and whether a service is still
  // shared: a node may keep an old spec for as long as a rollout is held.
  if (choose === 'round-robin' || namespaceOfId(client) !== namespaceOf(service)) return [];
  // At another level, the name may belong to a service that has no instance on this node.
  const found = running.filter(
    ({ assignment }) =>
      assignment.service === service && levelOf(assignment.id) === levelOfClient(client),
  );
  return found.length > limits.kernelTargets || found.some(needsProxy) ? [] : found;
}

/** The proxy waits for a migrating guest, and a self-organising service must see its users. */
function needsProxy({ assignment: { migration, spec } }: RunningInstance): boolean {
  return migration !== undefined || spec.selfOrganising !== undefined;
}

/** Lists where each port leads. During an update, the instances may declare different ports. */
export function planRoutes(
  { defaultNumber, portName: name }: LocalUse,
  instances: readonly RunningInstance[],
): readonly TargetRoute[] {
  const serving = instances.filter(({ isServing }) => isServing);
  const declared = serving.flatMap(({ assignment }) => assignment.spec.ports);
  const numbers = new Set(declared.flatMap((port) => numberOf(port) ?? []));
  const dialledPorts = defaultNumber === undefined ? [undefined] : numbers.add(defaultNumber);
  return [...dialledPorts].flatMap((dialled) =>
    (['tcp', 'udp'] as const).flatMap((protocol) => {
      const number = dialled === defaultNumber ? undefined : dialled;
      const targets = serving.flatMap(({ assignment: { id, spec }, endpoints }) => {
        const port = findPort(spec.ports, { protocol, name, number });
        const hostPort = endpoints.find((one) => one.name === port?.name)?.port;
        if (hostPort === undefined) return [];
        return { id, hostPort, containerPort: port?.containerPort ?? hostPort };
      });
      return targets.length === 0 ? [] : { protocol, dialled, targets };
    }),
  );
}

function numberOf({ containerPort, hostPort }: PortSpec): number | undefined {
  return containerPort ?? hostPort;
}
