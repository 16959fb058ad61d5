/**
 * Proposes the progress of rollouts. The reconciler then turns a complete or a failed rollout into
 * its verdict on the version.
 *
 * Invariant:
 *  - waves/soak-in-steady-time: A soak counts only time that a replica has measured on its
 *    monotonic clock, so a step of the clock or a change of leader can only lengthen it.
 */

import { isEqual } from '../../../core/base/equal.ts';
import { listNames } from '../../../core/base/list-names.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import type { FeatureController, OrchestratorFeature } from '../../../core/orchestrator/feature.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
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

class RolloutController implements FeatureController {
  readonly #context: OrchestratorContext;
  readonly #views: () => ViewContext;
  /** The services that have changed, or whose rollout may depend on the time. */
  readonly #watched = new Set<string>();
  readonly #due = new Map<string, AdvanceRollout>();
  /** The steady time at which this replica first saw each stored soak. */
  readonly #soaksSeenAtMs = new WeakMap<object, number>();

  constructor(context: OrchestratorContext, views: () => ViewContext) {
    this.#context = context;
    this.#views = views;
    context.feed.subscribe({ serviceChanged: (key) => this.#watched.add(key) });
  }

  get isAnyDue(): boolean {
    return this.#due.size > 0;
  }

  decide(): AdvanceRollout | null {
    const [first] = this.#due.values();
    if (first) this.#due.delete(first.subject);
    return first ?? null;
  }

  /** Reports arrive far more often than this is called, and each check visits all sites. */
  recheck(): void {
    const { areChildrenKnown, feed, state } = this.#context;
    this.#due.clear();
    // Sites that have yet to reconnect would count as offline, and no wave waits for those.
    if (!areChildrenKnown) return;
    const checked = new Set<RolloutRecord>();
    for (const key of this.#watched) {
      const service = state.services.get(key);
      const rollout = service && rolloutOf(state, service);
      // A region's own nodes prove a version through time alone, which refreshes no report.
      if (service?.parentOrders?.waves === 'running' && isInWaves(state, service))
        feed.serviceDue(key);
      else if (!rollout || checked.has(rollout) || !this.#check(rollout)) this.#watched.delete(key);
      if (rollout) checked.add(rollout);
    }
  }

  /** Returns whether the rollout needs another check even if no site reports a change. */
  #check(rollout: RolloutRecord): boolean {
    const { isPaused, progress: before, revision } = rollout;
    const hasWaves = wavePolicyOf(rollout) !== undefined;
    const isHeld = isPaused === true || before.halt !== undefined;
    if (!hasWaves && !isHeld && !findStoredHalt(this.#context.state, rollout)) return false;
    const progress = decideProgress(rollout, this.#views(), this.#measureSoak(before));
    if (isEqual(progress, before)) return isHeld || (hasWaves && !before.isComplete);
    const subject = subjectOfRollout(rollout);
    this.#due.set(subject, { type: 'advanceRollout', subject, revision, progress });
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
