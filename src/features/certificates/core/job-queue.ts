/**
 * Chooses the orders and revocations that the leader starts next.
 *
 *  - certificates/teams-take-turns: A namespace has at most half of the running jobs, and a limited
 *    rate of orders.
 */
import { namespaceOf } from '../../../core/base/namespaces.ts';
import { TokenBucket } from '../../../core/base/token-bucket.ts';
import { areAllHeld } from '../../../core/orchestrator/children/children.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { certificateLimits } from './limits.ts';
import { isExposed, orderTimeOf, retryTimeOf } from './renewal.ts';
import type { RenewalAdvice } from './renewal-advice.ts';
import { CertificateTable, isManaged } from './state.ts';

export interface AcmeJob {
  readonly id: string;
  readonly host: string;
  readonly namespace: string;
  /** Set for a revocation. */
  readonly serial?: string;
  /** Set for an order that the CA has advised. */
  readonly advisedAtMs?: number | undefined;
  readonly dueAtMs: number;
}

/** All jobs, due or not. An unaccepted restore may be only a test, and has none. */
export function listJobs(
  state: OrchestratorState,
  nowMs: number,
  advice: Pick<RenewalAdvice, 'timeFor'>,
): AcmeJob[] {
  if (areAllHeld(state)) return [];
  const { records, retired } = state.part(CertificateTable);
  const orders = [...records.values()].filter(isManaged).map((record) => {
    const { attempts, host, issued, namespace } = record;
    const advisedAtMs = issued && advice.timeFor(issued);
    // The advice does not shorten the back-off after a failure.
    const earlyMs = Math.max(
      advisedAtMs ?? Infinity,
      attempts > 0 ? retryTimeOf(record, nowMs) : 0,
    );
    const dueAtMs = Math.min(orderTimeOf(state, record, nowMs), earlyMs);
    return { id: host, host, namespace, advisedAtMs, dueAtMs };
  });
  const revocations = retired
    .filter((one) => one.notAfterMs > nowMs && isExposed(state, one))
    .map((one) => ({
      id: `${one.host}/${one.serial}`,
      host: one.host,
      namespace: namespaceOf(one.service),
      serial: one.serial,
      dueAtMs: retryTimeOf(one, nowMs),
    }));
  return [...revocations, ...orders];
}

export class JobQueue {
  readonly #running = new Map<string, AcmeJob>();
  readonly #budgets = new Map<string, TokenBucket>();
  /** The number of the last job that each namespace has started. */
  readonly #turns = new Map<string, number>();
  #started = 0;

  /** The jobs that could start now. `elapsedMs` is the monotonic time. */
  findDue(jobs: readonly AcmeJob[], nowMs: number, elapsedMs: number): AcmeJob[] {
    const namespaces = new Set(jobs.map(({ namespace }) => namespace));
    for (const name of this.#turns.keys()) if (!namespaces.has(name)) this.#turns.delete(name);
    return jobs.filter(
      ({ dueAtMs, id, namespace, serial }) =>
        dueAtMs <= nowMs &&
        !this.#running.has(id) &&
        (serial !== undefined || !this.#budgets.get(namespace)?.waitMs(elapsedMs)),
    );
  }

  /** Marks as many of the due jobs as running as the limits allow, and returns them. */
  start(due: readonly AcmeJob[]): AcmeJob[] {
    const max = certificateLimits.certificateOrders;
    const turnOf = ({ namespace }: AcmeJob) => this.#turns.get(namespace) ?? 0;
    const started: AcmeJob[] = [];
    for (const job of [...due].sort((a, b) => turnOf(a) - turnOf(b) || a.dueAtMs - b.dueAtMs)) {
      const own = [...this.#running.values()].filter((one) => one.namespace === job.namespace);
      if (this.#running.size >= max || own.length >= max / 2) continue;
      this.#started += 1;
      this.#turns.set(job.namespace, this.#started);
      this.#running.set(job.id, job);
      started.push(job);
    }
    return started;
  }

  /** An order that has not reached the CA is free, so that an outage delays nothing afterwards. */
  finish({ id, namespace }: AcmeJob, hasOrdered: boolean, elapsedMs: number): void {
    this.#running.delete(id);
    if (!hasOrdered) return;
    const { certificateOrderBurst: burst, certificateOrderGapMs: oneEachMs } = certificateLimits;
    const budget =
      this.#budgets.get(namespace) ?? new TokenBucket({ burst, oneEachMs, nowMs: elapsedMs });
    this.#budgets.set(namespace, budget);
    budget.take(elapsedMs);
  }
}
