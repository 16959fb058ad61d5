/**
 * The shutdown of an instance that its parent has withdrawn. The instance gets no new users, but is
 * stopped only a little later:
 *
 *  - Users who still have its address are served for `WITHDRAWN_MS`.
 *  - Then users who are connected to a self-organising service get some time to finish.
 *  - An instance that stops for lack of users may have gained one meanwhile. It waits until that
 *    user has left, however long that takes.
 */

/**
 * How long a withdrawn instance keeps serving. This matches how long a DNS response is usually
 * cached.
 */
const WITHDRAWN_MS = 5_000;

export class Withdrawal {
  readonly #sinceMs: number;
  #isWaitingForUsers: boolean;

  /**
   * Begins the withdrawal. `isIdle` is true if the instance is being stopped because it has no
   * users.
   */
  constructor(nowMs: number, isIdle: boolean) {
    this.#sinceMs = nowMs;
    this.#isWaitingForUsers = isIdle;
  }

  /** Whether the stop is postponed until all users have disconnected. */
  get isWaitingForUsers(): boolean {
    return this.#isWaitingForUsers;
  }

  /**
   * Returns when the instance should be stopped. `graceMs` is the extra time that connected users
   * get to finish, or 0 if there are none.
   */
  endsAtMs(graceMs: number): number {
    if (this.#isWaitingForUsers) return Number.POSITIVE_INFINITY;
    return this.#sinceMs + WITHDRAWN_MS + graceMs;
  }

  /**
   * Records a measurement of the instance's users. The wait ends once none are connected and no new
   * ones can arrive through cached addresses.
   */
  usersMeasured(nowMs: number, areConnected: boolean): void {
    const ageMs = nowMs - this.#sinceMs;
    const mayGetUsers = ageMs >= 0 && ageMs < WITHDRAWN_MS;
    if (!areConnected && !mayGetUsers) this.#isWaitingForUsers = false;
  }
}
