/** Runs actions one after another. A failed action does not stop the next one. */
export class SerialQueue {
  #last: Promise<unknown> = Promise.resolve();

  run<T>(action: () => Promise<T>): Promise<T> {
    const outcome = this.#last.then(action);
    this.#last = outcome.catch(() => {});
    return outcome;
  }

  /** Resolves when the actions that were added before this call have finished. */
  async settled(): Promise<void> {
    await this.#last;
  }
}
