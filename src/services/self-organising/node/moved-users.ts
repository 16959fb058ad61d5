/** Where the users of this node's instances should go, as the orchestrator last said. */
import { isEqual } from '../../../core/base/equal.ts';
import { type InstanceMoves, NO_MOVES } from '../../../core/model/messages/handover.ts';

export class MovedUsers {
  readonly #known = new Map<string, InstanceMoves>();
  readonly #watchers = new Set<{ readonly id: string; readonly changed: () => void }>();

  of(id: string): InstanceMoves {
    return this.#known.get(id) ?? NO_MOVES;
  }

  set(id: string, moves: InstanceMoves): void {
    if (isEqual(moves, this.of(id))) return;
    if (isEqual(moves, NO_MOVES)) this.#known.delete(id);
    else this.#known.set(id, moves);
    for (const watcher of this.#watchers) if (watcher.id === id) watcher.changed();
  }

  /** Calls `changed` after each change for the instance, until the result is called. */
  watch(id: string, changed: () => void): () => void {
    const watcher = { id, changed };
    this.#watchers.add(watcher);
    return () => this.#watchers.delete(watcher);
  }
}
