/**
 * Caches queries about a whole application while the orchestrator only reads (ADR 0012). Every
 * member asks about all others, often from within another such query, so without the cache a step
 * would take cubic time in the size of the application.
 */
export class QueryCache {
  #results: Map<object, Map<string, unknown>> | undefined;

  get isActive(): boolean {
    return this.#results !== undefined;
  }

  /** Calls `read`, which must change neither the state nor what the children have reported. */
  during<Result>(read: () => Result): Result {
    if (this.#results) return read();
    this.#results = new Map();
    try {
      return read();
    } finally {
      this.#results = undefined;
    }
  }

  /**
   * Returns the result of `compute`, which must depend only on `query` and `key`. Outside `during`,
   * nothing is cached.
   */
  get<Result>(query: object, key: string, compute: () => Result): Result {
    if (!this.#results) return compute();
    const results = this.#results.get(query) ?? new Map<string, unknown>();
    this.#results.set(query, results);
    if (!results.has(key)) results.set(key, compute());
    return results.get(key) as Result;
  }
}
