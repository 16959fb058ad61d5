/**
 * Feeds a state machine one input at a time. An input that a step's own effects produce waits until
 * all effects of that step have been carried out.
 */
export class InputQueue<Input> {
  readonly #step: (input: Input) => void;
  readonly #waiting: Input[] = [];
  #isStepping = false;

  /** `step` gives the input to the state machine and carries out the effects. */
  constructor(step: (input: Input) => void) {
    this.#step = step;
  }

  /**
   * Returns true after processing all queued inputs, or false immediately if called during a step.
   */
  take(input: Input): boolean {
    this.#waiting.push(input);
    if (this.#isStepping) return false;
    this.#isStepping = true;
    try {
      for (let next = this.#waiting.shift(); next !== undefined; next = this.#waiting.shift())
        this.#step(next);
    } finally {
      this.#isStepping = false;
    }
    return true;
  }
}
