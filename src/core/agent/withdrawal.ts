/**
 * The shutdown of an instance that its parent has withdrawn. The instance gets no new users, but is
 * stopped only a little later:
 *
 *  - Users who still have its address are served for `WITHDRAWN_MS`.
 *  - Then users who are connected to a self-organising service get some time to finish.
 *  - An instance that stops for lack of users may have gained one meanwhile. It waits until that
 *    user has left, however long that takes.
 */

/** As long as a DNS response is usually cached. */
const WITHDRAWN_MS = 5_000;

export class Withdrawal {
  readonly #sinceMs: number;
  #isWaitingForUsers: boolean;

  /** `isIdle`: whether the instance stops for lack of users. */
  constructor(nowMs: number, isIdle: boolean) {
    this.#sinceMs = nowMs;
    this.#isWaitingForUsers = isIdle;
  }

  /** Whether the instance stops only once no user is connected. */
  get isWaitingForUsers(): boolean {
    return this.#isWaitingForUsers;
  }

  /** `graceMs`: the grace period for currently connected users, or 0 if there are none. */
  endsAtMs(nowMs: number, graceMs: number): number {
    if (this.#isWaitingForUsers) return Number.POSITIVE_INFINITY;
    // If the withdrawal began in the future, the clock was set back, so do not wait.
    return nowMs < this.#sinceMs ? nowMs : this.#sinceMs + WITHDRAWN_MS + graceMs;
  }

  /** Called after each measurement of the users, because only that shows whether there are none. */
  usersMeasured(nowMs: number, areConnected: boolean): void {
    const ageMs = nowMs - this.#sinceMs;
    const mayGetUsers = ageMs >= 0 && ageMs < WITHDRAWN_MS;
    if (!areConnected && !mayGetUsers) this.#isWaitingForUsers = false;
  }
}
