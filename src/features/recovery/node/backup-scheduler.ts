/** Starts the scheduled backups of this orchestrator, and records their outcome in the log. */

import { nextStart } from '../../../adapters/cron/next-start.ts';
import { reportedReason } from '../../../core/model/messages/messages.ts';
import { areAllHeld } from '../../../core/orchestrator/children/children.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { Clock } from '../../../ports/clock.ts';
import { authorityOf } from '../../../services/authority/core/state.ts';
import { recoveryOf } from '../core/state.ts';

/** The timer runs on the monotonic clock, so it has to look for steps of the wall clock. */
const CHECK_MS = 30_000;
/** Each attempt uploads a whole backup, possibly over a metered link. */
const RETRY_MS = 3_600_000;
const TIMEOUT_MS = 6 * 3_600_000;
const LEADERSHIP_CHECK_MS = 500;

interface BackupSchedulerComponents {
  readonly clock: Clock;
  readonly state: OrchestratorState;
  /** Whether this replica leads. With leadership on demand, each call also asks to lead. */
  readonly claimLead: () => boolean;
  readonly store: (keep: number, signal: AbortSignal) => Promise<void>;
  readonly record: (problem: string | null) => Promise<{ readonly ok: boolean }>;
}

export class BackupScheduler {
  readonly #components: BackupSchedulerComponents;
  #cancelTimer: (() => void) | null = null;
  #running: { readonly abort: AbortController; readonly ended: Promise<void> } | null = null;
  /** Keeps a backup whose outcome could not be recorded from being repeated at once. */
  #pausedUntilMs = 0;
  #checkedSettings: unknown;
  #checkedRevision: number | undefined;
  /** Cached, because evaluating a schedule in a time zone is slow. */
  #next: { readonly lastRun: object; readonly atMs: number } | null = null;
  #isStopped = false;

  constructor(components: BackupSchedulerComponents) {
    this.#components = components;
  }

  stateChanged(): void {
    const { settings } = recoveryOf(this.#components.state);
    const { revision } = authorityOf(this.#components.state);
    if (settings !== this.#checkedSettings || revision !== this.#checkedRevision)
      this.#checkAfter(0);
    [this.#checkedSettings, this.#checkedRevision] = [settings, revision];
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#cancelTimer?.();
    this.#running?.abort.abort();
    await this.#running?.ended;
  }

  #checkAfter(delayMs: number): void {
    this.#cancelTimer?.();
    if (!this.#isStopped)
      this.#cancelTimer = this.#components.clock.startTimer(delayMs, () => this.#check());
  }

  #check(): void {
    const { claimLead, state } = this.#components;
    const schedule = recoveryOf(state).settings?.schedule;
    if (!schedule) return;
    const isDue = this.#isDue();
    this.#checkAfter(isDue ? LEADERSHIP_CHECK_MS : CHECK_MS);
    if (!isDue || !claimLead() || this.#running) return;
    const abort = new AbortController();
    this.#running = { abort, ended: this.#run(schedule.keep, abort) };
  }

  #isDue(): boolean {
    const { clock, state } = this.#components;
    const { keyRevision, lastRun, settings } = recoveryOf(state);
    // An unaccepted restore may be only a test, and must not become the latest backup.
    if (!settings?.schedule || areAllHeld(state) || clock.elapsedMs() < this.#pausedUntilMs)
      return false;
    if (!lastRun || keyRevision !== authorityOf(state).revision) return true;
    const ageMs = clock.nowMs() - lastRun.atMs;
    // The last run lies far in the future if the clock was wrong at the time.
    if (ageMs < -RETRY_MS || (lastRun.problem !== null && ageMs >= RETRY_MS)) return true;
    if (this.#next?.lastRun !== lastRun)
      this.#next = { lastRun, atMs: nextStart(settings.schedule, lastRun.atMs) ?? Infinity };
    return clock.nowMs() >= this.#next.atMs;
  }

  async #run(keep: number, abort: AbortController): Promise<void> {
    const { clock, record, state, store } = this.#components;
    const { settings } = recoveryOf(state);
    const { revision } = authorityOf(state);
    const cancelTimeout = clock.startTimer(TIMEOUT_MS, () => abort.abort());
    const problem = await store(keep, abort.signal).then(
      () => null,
      (error: unknown) => reportedReason(error instanceof Error ? error.message : String(error)),
    );
    cancelTimeout();
    // New settings may have another key, so they still need their first backup.
    const counts =
      !this.#isStopped &&
      settings === recoveryOf(state).settings &&
      revision === authorityOf(state).revision;
    if (counts && !(await record(problem)).ok) this.#pausedUntilMs = clock.elapsedMs() + RETRY_MS;
    this.#running = null;
  }
}
