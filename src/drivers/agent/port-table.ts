/**
 * Decides which host ports an instance gets (ADR 0041). Tendril dials these ports as root and
 * closes them in the firewall, so an instance controls any listener on its port numbers.
 *
 *  - agent/one-owner-per-port: An instance does not start with a host port that belongs to another
 *    instance, to Tendril or to another program. No firewall rule is written for such a start.
 */

import { scopeOfInstance } from '../../core/access/scopes.ts';
import type { Agent } from '../../core/agent/agent.ts';
import { isEqual } from '../../core/base/equal.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { Assignment, Endpoint } from '../../core/model/messages/messages.ts';
import { hasOwnNetwork } from '../../core/model/spec/container.ts';
import { isRestricted } from '../../core/model/spec/fields.ts';
import type { PortProtocol, PortSpec, RuntimeName } from '../../core/model/spec/service.ts';
import type { HostPorts, ReservedPort } from '../../ports/host-ports.ts';
import type { Runtime } from '../../ports/runtime.ts';
import type { InstanceNetworks } from '../../services/connections/node/instance-networks.ts';

const PICK_ATTEMPTS = 50;

export interface PortTableComponents {
  readonly hostPorts: HostPorts;
  readonly reservedPorts?: () => readonly ReservedPort[];
}

/** The parts of the agent that know what its instances have. */
export interface PortUsers {
  readonly core: Pick<Agent, 'assignments' | 'reports'>;
  readonly networks: Pick<InstanceNetworks, 'hasClosed' | 'hasListenerOn'>;
  runtime(name: RuntimeName): Pick<Runtime, 'list' | 'stop'>;
}

export class PortTable {
  readonly #components: PortTableComponents;
  readonly #users: PortUsers;
  /** The ports of each instance's latest start by name, because a start reports them only later. */
  readonly #claims = new Map<string, Record<string, number>>();

  constructor(components: PortTableComponents, users: PortUsers) {
    this.#components = components;
    this.#users = users;
  }

  /**
   * Returns the instance's host ports by name, or rejects with `port_in_use`. A restarted instance
   * keeps its previous ports if they are free, because clients may still be using them.
   */
  async claim(
    assignment: Assignment,
    before: readonly Endpoint[],
  ): Promise<Record<string, number>> {
    const { id, spec } = assignment;
    const chosen: Record<string, number> = {};
    for (const port of spec.ports) {
      const { hostPort, name, protocol } = port;
      if (hostPort === undefined) continue;
      const owner = await this.#describeOwner(assignment, port, hostPort);
      if (owner !== null) throw new CodedError('port_in_use', `${protocol}/${hostPort} ${owner}`);
      chosen[name] = hostPort;
    }
    if (spec.ports.length > 0) this.#claims.set(id, chosen);
    for (const { hostPort, name, protocol } of spec.ports) {
      const previous = before.find((endpoint) => endpoint.name === name)?.port;
      if (hostPort !== undefined) continue;
      await this.#pick(protocol, previous, (port) => {
        const isTaken =
          port === previous
            ? this.#findHolders(protocol, port).some((holder) => holder.id !== id)
            : !this.#isUnused(protocol, port);
        if (!isTaken) chosen[name] = port;
        return !isTaken;
      });
    }
    return chosen;
  }

  /** Returns a port for the listener of a used service, which takes both protocols. */
  pickForListener(): Promise<number> {
    const accept = (port: number) => this.#isUnused('tcp', port) && this.#isUnused('udp', port);
    return this.#pick('tcp', undefined, accept);
  }

  /**
   * Whether an instance needs a port that Tendril is about to publish. A declaration is enough,
   * because an instance has not claimed its ports during an update or after a reboot.
   */
  isNeeded(wanted: ReservedPort): boolean {
    const { core, networks } = this.#users;
    const { port, protocol } = wanted;
    const holders = this.#findHolders(protocol, port);
    return (
      networks.hasListenerOn(port) ||
      core.assignments.some((one) => {
        const fixed = findFixedPort(one, protocol, port);
        if (!fixed) return holders.some(({ id }) => id === one.id);
        return !(hasOwnNetwork(one.spec) && canCoexist(one, fixed, wanted));
      })
    );
  }

  /** Call this once the instance and its firewall rules have been removed. */
  release(id: string): void {
    this.#claims.delete(id);
  }

  /** `accept` can check and record a port in one step, so concurrent starts get different ones. */
  async #pick(
    protocol: PortProtocol,
    preferred: number | undefined,
    accept: (port: number) => boolean,
  ): Promise<number> {
    const { hostPorts } = this.#components;
    for (let attempt = 0; attempt < PICK_ATTEMPTS; attempt++) {
      const port = await hostPorts.pick(protocol, attempt === 0 ? preferred : undefined);
      if (accept(port)) return port;
    }
    throw new CodedError('port_in_use', `the node has no free ${protocol} port; set a hostPort`);
  }

  /** Also avoids the fixed ports of instances that have yet to start, as after a reboot. */
  #isUnused(protocol: PortProtocol, port: number): boolean {
    const { core, networks } = this.#users;
    return (
      !networks.hasListenerOn(port) &&
      !core.assignments.some((one) => findFixedPort(one, protocol, port)) &&
      this.#findReserved(protocol, port).length === 0 &&
      this.#findHolders(protocol, port).length === 0
    );
  }

  /** Says who has the port and what to do. Null if the instance may have it. */
  async #describeOwner(asking: Assignment, spec: PortSpec, port: number): Promise<string | null> {
    const { protocol } = spec;
    const remedy = 'choose another hostPort';
    for (const holder of this.#findHolders(protocol, port)) {
      if (holder.id === asking.id) continue;
      if (!isEqual(scopeOfInstance(holder.id), scopeOfInstance(asking.id)))
        return `belongs to another service; ${remedy}`;
      // The agent admits the same fixed port twice only for a handover within an update.
      if (!findFixedPort(holder, protocol, port)) return `belongs to ${holder.id}; ${remedy}`;
    }
    if (this.#users.networks.hasListenerOn(port))
      return `is used by Tendril for connections between services; ${remedy}`;
    const reserved = this.#findReserved(protocol, port).find(
      (one) => !canCoexist(asking, spec, one),
    );
    if (reserved) return `is reserved for ${reserved.purpose}; ${remedy}`;
    if (!(await this.#isBoundByOther(asking, spec, port))) return null;
    return `is used by another program on the node; stop that program, or ${remedy}`;
  }

  async #isBoundByOther(asking: Assignment, spec: PortSpec, port: number): Promise<boolean> {
    const { hostPorts } = this.#components;
    // Tendril dials only loopback, but the firewall closes a port on all addresses.
    const isBound = () =>
      hostPorts.isBound(spec.protocol, port, isRestricted(spec) ? 'all' : 'loopback');
    if (!(await isBound())) return false;
    const runtime = this.#users.runtime(asking.spec.runtime);
    const own = (await runtime.list()).find(({ id }) => id === asking.id);
    if (!own) return true;
    // A start adopts a container that has kept running while its engine was unavailable.
    if (own.running) return !own.endpoints.some((endpoint) => endpoint.port === port);
    // The runtime would clean up after the previous run only during the start.
    await runtime.stop(asking.id, 0);
    return await isBound();
  }

  /**
   * An instance keeps its ports while it is not running, because they stay in its report and in the
   * firewall. These two also cover the instances that were started before a restart of Tendril.
   */
  #findHolders(protocol: PortProtocol, port: number): Assignment[] {
    const { core, networks } = this.#users;
    return core.assignments.filter(({ id, spec }) => {
      const endpoints = core.reports.get(id)?.endpoints ?? [];
      const hasPort = (name: string) =>
        this.#claims.get(id)?.[name] === port ||
        endpoints.some((endpoint) => endpoint.name === name && endpoint.port === port);
      return (
        networks.hasClosed(id, protocol, port) ||
        spec.ports.some((one) => one.protocol === protocol && hasPort(one.name))
      );
    });
  }

  #findReserved(protocol: PortProtocol, port: number): ReservedPort[] {
    const reserved = this.#components.reservedPorts?.() ?? [];
    return reserved.filter((one) => one.protocol === protocol && one.port === port);
  }
}

function findFixedPort({ spec }: Assignment, protocol: PortProtocol, port: number) {
  return spec.ports.find((one) => one.protocol === protocol && one.hostPort === port);
}

/** Whether the instance can listen on another address of the node than Tendril does. */
function canCoexist({ spec }: Assignment, port: PortSpec, { address }: ReservedPort): boolean {
  if (address === undefined || isRestricted(port)) return false;
  // A program on the node's network chooses its address itself.
  return !hasOwnNetwork(spec) || ![undefined, '0.0.0.0', '::', address].includes(port.hostAddress);
}
