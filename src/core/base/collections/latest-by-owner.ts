/**
 * Keeps the latest items of several owners, up to `capacity` in total. When it is full, the owner
 * with the most items loses its oldest one, so an owner with many items displaces only its own.
 * If no owner has more than `share` items, the owner that has been silent for the longest time
 * loses one. Otherwise many former owners would leave each new owner a single item.
 */
export class LatestByOwner<T> {
  readonly #capacity: number;
  readonly #share: number;
  /** The items of each owner, oldest first. The owners are in the order of their last push. */
  readonly #items = new Map<string, T[]>();
  /**
   * The owners, indexed by how many items they have. The last set is never empty, unless it is the
   * only one.
   */
  readonly #owners: Set<string>[] = [new Set()];
  #length = 0;

  constructor(capacity: number, share = 0) {
    this.#capacity = capacity;
    this.#share = share;
  }

  push(owner: string, item: T): void {
    const own = this.#items.get(owner) ?? [];
    own.push(item);
    this.#items.delete(owner);
    this.#items.set(owner, own);
    this.#countChanged(owner, own.length - 1, own.length);
    if (this.#length === this.#capacity) this.#dropOne();
    else this.#length++;
  }

  /** Returns the owner's items, oldest first. */
  of(owner: string): readonly T[] {
    return this.#items.get(owner) ?? [];
  }

  /** All items, in no particular order. */
  all(): T[] {
    return [...this.#items.values()].flat();
  }

  #dropOne(): void {
    const most = this.#owners.length - 1;
    for (const owner of most > this.#share ? (this.#owners[most] ?? []) : this.#items.keys()) {
      const own = this.#items.get(owner) ?? [];
      own.shift();
      this.#countChanged(owner, own.length + 1, own.length);
      if (own.length === 0) this.#items.delete(owner);
      return;
    }
  }

  #countChanged(owner: string, before: number, now: number): void {
    this.#owners[before]?.delete(owner);
    if (now > 0) {
      const others = this.#owners[now];
      if (others) others.add(owner);
      else this.#owners.push(new Set([owner]));
    }
    while (this.#owners.length > 1 && this.#owners.at(-1)?.size === 0) this.#owners.pop();
  }
}
