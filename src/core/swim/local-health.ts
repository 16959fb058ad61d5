/**
 * The health of this member itself, judged by the responses that it should have received
 * (Lifeguard, "local health multiplier"). A member that misses many responses waits longer before
 * it suspects others.
 */

/** The upper bound of the local health score, as in the Lifeguard paper. */
const WORST = 8;

export class LocalHealth {
  readonly #worst: number;
  #score = 0;

  constructor(hasLifeguard: boolean) {
    this.#worst = hasLifeguard ? WORST : 0;
  }

  /** The factor by which this member's timeouts are multiplied. */
  get factor(): number {
    return 1 + this.#score;
  }

  improve(): void {
    this.#score = Math.max(0, this.#score - 1);
  }

  worsen(by: number): void {
    this.#score = Math.min(this.#worst, this.#score + by);
  }
}
