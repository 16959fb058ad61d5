/**
 * Limits how often a round compares demands with children, because a namespace can have thousands
 * of distinct demands that no child meets (ADR 0012).
 *
 * Invariant:
 *  - tasks/bounded-comparisons: A round examines no further demand of a namespace that has used
 *    `taskComparisons`. The next round continues where this one stopped.
 */
import { taskLimits } from '../limits.ts';
import type { TaskDemand } from '../waiting-parts.ts';

/** How many demands of each namespace a round skips, because earlier rounds have examined them. */
export type DemandCursors = ReadonlyMap<string | null, number>;

/** The budget of one round. */
export class ComparisonBudget {
  readonly #cursors: DemandCursors;
  readonly #uses = new Map<string | null, { demands: number; comparisons: number }>();
  /** The cursors for the next round. A namespace without one starts from its first demand. */
  readonly nextCursors = new Map<string | null, number>();

  constructor(cursors: DemandCursors) {
    this.#cursors = cursors;
  }

  /** Whether this round examines the demand. Each round must ask in the same order. */
  admits({ namespace }: TaskDemand): boolean {
    const use = this.#useOf(namespace);
    const position = use.demands++;
    if (position < (this.#cursors.get(namespace) ?? 0)) return false;
    if (use.comparisons < taskLimits.taskComparisons) return true;
    if (!this.nextCursors.has(namespace)) this.nextCursors.set(namespace, position);
    return false;
  }

  /** Like `children.some(test)`, and counts the comparisons. */
  some<Child>(
    { namespace }: TaskDemand,
    children: readonly Child[],
    test: (child: Child) => boolean,
  ): boolean {
    const at = children.findIndex(test);
    this.#useOf(namespace).comparisons += at < 0 ? children.length : at + 1;
    return at >= 0;
  }

  #useOf(namespace: string | null) {
    const use = this.#uses.get(namespace) ?? { demands: 0, comparisons: 0 };
    this.#uses.set(namespace, use);
    return use;
  }
}
