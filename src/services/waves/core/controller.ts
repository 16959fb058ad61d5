/**
 * Proposes the progress of rollouts. The reconciler then turns a complete or a failed rollout into
 * its verdict on the version.
 *
 * Invariant:
 *  - waves/soak-in-steady-time: A soak counts only time that a replica has measured on its
 *    monotonic clock, so a step of the clock or a change of leader can only lengthen it.
 */

import { isEqual } from '../../../core/base/equal.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { listNames } from '../../../core/base/list-names.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import type { FeatureController, OrchestratorFeature } from '../../../core/orchestrator/feature.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { StepBudget } from '../../../core/orchestrator/step-budget.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';
import { isInWaves } from './orders.ts';
import { decideProgress, findStoredHalt } from './progress.ts';
import type { RolloutProgress, RolloutRecord } from './records.ts';
import {
  RolloutTable,
  rolloutOf,
  storeRollout,
  subjectOfRollout,
  wavePolicyOf,
} from './records.ts';
import { RolloutQueue, type WatchedRollout } from './rollout-queue.ts';

export interface AdvanceRollout {
  readonly type: 'advanceRollout';
  readonly subject: string;
  readonly revision: number;
  readonly progress: RolloutProgress;
}

export const waves: OrchestratorFeature<AdvanceRollout> = {
  rules: {},
  commands: { advanceRollout },
  createController: (context, views) => new RolloutController(context, views),
};

function advanceRollout(
  state: OrchestratorState,
  { progress, revision, subject }: AdvanceRollout,
  _atMs: number,
  changes: Changes,
): void {
  const rollout = state.part(RolloutTable).bySubject.get(subject);
  if (rollout?.revision !== revision) return;
  const before = rollout.progress;
  const added = progress.released[before.released.length];
  const isApproved = added ? undefined : rollout.isApproved;
  storeRollout(state, { ...rollout, progress, isApproved }, changes);
  if (added?.sites[0])
    changes.event(subject, `released to wave ${added.wave.name}: ${listNames(added.sites)}`);
  if (progress.awaited && !before.awaited) changes.event(subject, progress.awaited);
  if (progress.halt && !before.halt)
    changes.event(subject, `the rollout is halted: ${progress.halt.reason}`, 'warning');
  if (progress.isComplete && !before.isComplete) changes.event(subject, 'has passed all waves');
}

/** The fixed cost of a check. It also limits the log entries that one tick can propose. */
const RECORDS_PER_CHECK = 50;

class RolloutController implements FeatureController {
  readonly #context: OrchestratorContext;
  readonly #views: () => ViewContext;
  /** The rollouts whose services have changed, or that may depend on the time. */
  readonly #watched: RolloutQueue;
  readonly #due = new Map<WatchedRollout, AdvanceRollout>();
  /** The steady time at which this replica first saw each stored soak. */
  readonly #soaksSeenAtMs = new WeakMap<object, number>();

  constructor(context: OrchestratorContext, views: () => ViewContext) {
    this.#context = context;
    this.#views = views;
    this.#watched = context.local(RolloutQueue);
    context.feed.subscribe({ serviceChanged: (key) => this.#watch(key) });
  }

  get isAnyDue(): boolean {
    return this.#due.size > 0;
  }

  decide(): AdvanceRollout | null {
    const [first] = this.#due;
    if (first) this.#due.delete(first[0]);
    return first?.[1] ?? null;
  }

  /** Reports arrive far more often than this is called, and each check visits all sites. */
  recheck(): void {
    // These must not lose their turn, for example to the election that they have caused.
    const unproposed = [...this.#due.keys()];
    this.#due.clear();
    this.#watched.beginTick();
    // Sites that have yet to reconnect would count as offline, and no wave waits for those.
    if (!this.#context.areChildrenKnown) return;
    // The step's own budget would continue at once, and so leave no time between two ticks.
    const budget = new StepBudget(limits.rolloutRecordsPerTick);
    const { bySubject } = this.#context.state.part(RolloutTable);
    this.#watched.checkInTurn(unproposed, budget, (id) => {
      const rollout = bySubject.get(id);
      budget.spend(1);
      return rollout ? this.#check(rollout, budget) : this.#checkOfParent(id, budget);
    });
  }

  #watch(key: string): void {
    const { state } = this.#context;
    const service = state.services.get(key);
    const rollout = service && rolloutOf(state, service);
    if (service?.parentOrders?.waves === 'running') this.#watched.add({ id: key, name: key });
    else if (rollout) this.#watched.add({ id: subjectOfRollout(rollout), name: rollout.name });
  }

  /** A region's own nodes prove a version through time alone, which refreshes no report. */
  #checkOfParent(key: string, budget: StepBudget): boolean {
    const { feed, state } = this.#context;
    const service = state.services.get(key);
    if (service?.parentOrders?.waves !== 'running' || !isInWaves(state, service)) return false;
    budget.spend(state.countOf(key));
    feed.serviceDue(key);
    return true;
  }

  /** Returns whether the rollout needs another check even if no site reports a change. */
  #check(rollout: RolloutRecord, budget: StepBudget): boolean {
    const { state } = this.#context;
    const { isPaused, name, progress: before, revision } = rollout;
    const hasWaves = wavePolicyOf(rollout) !== undefined;
    const isHeld = isPaused === true || before.halt !== undefined;
    if (!hasWaves && !isHeld) {
      for (const { key } of rollout.members) budget.spend(state.countOf(key));
      if (!findStoredHalt(state, rollout)) return false;
    }
    budget.spend(RECORDS_PER_CHECK + rollout.members.length + rollout.pins.length);
    const progress = decideProgress(rollout, this.#views(), this.#measureSoak(before), budget);
    if (isEqual(progress, before)) return isHeld || (hasWaves && !before.isComplete);
    const subject = subjectOfRollout(rollout);
    this.#due.set({ id: subject, name }, { type: 'advanceRollout', subject, revision, progress });
    return true;
  }

  #measureSoak({ soak }: RolloutProgress): number {
    if (!soak) return 0;
    const { steadyMs } = this.#context.clock;
    const seenAtMs = this.#soaksSeenAtMs.get(soak) ?? steadyMs;
    this.#soaksSeenAtMs.set(soak, seenAtMs);
    return steadyMs - seenAtMs;
  }
}
