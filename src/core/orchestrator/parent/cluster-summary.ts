/**
 * The summary that a cluster reports to its parent. A large cluster batches the changes of its
 * children, so that the load on the parent does not depend on their number (ADR 0006).
 *
 * Invariants:
 *  - summary/throttle-large-clusters: Between two versions of its desired state, a large cluster
 *    builds at most one summary per `limits.largeClusterReportMs`.
 *  - summary/mark-incomplete: A summary is marked as incomplete unless its merge began in this
 *    session, and after the children were known. Otherwise the parent would stop services for lack
 *    of suitable nodes.
 *  - summary/cover-every-child: A summary describes every child. Offline and cordoned children
 *    count as unavailable.
 */
import { limits } from '../../base/limits/limits.ts';
import { markUnavailable, mergeSummaries, UNKNOWN_NODES } from '../../capacity/summaries.ts';
import { SummaryTree } from '../../capacity/summary-tree.ts';
import type { Summary } from '../../model/messages/summary.ts';
import { isSameExceptLoad } from '../../model/messages/summary.ts';
import type { Candidate } from '../../placement/requirement.ts';

/** If only the load has changed, and by less than this, no new summary is reported. */
const LOAD_STEP = 0.05;

export interface ClusterChildren {
  readonly candidates: readonly Candidate[];
  /** Whether some children have not reported their nodes yet, and are therefore not candidates. */
  readonly hasUnknown: boolean;
}

export class ClusterSummary {
  readonly #tree = new SummaryTree();
  /**
   * Caches the unavailable form of each summary, because the tree recognises an unchanged child by
   * the object identity of its summary.
   */
  readonly #unavailable = new WeakMap<Summary, Summary>();
  #merged = mergeSummaries([]);
  #marked: Summary | null = null;
  #hasChanged = true;
  #begunAtMs = Number.NEGATIVE_INFINITY;
  /**
   * Whether the children were known when the last merge of this session began. Null if no merge has
   * begun.
   */
  #wasSettled: boolean | null = null;
  #isComplete = false;

  /** Whether a change has to wait, because the last report, at `reportedAtMs`, is too recent. */
  hasToWait(reportedAtMs: number, nowMs: number): boolean {
    const isLarge = this.#merged.nodes > limits.smallClusterNodes;
    return isLarge && Math.abs(nowMs - reportedAtMs) < limits.largeClusterReportMs;
  }

  capacityChanged(): void {
    this.#hasChanged = true;
  }

  /**
   * Lets the next summary be built without delay. Once a new version is acknowledged, the parent
   * stops subtracting its assignments from the old summary, so it needs an up-to-date one.
   */
  versionChanged(): void {
    this.#begunAtMs = Number.NEGATIVE_INFINITY;
  }

  sessionOpened(): void {
    this.#wasSettled = null;
    this.#isComplete = false;
  }

  /**
   * Returns the cluster's current summary, which stays the same object until it changes. `settled`
   * tells whether all children have connected or have had the time to.
   */
  current(nowMs: number, settled: boolean, children: () => ClusterChildren): Summary {
    const isDue =
      this.#hasChanged && !this.#tree.isMerging && !this.hasToWait(this.#begunAtMs, nowMs);
    if (isDue || settled !== this.#wasSettled) {
      this.#hasChanged = false;
      this.#wasSettled = settled;
      if (this.#tree.begin(this.#partsOf(children()))) this.#begunAtMs = nowMs;
    }
    const fresh = this.#tree.isMerging ? this.#tree.advance() : null;
    if (fresh) this.#take(fresh);
    this.#isComplete = settled && (this.#isComplete || fresh !== null);
    if (this.#isComplete) return this.#merged;
    this.#marked ??= { ...this.#merged, isIncomplete: true };
    return this.#marked;
  }

  /**
   * The summaries of all children, with offline and cordoned ones marked as unavailable
   * (summary/cover-every-child).
   */
  #partsOf({ candidates, hasUnknown }: ClusterChildren): Pick<Candidate, 'name' | 'summary'>[] {
    const parts = candidates.map(({ connected, cordoned, name, summary }) => {
      if (connected && !cordoned) return { name, summary };
      const marked = this.#unavailable.get(summary) ?? markUnavailable(summary);
      this.#unavailable.set(summary, marked);
      return { name, summary: marked };
    });
    return hasUnknown ? [...parts, { name: '', summary: UNKNOWN_NODES }] : parts;
  }

  #take(fresh: Summary): void {
    const before = this.#merged;
    if (Math.abs(fresh.load - before.load) < LOAD_STEP && isSameExceptLoad(fresh, before)) return;
    this.#merged = fresh;
    this.#marked = null;
  }
}
