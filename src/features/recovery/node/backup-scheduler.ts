/**
 * Starts the backups of this orchestrator, and records their outcome in the log.
 *
 *  - rotation/backup-comes-first: An ordinary rotation is proposed only after a backup that
 *    already contains it has left the machine. Members accept that backup before and after it.
 */

import { nextStart } from '../../../adapters/cron/next-start.ts';
import { jsonTexts } from '../../../core/base/json-texts.ts';
import { reportedReason } from '../../../core/model/messages/messages.ts';
import type { ClientRequest } from '../../../core/model/requests.ts';
import { areAllHeld } from '../../../core/orchestrator/children/children.ts';
import { apply } from '../../../core/orchestrator/state/apply.ts';
import { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { Clock } from '../../../ports/clock.ts';
import { authorityOf } from '../../../services/authority/core/state.ts';
import { findObstacle, keyStampOf, placesOf, planStampOf } from '../core/protection.ts';
import type { BackupRun } from '../core/requests.ts';
import { type BackupCopy, recoveryOf } from '../core/state.ts';

/** The timer runs on the monotonic clock, so it has to look for steps of the wall clock. */
const CHECK_MS = 30_000;
/** Each attempt uploads a whole backup, possibly over a metered link. */
const RETRY_MS = 3_600_000;
/** The first retries come sooner, because members reconnect after a rotation or a restore. */
const EARLY_RETRIES_MS = [20_000, 120_000, 600_000];
const TIMEOUT_MS = 6 * 3_600_000;
const LEADERSHIP_CHECK_MS = 500;

export interface BackupJob {
  readonly state: OrchestratorState;
  readonly keyStamps: readonly string[];
  /** Whether the copy is not due again yet, so that a retry for another place leaves it alone. */
  readonly isFresh: (copy: BackupCopy) => boolean;
  readonly signal: AbortSignal;
}

export interface BackupOutcome {
  /** The latest backup that each place has, which is an earlier one if sending has failed. */
  readonly copies: readonly BackupCopy[];
  readonly problems: readonly string[];
}

interface BackupSchedulerComponents {
  readonly clock: Clock;
  readonly state: OrchestratorState;
  /** Whether this replica leads. With leadership on demand, each call also asks to lead. */
  readonly claimLead: () => boolean;
  readonly send: (order: BackupJob) => Promise<BackupOutcome>;
  readonly record: (run: BackupRun) => Promise<{ readonly ok: boolean }>;
}

export class BackupScheduler {
  readonly #components: BackupSchedulerComponents;
  #cancelTimer: (() => void) | null = null;
  #running: { readonly abort: AbortController; readonly ended: Promise<unknown> } | null = null;
  #failures = 0;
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

  /** Resolves to why the rotation must be refused, or to null. */
  async backUpRotation(request: ClientRequest): Promise<string | null> {
    const { clock, record, state } = this.#components;
    while (this.#running) await this.#running.ended;
    const obstacle = areAllHeld(state) ? 'its restore is not accepted yet' : findObstacle(state);
    if (obstacle !== null) return obstacle;
    const rotated = OrchestratorState.fromJSON(
      JSON.parse([...jsonTexts(state)].join('')),
      state.hash,
    );
    const audit = { sender: { name: 'tendril authority rotate' } };
    apply(rotated, { atMs: clock.nowMs(), command: { type: 'request', request, audit } });
    const stamp = keyStampOf(rotated);
    // The request is outdated or invalid, and the log will say so.
    if (stamp === keyStampOf(state)) return null;
    return this.#runExclusively(async (signal) => {
      const run = await this.#send(rotated, signal);
      const places = placesOf(rotated).filter(({ kind }) => kind !== 'own disk');
      const hasLeft = run.copies?.some(
        ({ keyStamps, place }) =>
          keyStamps.includes(stamp) && places.some(({ id }) => id === place),
      );
      if (!hasLeft) return `its backup could not leave the machine: ${run.problem}`;
      await record(run);
      return null;
    });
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
    if (!recoveryOf(state).settings?.schedule) return;
    const isDue = this.#isDue();
    this.#checkAfter(isDue ? LEADERSHIP_CHECK_MS : CHECK_MS);
    if (!isDue || !claimLead() || this.#running) return;
    void this.#runExclusively((signal) => this.#runScheduled(signal));
  }

  #isDue(): boolean {
    const { clock, state } = this.#components;
    const { lastRun, planStamps, settings } = recoveryOf(state);
    // An unaccepted restore may be only a test, and must not become the latest backup.
    if (!settings?.schedule || areAllHeld(state) || clock.elapsedMs() < this.#pausedUntilMs)
      return false;
    if (!lastRun || !planStamps?.includes(planStampOf(state))) return true;
    const ageMs = clock.nowMs() - lastRun.atMs;
    const retryMs = EARLY_RETRIES_MS[this.#failures - 1] ?? RETRY_MS;
    // The last run lies far in the future if the clock was wrong at the time.
    if (ageMs < -RETRY_MS || (lastRun.problem !== null && ageMs >= retryMs)) return true;
    if (this.#next?.lastRun !== lastRun)
      this.#next = { lastRun, atMs: nextStart(settings.schedule, lastRun.atMs) ?? Infinity };
    return clock.nowMs() >= this.#next.atMs;
  }

  #runExclusively<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const abort = new AbortController();
    const cancelTimeout = this.#components.clock.startTimer(TIMEOUT_MS, () => abort.abort());
    const result = work(abort.signal).finally(() => {
      cancelTimeout();
      this.#running = null;
    });
    this.#running = { abort, ended: result.catch(() => null) };
    return result;
  }

  async #runScheduled(signal: AbortSignal): Promise<void> {
    const { clock, record, state } = this.#components;
    const { settings } = recoveryOf(state);
    const run = await this.#send(state, signal);
    // New settings may have another key, so they still need their first backup.
    if (this.#isStopped || settings !== recoveryOf(state).settings) return;
    if (!(await record(run)).ok) this.#pausedUntilMs = clock.elapsedMs() + RETRY_MS;
  }

  /** `saved` is the current state, or a copy of it that is one rotation ahead. */
  async #send(saved: OrchestratorState, signal: AbortSignal): Promise<BackupRun> {
    const { clock, send, state } = this.#components;
    const states = [...new Set([state, saved])];
    const [keyStamps, planStamps] = [states.map(keyStampOf), states.map(planStampOf)];
    const { copies: before = [], lastRun, settings } = recoveryOf(state);
    const isFresh = ({ atMs, keyStamps: stamps }: BackupCopy) => {
      if (!lastRun || !settings?.schedule || !stamps.includes(keyStampOf(saved))) return false;
      return atMs <= clock.nowMs() && clock.nowMs() < (nextStart(settings.schedule, atMs) ?? 0);
    };
    const { copies, problems } = await send({ state: saved, keyStamps, isFresh, signal }).catch(
      (error: unknown) => ({ copies: before, problems: [String(error)] }),
    );
    this.#failures = problems.length === 0 ? 0 : lastRun ? this.#failures + 1 : 1;
    const problem = problems.length === 0 ? null : reportedReason(problems.join('; '));
    return { type: 'recordBackupRun', problem, planStamps, copies };
  }
}
