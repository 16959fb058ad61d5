/**
 * Decides which parts wait for offline children, and for how long (ADR 0046). A part moves to
 * another child if a connected one can run it. Otherwise it waits until its `offlineDeadline`.
 */
import { fits } from '../../../../core/capacity/vectors.ts';
import { reportedReason } from '../../../../core/model/messages/messages.ts';
import type { OrchestratorContext } from '../../../../core/orchestrator/context.ts';
import { taskLimits } from '../limits.ts';
import { meetsDemand } from '../plan-leases.ts';
import { attemptId, type PartOfRun } from '../records.ts';
import type { WaitStep } from '../steps.ts';
import { TaskQueue } from '../task-queue.ts';
import { demandOf, type TaskDemand, type WaitingPart } from '../waiting-parts.ts';
import type { ComparisonBudget } from './comparison-budget.ts';
import { belongsAt, isCandidate, type KnownChild, mayReturn } from './task-places.ts';

/** How long a cluster waits for its offline nodes while that holds up work at its parent. */
const BRIEF_WAIT_MS = 60_000;
/** How many offline children a reason names. */
const NAMES_MAX = 3;

/** `undecided` has the keys of the queued demands that the budget has left to a later round. */
export function planWaits(
  context: OrchestratorContext,
  known: readonly KnownChild[],
  budget: ComparisonBudget,
): { readonly waits: WaitStep[]; readonly undecided: ReadonlySet<string> } {
  const planner = new WaitPlanner(context, known, budget);
  const waits: WaitStep[] = [];
  for (const step of planner.steps()) {
    if (step) waits.push(step);
    if (waits.length >= taskLimits.taskLeases) break;
  }
  return { waits, undecided: planner.undecided };
}

/** The decisions of one round. */
class WaitPlanner {
  readonly #context: OrchestratorContext;
  readonly #queue: TaskQueue;
  readonly #budget: ComparisonBudget;
  readonly #known: readonly KnownChild[];
  readonly #children: ReadonlyMap<string, KnownChild>;
  /** The places that are busy with a run of a series, as `SERIES PLACE`. */
  readonly #busy = new Set<string>();
  /** Up to two children that can take over, by demand. Null if left to a later round. */
  readonly #takers = new Map<string, readonly KnownChild[] | null>();
  readonly undecided = new Set<string>();

  constructor(
    context: OrchestratorContext,
    known: readonly KnownChild[],
    budget: ComparisonBudget,
  ) {
    this.#context = context;
    this.#budget = budget;
    this.#known = known;
    this.#queue = context.state.part(TaskQueue);
    this.#children = new Map(known.map((child) => [child.name, child]));
  }

  *steps(): Iterable<WaitStep | null> {
    const { leases, overdue, parked, waiting } = this.#queue;
    for (const one of overdue.values())
      if (this.#children.get(one.part.overdue ?? '')?.isConnected) this.#occupy(one);
    for (const child of leases.children)
      for (const one of leases.of(child).parts.values()) {
        this.#occupy(one);
        yield this.#decideLeased(one, this.#children.get(child));
      }
    for (const heap of [...waiting.heaps(), ...parked.heaps()]) {
      const first = heap.peek();
      if (!first) continue;
      // A part that is bound to a child needs only one comparison.
      if (first.demand.place || this.#budget.admits(first.demand))
        yield* this.#decideUnleased(heap.inOrder());
      else if (!first.part.wait) this.undecided.add(first.demand.key);
    }
  }

  /**
   * Notes that a run of a series uses its place, and returns whether the place was free. A cluster
   * always counts as free, because it keeps the runs apart by itself.
   */
  #occupy({ part: { place }, run: { series } }: PartOfRun): boolean {
    if (series === undefined || this.#children.get(place ?? '')?.kind === 'cluster') return true;
    const key = `${series} ${place}`;
    const isFree = !this.#busy.has(key);
    this.#busy.add(key);
    return isFree;
  }

  #decideLeased(one: PartOfRun, child: KnownChild | undefined): WaitStep | null {
    if (!child) return { do: 'reclaim', attempt: attemptId(one) };
    const { progress, wait } = one.part;
    const { areChildrenKnown, clock } = this.#context;
    if (child.isConnected && progress?.reason === undefined) return changeWait(one, null);
    if (!child.isConnected && !areChildrenKnown) return null;
    const canMove = this.#canMoveFrom(child, one);
    if (canMove === null) return null;
    const hasStalled = !!wait && clock.ageOf(wait.sinceMs) > BRIEF_WAIT_MS;
    if (canMove && (child.isConnected ? hasStalled : child.isLost))
      return { do: 'reclaim', attempt: attemptId(one) };
    // A connected cluster applies the deadline by itself.
    if (child.isConnected)
      return changeWait(one, reportedReason(`${child.name}: ${progress?.reason}`));
    if (canMove) return null;
    if (this.#hasExpired(one)) return { do: 'miss', attempt: attemptId(one) };
    return changeWait(one, `${child.name} is offline`);
  }

  /** Returns null if the budget leaves the question to a later round. */
  #canMoveFrom(child: KnownChild, { part, run }: PartOfRun): boolean | null {
    if (part.place) return false;
    const demand = demandOf(run, this.#queue.workOf(run), part);
    if (!this.#takers.has(demand.key)) this.#takers.set(demand.key, this.#findTakers(demand));
    return this.#takers.get(demand.key)?.some((other) => other !== child) ?? null;
  }

  /** Two children are enough, because only one of them can be the part's current child. */
  #findTakers(demand: TaskDemand): KnownChild[] | null {
    if (!this.#budget.admits(demand)) return null;
    const takers: KnownChild[] = [];
    this.#someCandidate(demand, (child) => !obstacleAt(child, demand) && takers.push(child) === 2);
    return takers;
  }

  /** `parts` all have the same demand, and are either all queued or all parked. */
  *#decideUnleased(parts: Iterable<WaitingPart>): Iterable<WaitStep | null> {
    let obstacle: string | null | undefined;
    let isExcluded: boolean | undefined;
    for (const one of parts) {
      const { demand, part } = one;
      if (obstacle === undefined) obstacle = this.#obstacleFor(demand);
      if (obstacle === null && !part.wait && part.place === undefined) return;
      if (part.isTentative) isExcluded ??= this.#isExcluded(demand);
      if (part.isTentative && isExcluded) yield { do: 'exclude', attempt: attemptId(one) };
      else if (this.#hasExpired(one)) yield { do: 'miss', attempt: attemptId(one) };
      else if (obstacle === null)
        yield changeWait(one, this.#occupy(one) ? null : 'the previous run has not finished');
      else if (mayReturn(this.#context, one)) yield changeWait(one, null);
      // Children that are still connecting after a restart do not count as offline. A connected
      // place with a tentative part must not get it, though.
      else if (this.#context.areChildrenKnown || part.isTentative) yield changeWait(one, obstacle);
    }
  }

  #someCandidate(demand: TaskDemand, test: (child: KnownChild) => boolean): boolean {
    const passes = (child: KnownChild) => isCandidate(child, demand) && test(child);
    if (!demand.place) return this.#budget.some(demand, this.#known, passes);
    const child = this.#children.get(demand.place);
    return child !== undefined && passes(child);
  }

  /** Returns null if a child can take the part, or if there is no child to wait for. */
  #obstacleFor(demand: TaskDemand): string | null {
    const obstacles: string[] = [];
    const canTake = this.#someCandidate(demand, (child) => {
      const obstacle = obstacleAt(child, demand);
      if (obstacle !== null) obstacles.push(obstacle);
      return obstacle === null;
    });
    if (canTake || obstacles.length === 0) return null;
    const more = obstacles.length > NAMES_MAX ? [`${obstacles.length - NAMES_MAX} more`] : [];
    return reportedReason([...obstacles.sort().slice(0, NAMES_MAX), ...more].join('; '));
  }

  #isExcluded(demand: TaskDemand): boolean {
    if (demand.refusedBy) return false;
    return !this.#someCandidate(demand, (child) => belongsAt(child, demand) !== 'no');
  }

  #hasExpired({ part: { child, wait }, run }: PartOfRun): boolean {
    if (!wait) return false;
    const { offlineDeadline, rolling } = this.#queue.workOf(run).rules;
    // With `rolling`, the parent starts no other site until this cluster has finished.
    const isBrief = run.isOfParent && rolling !== undefined && child === undefined;
    const waitMs = isBrief ? Math.min(offlineDeadline, BRIEF_WAIT_MS) : offlineDeadline;
    return this.#context.clock.ageOf(wait.sinceMs) >= waitMs;
  }
}

/** Why a candidate cannot take the part now, whatever its load. */
function obstacleAt(child: KnownChild, demand: TaskDemand): string | null {
  const { isConnected, isCordoned, name, summary } = child;
  if (!isConnected) return `${name} is offline`;
  if (isCordoned && !demand.place) return `${name} is cordoned`;
  if (!(summary.unavailable || summary.isIncomplete) || meetsDemand(child, demand)) return null;
  // A cluster that gets the part can wait for its nodes by itself, and can name them.
  if (demand.place && belongsAt(child, demand) === 'yes' && fits(demand.need, summary.free))
    return null;
  return `the matching nodes of ${name} are offline or cordoned`;
}

/** Returns the step that gives the part this reason to wait, or null if nothing changes. */
function changeWait(one: PartOfRun, reason: string | null): WaitStep | null {
  if (reason === (one.part.wait?.reason ?? null)) return null;
  const attempt = attemptId(one);
  return reason === null ? { do: 'proceed', attempt } : { do: 'wait', attempt, reason };
}
