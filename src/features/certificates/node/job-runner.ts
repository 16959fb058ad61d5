/** Runs the jobs that are due while this replica leads, and keeps the CA's advice current. */
import { sleep } from '../../../async/sleep.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { Clock } from '../../../ports/clock.ts';
import { type AcmeJob, JobQueue, listJobs } from '../core/job-queue.ts';
import type { RenewalAdvice } from '../core/renewal-advice.ts';
import { issuerOf } from '../core/state.ts';

/** Often enough to keep a leadership on demand for the length of an order. */
const BUSY_CHECK_MS = 250;
/** Timers follow the monotonic clock, so they miss a step of the wall clock. */
const IDLE_CHECK_MS = 10_000;
/** If the log has refused a job's entries, as on a full disk, the state has no back-off for it. */
const UNRECORDED_PAUSE_MS = 10_000;

export interface JobOutcome {
  readonly hasOrdered: boolean;
  readonly isRecorded: boolean;
}

interface JobRunnerComponents {
  readonly advice: RenewalAdvice;
  readonly clock: Clock;
  readonly state: OrchestratorState;
  /** Whether this replica leads. With leadership on demand, each call also asks to lead. */
  readonly claimLead: () => boolean;
  /** Never rejects. */
  readonly run: (job: AcmeJob, signal: AbortSignal) => Promise<JobOutcome>;
  /** Updates `advice`. Never rejects. */
  readonly checkAdvice: (signal: AbortSignal) => Promise<void>;
}

interface RunningJob {
  readonly abort: AbortController;
  readonly ended: Promise<void>;
  /** The settings with which the job has started. */
  readonly issuer: object;
}

export class JobRunner {
  readonly #components: JobRunnerComponents;
  readonly #queue = new JobQueue();
  readonly #running = new Map<string, RunningJob>();
  #timer: { readonly isSoon: boolean; readonly cancel: () => void } | null = null;
  readonly #stopping = new AbortController();
  #adviceCheck: Promise<void> | null = null;

  constructor(components: JobRunnerComponents) {
    this.#components = components;
  }

  /** Call this when the state has changed. Many calls in a row cause one check. */
  wake(): void {
    if (!this.#timer?.isSoon) this.#checkAfter(BUSY_CHECK_MS);
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    this.#timer?.cancel();
    for (const { abort } of this.#running.values()) abort.abort();
    await Promise.all([...this.#running.values()].map(({ ended }) => ended));
    await this.#adviceCheck;
  }

  #checkAfter(delayMs: number): void {
    if (this.#stopping.signal.aborted) return;
    this.#timer?.cancel();
    const cancel = this.#components.clock.startTimer(delayMs, () => this.#check());
    this.#timer = { isSoon: delayMs <= BUSY_CHECK_MS, cancel };
  }

  #check(): void {
    const { advice, claimLead, clock, state } = this.#components;
    const nowMs = clock.nowMs();
    this.#refreshAdvice();
    const jobs = listJobs(state, nowMs, advice);
    const due = this.#queue.findDue(jobs, nowMs, clock.elapsedMs());
    const isBusy = due.length + this.#running.size > 0;
    const leads = isBusy && claimLead();
    for (const [id, { abort, issuer }] of this.#running)
      if (!leads || issuer !== issuerOf(state) || !jobs.some((job) => job.id === id)) abort.abort();
    for (const job of leads ? this.#queue.start(due) : []) this.#start(job);
    this.#timer = null;
    const waitsMs = jobs.map(({ dueAtMs }) => dueAtMs - nowMs).filter((waitMs) => waitMs > 0);
    if (isBusy) this.#checkAfter(BUSY_CHECK_MS);
    else if (jobs.length > 0) this.#checkAfter(Math.min(IDLE_CHECK_MS, ...waitsMs));
  }

  #refreshAdvice(): void {
    const { advice, checkAdvice, clock, state } = this.#components;
    const isCurrent = () =>
      advice.findUnchecked(state, { nowMs: clock.nowMs(), elapsedMs: clock.elapsedMs() }).length ===
      0;
    if (this.#adviceCheck || isCurrent()) return;
    this.#adviceCheck = checkAdvice(this.#stopping.signal).then(() => {
      this.#adviceCheck = null;
      if (isCurrent()) this.wake(); // a replica that cannot open secrets must not spin
    });
  }

  #start(job: AcmeJob): void {
    const { clock, run, state } = this.#components;
    const abort = new AbortController();
    const ended = run(job, abort.signal).then(async ({ hasOrdered, isRecorded }) => {
      if (!isRecorded) await sleep(clock, UNRECORDED_PAUSE_MS, abort.signal);
      this.#queue.finish(job, hasOrdered, clock.elapsedMs());
      this.#running.delete(job.id);
    });
    this.#running.set(job.id, { abort, ended, issuer: issuerOf(state) });
  }
}
