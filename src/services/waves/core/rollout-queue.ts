/**
 * Chooses the rollouts that a tick checks (ADR 0012).
 *
 * Invariant:
 *  - waves/bounded-tick: A tick begins no check once its budget is spent. Namespaces take turns
 *    with equal shares of the budget, and so do the rollouts within a namespace.
 */

import { scopeOfName } from '../../../core/access/scopes.ts';
import type { StepBudget } from '../../../core/orchestrator/step-budget.ts';

export interface WatchedRollout {
  /** The subject of a rollout, or the key of a service whose rollout belongs to the parent. */
  readonly id: string;
  /** The full name, which includes the namespace. */
  readonly name: string;
}

interface QueuedRollout extends WatchedRollout {
  /** The last tick that checked the rollout, or that had begun when the rollout was added. */
  readonly tick: number;
}

/** Returns whether the rollout stays in the queue. */
type RolloutCheck = (id: string) => boolean;

export class RolloutQueue {
  /** At both levels, the first entry has the next turn. */
  readonly #byNamespace = new Map<string, Map<string, QueuedRollout>>();
  #tick = 0;
  #oldestSkippedTick = Number.POSITIVE_INFINITY;

  /** Counts the calls of `beginTick`. */
  get tick(): number {
    return this.#tick;
  }

  /** Whether the last tick had no budget for a rollout that has not been checked after `tick`. */
  isBehind(tick: number): boolean {
    return this.#oldestSkippedTick <= tick;
  }

  /** A rollout that is already queued keeps its turn. */
  add({ id, name }: WatchedRollout): void {
    const { namespace } = scopeOfName(name);
    const queue = this.#byNamespace.get(namespace) ?? new Map<string, QueuedRollout>();
    if (!queue.has(id)) queue.set(id, { id, name, tick: this.#tick });
    this.#byNamespace.set(namespace, queue);
  }

  beginTick(): void {
    this.#tick += 1;
    this.#oldestSkippedTick = Number.POSITIVE_INFINITY;
  }

  /** Checks each rollout at most once, beginning with `first`. `check` spends the budget. */
  checkInTurn(first: readonly WatchedRollout[], budget: StepBudget, check: RolloutCheck): void {
    for (const one of first) if (!budget.isSpent) this.#checkOne(one, check);
    const share = budget.records / this.#byNamespace.size;
    // Iterating over a set also visits what is added meanwhile, so unused shares go to the others.
    const turns = new Set(this.#byNamespace.keys());
    for (const namespace of turns) {
      if (budget.isSpent) break;
      const end = Math.min(budget.records, budget.spent + share);
      let next = this.#nextIn(namespace);
      for (; next && budget.spent < end; next = this.#nextIn(namespace))
        this.#checkOne(next, check);
      turns.delete(namespace);
      if (next) turns.add(namespace);
      const queue = this.#byNamespace.get(namespace);
      this.#byNamespace.delete(namespace);
      if (queue?.size) this.#byNamespace.set(namespace, queue);
    }
    for (const namespace of turns) {
      const { tick = Number.POSITIVE_INFINITY } = this.#nextIn(namespace) ?? {};
      this.#oldestSkippedTick = Math.min(this.#oldestSkippedTick, tick);
    }
  }

  #nextIn(namespace: string): QueuedRollout | undefined {
    const [next] = this.#byNamespace.get(namespace)?.values() ?? [];
    return next?.tick === this.#tick ? undefined : next;
  }

  #checkOne(rollout: WatchedRollout, check: RolloutCheck): void {
    const isKept = check(rollout.id);
    this.#byNamespace.get(scopeOfName(rollout.name).namespace)?.delete(rollout.id);
    if (isKept) this.add(rollout);
  }
}
