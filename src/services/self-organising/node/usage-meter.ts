/**
 * Measures the users of self-organising services and the machine's resource usage. The latency
 * probe is opened for the first such instance and closed after the last, so other nodes pay for
 * neither its code nor its memory.
 */
import { SerialQueue } from '../../../async/serial-queue.ts';
import type { AgentInput } from '../../../core/agent/contract.ts';
import { ok, type Result, refused } from '../../../core/base/result.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { Assignment } from '../../../core/model/messages/messages.ts';
import type { UserConnections } from '../../../core/model/spec/self-organising.ts';
import type { NodeRuntimes } from '../../../drivers/agent/node-runtimes.ts';
import { logDefect } from '../../../drivers/log-defect.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { LatencyProbe } from '../../../ports/latency-probe.ts';
import type { Logger } from '../../../ports/logger.ts';
import type { Meter } from '../../../ports/meter.ts';
import type { ListeningProcess } from '../../../ports/runtime.ts';
import type { UserSockets } from '../../../ports/user-sockets.ts';
import { withRemoteUsers } from '../../connections/core/remote-users.ts';
import type { ServiceProxySupport } from '../../connections/node/service-proxy.ts';
import { ConnectionCloser } from './connection-closer.ts';
import { DatagramUsers } from './datagram-users.ts';
import type { MovedUsers } from './moved-users.ts';
import { ProxiedProbe } from './proxied-probe.ts';

/** If an instance cannot be watched, it is tried again after this time. */
const RETRY_EACH_MS = 30_000;
const NOT_HERE = 'its process is not on this machine';

export interface UsageMeterComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly runtimes: Pick<NodeRuntimes, 'get'>;
  readonly meter: Pick<Meter, 'resourceUse'>;
  readonly services: Pick<ServiceProxySupport, 'readRemoteUsers'>;
  /** Rejects if users cannot be measured on this machine. */
  readonly openLatencyProbe: () => Promise<LatencyProbe>;
  readonly loadUserSockets: () => Promise<UserSockets>;
  readonly movedUsers: MovedUsers;
}

interface Watch {
  readonly pid: number;
  readonly sinceMs: number;
  /** Why the instance cannot be watched, or null if the probe is watching it. */
  readonly problem: string | null;
}

export class UsageMeter {
  readonly #components: UsageMeterComponents;
  readonly #queue = new SerialQueue();
  readonly #watches = new Map<string, Watch>();
  readonly #datagrams: DatagramUsers;
  readonly #closer: ConnectionCloser;
  #probe: Promise<ProxiedProbe> | null = null;

  constructor(components: UsageMeterComponents) {
    this.#components = components;
    this.#datagrams = new DatagramUsers(components);
    this.#closer = new ConnectionCloser(components);
  }

  /**
   * Takes one measurement. `assignments` must list every instance to measure, because all others
   * stop being watched. Never rejects.
   */
  measure(assignments: readonly Assignment[]): Promise<AgentInput> {
    return this.#queue.run(async () => {
      const ids = new Set(assignments.map(({ id }) => id));
      for (const id of [...this.#watches.keys()]) if (!ids.has(id)) await this.#unwatch(id);
      this.#datagrams.keepOnly(ids);
      if (ids.size === 0) await this.#closeProbe();
      this.#closer.keepOnly(new Set(assignments.filter(closesConnections).map(({ id }) => id)));
      const measured = await Promise.all(
        assignments.map(async (one) => [one, await this.#usersOf(one)] as const),
      );
      const remote = await this.#components.services.readRemoteUsers();
      const users = new Map<string, Result<UserConnections, string>>();
      for (const [one, found] of measured) {
        const all = found.ok && withRemoteUsers(found.value, remote.get(one.id));
        users.set(one.id, all ? ok(await this.#closeMoved(one, all)) : found);
      }
      const resources = await this.#components.meter.resourceUse();
      return { type: 'usageMeasured', resources, users };
    });
  }

  close(): Promise<void> {
    return this.#queue.run(() => {
      this.#datagrams.keepOnly(new Set());
      this.#closer.keepOnly(new Set());
      return this.#closeProbe();
    });
  }

  async #usersOf(assignment: Assignment): Promise<Result<UserConnections, string>> {
    const { id } = assignment;
    try {
      const found = await this.#listenerOf(assignment, 'tcp');
      if (!found) return refused(NOT_HERE);
      const users = await this.#read(id, found);
      return users.ok ? ok({ ...users.value, ...(await this.#sendersOf(assignment)) }) : users;
    } catch (error) {
      return refused(this.#problemOf(error, id));
    }
  }

  async #sendersOf(assignment: Assignment): Promise<Partial<UserConnections>> {
    if (!assignment.spec.ports.some(({ protocol }) => protocol === 'udp')) return {};
    const found = await this.#listenerOf(assignment, 'udp');
    if (!found) return { datagramProblem: NOT_HERE };
    try {
      return { senders: await this.#datagrams.read(assignment.id, found) };
    } catch (error) {
      return { datagramProblem: error instanceof Error ? error.message : String(error) };
    }
  }

  async #closeMoved(assignment: Assignment, users: UserConnections): Promise<UserConnections> {
    if (!closesConnections(assignment)) return users;
    // The next measurement reports it if the process cannot be found any more.
    const found = await this.#listenerOf(assignment, 'tcp').catch(() => null);
    if (!found) return users;
    const closeProblem = await this.#closer.update(assignment.id, found, users);
    return { ...users, closeProblem };
  }

  #listenerOf({ id, spec }: Assignment, protocol: 'tcp' | 'udp'): Promise<ListeningProcess | null> {
    const ports = spec.ports.filter((port) => port.protocol === protocol);
    return this.#components.runtimes.get(spec.runtime).listeningProcess(id, ports);
  }

  async #read(id: string, found: ListeningProcess): Promise<Result<UserConnections, string>> {
    const { clock, logger } = this.#components;
    const { pid } = found;
    const sinceMs = clock.elapsedMs();
    const known = this.#watches.get(id);
    // Only reuse the watch if the pid is unchanged, because a restarted instance has a new process.
    const watch = known?.pid === pid ? known : null;
    if (watch && watch.problem !== null && sinceMs - watch.sinceMs < RETRY_EACH_MS)
      return refused(watch.problem);
    const isWatched = watch?.problem === null;
    try {
      this.#probe ??= this.#openProbe();
      const probe = await this.#probe;
      if (!isWatched) {
        await this.#unwatch(id);
        await probe.watch(id, found);
        this.#watches.set(id, { pid, sinceMs, problem: null });
      }
      return ok(await probe.read(id));
    } catch (error) {
      const problem = this.#problemOf(error, id);
      if (problem !== known?.problem)
        logger.warn({ instance: id, problem }, "cannot measure the instance's users");
      this.#watches.set(id, { pid, sinceMs, problem });
      return refused(problem);
    }
  }

  async #openProbe(): Promise<ProxiedProbe> {
    try {
      return new ProxiedProbe(await this.#components.openLatencyProbe());
    } catch (error) {
      this.#probe = null;
      throw error;
    }
  }

  async #unwatch(id: string): Promise<void> {
    if (!this.#watches.delete(id)) return;
    try {
      await (await this.#probe)?.unwatch(id);
    } catch (error) {
      this.#logUnexpected(error, id);
    }
  }

  async #closeProbe(): Promise<void> {
    const probe = this.#probe;
    this.#probe = null;
    this.#watches.clear();
    try {
      await (await probe)?.close();
    } catch (error) {
      this.#logUnexpected(error, 'all instances');
    }
  }

  #problemOf(error: unknown, id: string): string {
    this.#logUnexpected(error, id);
    return error instanceof Error ? error.message : String(error);
  }

  #logUnexpected(error: unknown, what: string): void {
    if (!(error instanceof CodedError))
      logDefect(this.#components.logger, error, `measuring the users of ${what}`);
  }
}

function closesConnections({ spec }: Assignment): boolean {
  return spec.selfOrganising?.handover === 'close';
}
