/** Simulated programs that take update locks, and a check that no instance stops under one. */
import { chance, integerBetween, type Random } from '../core/base/prng.ts';
import type { Assignment } from '../core/model/messages/messages.ts';
import type { AgentDriver } from '../drivers/agent/agent-driver.ts';
import type { Clock } from '../ports/clock.ts';
import type { Host } from './runtime.ts';

export interface LockingNode {
  readonly host: Host;
  readonly driver: AgentDriver | null;
}

/** A lease as its program knows it. */
interface BelievedLease {
  /** Each start of an instance is another object. */
  readonly program: { readonly assignment: Assignment; readonly isRunning: boolean };
  readonly untilMs: number;
}

/** Covers the drift between a node's clock and the world's. */
const DRIFT_MS = 50;

/** The programs on the nodes of one site. */
export class LockingPrograms {
  /** Each stop of an instance that a lease covered. */
  readonly violations: string[] = [];
  granted = 0;
  refused = 0;
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #nodes: readonly LockingNode[];
  readonly #leases = new Map<string, BelievedLease>();

  constructor(clock: Pick<Clock, 'nowMs'>, nodes: readonly LockingNode[]) {
    this.#clock = clock;
    this.#nodes = nodes;
    for (const { host } of nodes) {
      const stop = host.stop.bind(host);
      host.stop = (runtime, id, graceMs) => {
        const stopped = host.instances.get(id);
        if (stopped?.isRunning) this.#checkStop(stopped.assignment);
        return stop(runtime, id, graceMs);
      };
    }
  }

  /** The running instances that have a lock. */
  get ids(): string[] {
    return this.#nodes.flatMap(({ host }) =>
      host.running().filter((id) => host.instances.get(id)?.assignment.spec.update.maxLock),
    );
  }

  /** Returns whether the program has a lease now. A `ttlMs` of 0 releases it. */
  request(id: string, ttlMs: number): boolean {
    const { driver, host } = this.#nodes.find((one) => one.host.running().includes(id)) ?? {};
    const program = host?.instances.get(id);
    if (!host || !program || !driver?.core.runtimeOf(id)) return false;
    if (ttlMs === 0) this.#leases.delete(id);
    driver.requestLock({ id, ttlMs, reason: 'payment' });
    const grant = driver.core.locks.grantOf(id);
    this.#leases.set(id, { program, untilMs: this.#clock.nowMs() + (grant?.ttlMs ?? 0) });
    if (grant) this.granted += 1;
    else if (ttlMs > 0) this.refused += 1;
    return grant !== null;
  }

  /** Each program finishes its payment by chance, and begins the next one as soon as it may. */
  pay(random: Random): void {
    for (const id of this.ids) {
      if (chance(random, 0.03)) this.request(id, 0);
      if (!this.#isValid(this.#leases.get(id)))
        this.request(id, integerBetween(random, 1_000, 20_000));
    }
  }

  #isValid(lease: BelievedLease | undefined): boolean {
    return !!lease?.program.isRunning && lease.untilMs - DRIFT_MS > this.#clock.nowMs();
  }

  #checkStop({ id, service, spec: { application } }: Assignment): void {
    for (const lease of this.#leases.values()) {
      const holder = lease.program.assignment;
      const isSibling =
        holder.service !== service &&
        application &&
        application.name === holder.spec.application?.name;
      if ((holder.id === id || isSibling) && this.#isValid(lease))
        this.violations.push(`${id} was stopped under the lock of ${holder.id}`);
    }
  }
}
