/**
 * Keeps the latest `capacity` items. `Array.shift` would move all other items each time, which with
 * thousands of items took a tenth of a follower's CPU time.
 */
export class RingBuffer<T> {
  readonly #capacity: number;
  readonly #items: T[] = [];
  /** The index of the oldest item. */
  #start = 0;

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  get length(): number {
    return this.#items.length;
  }

  /** The item at `index`, where 0 is the oldest. */
  at(index: number): T | undefined {
    if (index < 0 || index >= this.length) return undefined;
    return this.#items[(this.#start + index) % this.length];
  }

  /** Appends an item. If the buffer is full, evicts and returns the oldest one. */
  push(item: T): T | undefined {
    if (this.length < this.#capacity) {
      this.#items.push(item);
      return undefined;
    }
    const oldest = this.#items[this.#start];
    this.#items[this.#start] = item;
    this.#start = (this.#start + 1) % this.#capacity;
    return oldest;
  }

  /** All items, oldest first. */
  all(): T[] {
    return [...this.#items.slice(this.#start), ...this.#items.slice(0, this.#start)];
  }
}
