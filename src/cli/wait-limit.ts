/**
 * Decides when `--wait` gives up. Without `--timeout`, the command waits for as long as an update
 * may take, so that it reports the outcome instead of a timeout shortly before it.
 */
import { downloadedShare, showsProgress } from '../core/model/download-progress.ts';
import type { RolloutSiteView } from '../core/model/rollouts/view-schema.ts';
import type { InstanceView, ServiceView } from '../core/model/views/views.ts';

/** The time for a rollback, and for its report to arrive, once a deadline has passed. */
const AFTER_DEADLINE_MS = 60_000;

/** The longest soak time or wait for a window that the command accepts without `--timeout`. */
const DELAY_MAX_MS = 10 * 60_000;

export class WaitLimit {
  readonly #timeoutMs: number | undefined;
  readonly #startedMs: number;
  readonly #steps = new Set<string>();
  #progressedMs: number;
  #updateMs = 0;
  #failedMs = Number.POSITIVE_INFINITY;

  constructor(timeoutMs: number | undefined, nowMs: number) {
    this.#timeoutMs = timeoutMs;
    this.#startedMs = nowMs;
    this.#progressedMs = nowMs;
  }

  seeService({ spec: { update } }: ServiceView): void {
    this.#updateMs = Math.max(this.#updateMs, update.deadline);
  }

  /** Sites and dependent services take turns with the whole deadline, which a download pauses. */
  seeInstance({ generation, id, ready, reason }: InstanceView, nowMs: number): void {
    if (ready) this.#seeStep(`${id} ${generation}`, nowMs);
    if (showsProgress(reason)) this.#progressedMs = nowMs;
  }

  /** The deadline does not run under an update lock, which has a maximum of its own. */
  seeSite(rollout: string, { hold, name, reason, state }: RolloutSiteView, nowMs: number): void {
    this.#seeStep(`${rollout} ${name} ${state} ${downloadedShare(reason)}`, nowMs);
    if (hold === 'lock') this.#progressedMs = nowMs;
  }

  /** Returns whether the command waits for a planned delay, during which no deadline runs. */
  allowDelay(lastsMs: number, nowMs: number): boolean {
    const maxMs = this.#timeoutMs === undefined ? DELAY_MAX_MS : this.remainingMs(nowMs);
    if (lastsMs > 0 && lastsMs <= maxMs) this.#progressedMs = nowMs;
    return lastsMs <= maxMs;
  }

  /** From the first call on, only the time for a rollback remains. */
  seeFailure(nowMs: number): void {
    this.#failedMs = Math.min(this.#failedMs, nowMs);
  }

  #seeStep(key: string, nowMs: number): void {
    if (!this.#steps.has(key)) this.#progressedMs = nowMs;
    this.#steps.add(key);
  }

  /** The time from the start of the wait to its end. */
  get totalMs(): number {
    const beforeMs = Math.floor((this.#progressedMs - this.#startedMs) / 1000) * 1000;
    return this.#timeoutMs ?? beforeMs + this.#updateMs + AFTER_DEADLINE_MS;
  }

  remainingMs(nowMs: number, minimumTotalMs = 0): number {
    const endMs = this.#startedMs + Math.max(this.totalMs, minimumTotalMs);
    return Math.max(0, Math.min(endMs, this.#failedMs + AFTER_DEADLINE_MS) - nowMs);
  }
}
