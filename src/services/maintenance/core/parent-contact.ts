/**
 * How long a site that is out of touch waits for its parent, which may have halted a rollout.
 *
 * Invariant:
 *  - maintenance/bounded-wait-for-parent: Neither a missing link nor one that keeps breaking during
 *    the handshake holds a released version for more than a few minutes at a time.
 */

/** After a start or the loss of the link. An LTE router needs about two minutes to boot. */
const OFFLINE_GRACE_MS = 3 * 60_000;
/** After a sign that the link is back. */
export const RETURN_GRACE_MS = 60_000;

/** `current` means that the log has all of the desired state that the parent has sent. */
export type UplinkPhase = 'offline' | 'connecting' | 'current';

/** All times are steady times. */
export class ParentContact {
  #phase: UplinkPhase | null = null;
  #graceEndsMs = 0;

  get isCurrent(): boolean {
    return this.#phase === 'current';
  }

  follow(phase: UplinkPhase, nowMs: number): void {
    if (phase === this.#phase) return;
    if (this.#phase === null || this.isCurrent) this.#graceEndsMs = nowMs + OFFLINE_GRACE_MS;
    else if (phase === 'connecting') this.expectReturn(nowMs);
    this.#phase = phase;
  }

  expectReturn(nowMs: number): void {
    // maintenance/bounded-wait-for-parent
    if (nowMs >= this.#graceEndsMs + RETURN_GRACE_MS) this.#graceEndsMs = nowMs + RETURN_GRACE_MS;
  }

  isAwaited(nowMs: number): boolean {
    return !this.isCurrent && nowMs < this.#graceEndsMs;
  }
}
