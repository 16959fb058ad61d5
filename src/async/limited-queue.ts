/** Runs at most `limit` tasks at the same time. The others start in the order of their arrival. */
export class LimitedQueue {
  readonly #waiting = new Set<() => void>();
  readonly #limit: number;
  #free: number;

  constructor(limit: number) {
    this.#limit = this.#free = limit;
  }

  get isIdle(): boolean {
    return this.#free === this.#limit;
  }

  async run<T>(task: () => Promise<T>): Promise<T> {
    if (this.#free > 0) this.#free -= 1;
    else await new Promise<void>((start) => this.#waiting.add(start));
    try {
      return await task();
    } finally {
      const [next] = this.#waiting;
      if (next && this.#waiting.delete(next)) next();
      else this.#free += 1;
    }
  }
}
