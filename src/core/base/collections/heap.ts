/**
 * A binary heap, for repeatedly finding the best of many items without sorting them. Each item
 * knows its position, so it can be removed or replaced.
 */
import { assert } from '../assert.ts';

export interface HeapItem {
  /** The item's index in the heap, or -1 if it is not in one. Only the heap may set this. */
  at: number;
}

export class Heap<T extends HeapItem> {
  readonly #items: T[];
  readonly #before: (a: T, b: T) => boolean;

  /** Builds a heap from `items`, taking over the array and reordering it in place. */
  constructor(items: T[], before: (a: T, b: T) => boolean) {
    this.#items = items;
    this.#before = before;
    for (const [at, item] of items.entries()) item.at = at;
    for (let at = (items.length >> 1) - 1; at >= 0; at -= 1) this.#sink(items[at] as T, at);
  }

  get size(): number {
    return this.#items.length;
  }

  push(item: T): void {
    this.#items.push(item);
    this.#rise(item, this.#items.length - 1);
  }

  peek(): T | undefined {
    return this.#items[0];
  }

  pop(): T | undefined {
    const best = this.#items[0];
    if (best) this.remove(best);
    return best;
  }

  remove(item: T): void {
    const at = this.#placeOf(item);
    item.at = -1;
    const last = this.#items.pop();
    if (last !== undefined && last !== item) this.#settle(last, at);
  }

  replace(item: T, by: T): void {
    const at = this.#placeOf(item);
    item.at = -1;
    this.#settle(by, at);
  }

  /** Yields all items, best first, without removing them. The cost depends on how many are read. */
  *inOrder(): Iterable<T> {
    const items = this.#items;
    const next: T[] = items.slice(0, 1); // the best is last
    for (let item = next.pop(); item !== undefined; item = next.pop()) {
      this.#addInOrder(next, items[2 * item.at + 1]);
      this.#addInOrder(next, items[2 * item.at + 2]);
      yield item;
    }
  }

  #addInOrder(list: T[], item: T | undefined): void {
    if (item === undefined) return;
    let low = 0;
    for (let high = list.length; low < high;) {
      const middle = (low + high) >> 1;
      if (this.#before(list[middle] as T, item)) high = middle;
      else low = middle + 1;
    }
    list.splice(low, 0, item);
  }

  #placeOf(item: T): number {
    assert(this.#items[item.at] === item, 'the item is in this heap');
    return item.at;
  }

  /** Moves the item up or down from `at` to its place. */
  #settle(item: T, at: number): void {
    this.#rise(item, at);
    if (item.at === at) this.#sink(item, at);
  }

  #rise(item: T, from: number): void {
    const items = this.#items;
    let at = from;
    while (at > 0) {
      const above = items[(at - 1) >> 1] as T;
      if (!this.#before(item, above)) break;
      items[at] = above;
      above.at = at;
      at = (at - 1) >> 1;
    }
    items[at] = item;
    item.at = at;
  }

  #sink(item: T, from: number): void {
    const items = this.#items;
    let at = from;
    for (let child = 2 * at + 1; child < items.length; child = 2 * at + 1) {
      if (child + 1 < items.length && this.#before(items[child + 1] as T, items[child] as T))
        child += 1;
      const below = items[child] as T;
      if (!this.#before(below, item)) break;
      items[at] = below;
      below.at = at;
      at = child;
    }
    items[at] = item;
    item.at = at;
  }
}
