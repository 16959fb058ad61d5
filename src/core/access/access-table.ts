/** The users and role bindings from above, as a part of the replicated state. */
import { type AccessEntry, type AccessOrders, idOfEntry } from '../model/access.ts';
import { AccessIndex } from './access-index.ts';

export class AccessTable {
  /** The entries inherited from the parent, keyed by id. */
  readonly #inherited = new Map<string, AccessEntry>();
  #index: AccessIndex | null = null;

  /**
   * Invalidates the cached index. Call this when a user, a role, a binding, a token or a namespace
   * has changed.
   */
  changed(): void {
    this.#index = null;
  }

  /**
   * Returns the access index, which is cached until something changes. `own` supplies the entries
   * that this orchestrator has declared.
   */
  index(own: () => readonly AccessEntry[]): AccessIndex {
    this.#index ??= new AccessIndex([...this.#inherited.values(), ...own()]);
    return this.#index;
  }

  applyOrders({ all, set, unset }: AccessOrders): void {
    if (all) this.#inherited.clear();
    for (const id of unset) this.#inherited.delete(id);
    for (const entry of set) this.#inherited.set(idOfEntry(entry), entry);
    this.changed();
  }

  /**
   * Marks inherited tokens as expired. If the parent disagrees, the digests differ at the next
   * hello, and its entries replace these.
   */
  expireTokens(ids: ReadonlySet<string>): void {
    for (const [key, entry] of this.#inherited) {
      if (entry.type !== 'user') continue;
      const tokens = entry.tokens.map((token) =>
        ids.has(token.id) ? { ...token, isExpired: true as const } : token,
      );
      this.#inherited.set(key, { ...entry, tokens });
    }
    this.changed();
  }

  get inherited(): AccessEntry[] {
    return [...this.#inherited.values()];
  }

  restore(inherited: readonly AccessEntry[] = []): void {
    this.applyOrders({ all: true, set: [...inherited], unset: [] });
  }
}
