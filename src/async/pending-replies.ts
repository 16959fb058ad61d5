/** Pending replies, keyed by request number. */
export class PendingReplies<T> {
  readonly #waiting = new Map<number, (answer: T) => void>();

  wait(number: number): Promise<T> {
    return new Promise((resolve) => {
      this.#waiting.set(number, resolve);
    });
  }

  resolve(number: number, answer: T): void {
    this.#waiting.get(number)?.(answer);
    this.#waiting.delete(number);
  }

  resolveAll(answer: T): void {
    for (const number of [...this.#waiting.keys()]) this.resolve(number, answer);
  }
}
