/**
 * Merges the summaries of many children incrementally. The children are spread over a tree by the
 * hash of their names, and each branch caches its merged summary, so a changed child costs only the
 * merges on its path. A few children fit into one branch, and need only one merge.
 *
 * Invariants:
 *  - summary/merge-fixed-children: A merge ends with the summary of exactly the children with which
 *    it began.
 *  - summary/bounded-steps: The work of one call of `advance` does not depend on the number of
 *    children.
 */
import { must } from '../base/assert.ts';
import { limits } from '../base/limits/limits.ts';
import { textHash } from '../base/text-hash.ts';
import { SUMMARY_MAX } from '../model/messages/resource-vector.ts';
import { isSameExceptLoad, type Summary } from '../model/messages/summary.ts';
import { mergeSummaries } from './summaries.ts';

/** Each level of the tree uses one bit of the hash. */
const HASH_BITS = 32;
/**
 * Merge work is measured in histogram points. One group costs this many points, and this many node
 * names cost one point.
 */
const GROUP_WORK = 8;

interface Branch {
  /**
   * The summaries of the children in this branch, by name. Empty if the branch is split into
   * `halves`.
   */
  readonly children: Map<string, Summary>;
  /** The estimated cost of merging `children`. */
  work: number;
  halves: readonly [Branch, Branch] | null;
  /**
   * The cached merged summary, or null if a child below this branch has changed since the last
   * merge.
   */
  merged: Summary | null;
}

/** A computation that can be paused. It yields the cost of each step before running it. */
type Steps<Result> = Generator<number, Result>;

export class SummaryTree {
  readonly #root = newBranch();
  readonly #known = new Map<string, Summary>();
  #merge: Steps<Summary> | null = null;
  /** The amount of work of the next part of the merge. */
  #nextWork = 0;

  get isMerging(): boolean {
    return this.#merge !== null;
  }

  /** Begins a merge, abandoning any unfinished one. Returns whether anything has to be merged. */
  begin(children: readonly { readonly name: string; readonly summary: Summary }[]): boolean {
    const changes = new Map<string, Summary | null>();
    let stayed = 0;
    let nodes = 0;
    let load = 0;
    for (const { name, summary } of children) {
      const known = this.#known.get(name);
      nodes += summary.nodes;
      load += summary.load * summary.nodes;
      if (known) stayed += 1;
      if (known !== summary) changes.set(name, summary);
    }
    if (stayed < this.#known.size) {
      const names = new Set(children.map(({ name }) => name));
      for (const name of this.#known.keys()) if (!names.has(name)) changes.set(name, null);
    }
    this.#merge = this.#mergeChanges(changes, Math.min(load / (nodes || 1), SUMMARY_MAX.load));
    this.#nextWork = children.length / GROUP_WORK;
    return changes.size > 0 || this.#root.merged === null;
  }

  /** Continues the merge. Returns null if another call is needed (summary/bounded-steps). */
  advance(): Summary | null {
    const merge = must(this.#merge, 'a merge has begun');
    let work = this.#nextWork;
    do {
      const step = merge.next();
      if (step.done) {
        this.#merge = null;
        return step.value;
      }
      this.#nextWork = step.value;
      work += step.value;
    } while (work <= limits.summaryWorkPerStep);
    return null;
  }

  /**
   * Applies the changed summaries to the tree and merges it. A child of which only the load has
   * changed, the most common case, does not invalidate its branch.
   */
  *#mergeChanges(changes: ReadonlyMap<string, Summary | null>, load: number): Steps<Summary> {
    for (const [name, summary] of changes) {
      yield Math.ceil(workOf(summary) / GROUP_WORK);
      const before = this.#known.get(name);
      if (summary) this.#known.set(name, summary);
      else this.#known.delete(name);
      if (!before || !summary || !isSameExceptLoad(before, summary))
        put(this.#root, 0, name, summary);
    }
    return { ...(yield* mergeBranch(this.#root)), load };
  }
}

function newBranch(): Branch {
  return { children: new Map(), work: 0, halves: null, merged: null };
}

/** Sets the summary of a child, or removes the child if `summary` is null. */
function put(branch: Branch, depth: number, name: string, summary: Summary | null): void {
  branch.merged = null;
  if (branch.halves) {
    const [first, second] = branch.halves;
    put((textHash([name]) >>> depth) & 1 ? second : first, depth + 1, name, summary);
    return;
  }
  const { children } = branch;
  branch.work += workOf(summary) - workOf(children.get(name));
  if (summary) children.set(name, summary);
  else children.delete(name);
  // Split a branch once merging it takes more than half of a step's budget, which leaves the other
  // half for the rest of the merge.
  const isLarge = branch.work > limits.summaryWorkPerStep / 2 && children.size > 2;
  if (!isLarge || depth === HASH_BITS) return;
  branch.halves = [newBranch(), newBranch()];
  for (const [child, itsSummary] of children) put(branch, depth, child, itsSummary);
  children.clear();
}

function* mergeBranch(branch: Branch): Steps<Summary> {
  if (branch.merged) return branch.merged;
  const parts = branch.halves
    ? [yield* mergeBranch(branch.halves[0]), yield* mergeBranch(branch.halves[1])]
    : [...branch.children.values()];
  yield parts.reduce((work, part) => work + workOf(part), 0);
  branch.merged = mergeSummaries(parts);
  return branch.merged;
}

function workOf(summary: Summary | null | undefined): number {
  if (!summary) return 0;
  let work = 1 + Math.floor(summary.nodeNames.length / GROUP_WORK);
  for (const { labels, points } of [...summary.groups, ...(summary.unavailable?.groups ?? [])])
    work += GROUP_WORK + Object.keys(labels).length + points.length;
  return work;
}
