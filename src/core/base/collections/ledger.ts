/** Shares a resource among its owners, so that none can take it from the others (ADR 0021). */

export interface Budget {
  /** The most that one owner may use. */
  readonly share: number;
  /** The most that all owners may use together. */
  readonly total?: number;
  /** The fraction of both limits that only repairs may use. */
  readonly reserve?: number;
}

export interface BudgetExcess {
  /** For a message, such as `the namespace shop`. */
  readonly who: string;
  readonly use: number;
  readonly limit: number;
}

/** How much of one resource each owner uses. */
export class Ledger {
  readonly #uses = new Map<string, number>();
  #total = 0;

  get total(): number {
    return this.#total;
  }

  useOf(owner: string): number {
    return this.#uses.get(owner) ?? 0;
  }

  /** A negative amount gives something back. Returns what the owner uses now. */
  add(owner: string, amount: number): number {
    const use = this.useOf(owner) + amount;
    if (use === 0) this.#uses.delete(owner);
    else this.#uses.set(owner, use);
    this.#total += amount;
    return use;
  }

  /** The limit that the namespace would exceed with `amount` more, or null if that fits. */
  findExcess(
    namespace: string,
    amount: number,
    { reserve = 0, share, total = Infinity }: Budget,
  ): BudgetExcess | null {
    const check = (who: string, use: number, max: number) => {
      const limit = max * (1 - reserve);
      return use > limit ? { who, use, limit } : null;
    };
    return (
      check(`the namespace ${namespace}`, this.useOf(namespace) + amount, share) ??
      check('all namespaces together', this.#total + amount, total)
    );
  }
}

/**
 * Orders a list that will be truncated, so that it is cut from the owners that use the most. The
 * items of an owner keep their order.
 */
export function takeInTurns<T>(
  items: readonly T[],
  ownerOf: (item: T) => string,
  sizeOf: (item: T) => number = () => 1,
): T[] {
  const ledger = new Ledger();
  return items
    .map((item) => ({ item, use: ledger.add(ownerOf(item), sizeOf(item)) }))
    .sort((a, b) => a.use - b.use)
    .map(({ item }) => item);
}
