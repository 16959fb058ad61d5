/**
 * Judges a release on the own nodes of the orchestrator that has declared it, as a site does on its
 * nodes. That is only needed if a failure does not roll back the whole fleet.
 *
 * Invariant:
 *  - waves/own-nodes-return: If a release fails on the own nodes during waves, or after a site was
 *    sent its migration, all members return there to their last good generations in one log entry.
 */

import { isAbsent } from '../../../core/model/spec/membership.ts';
import { isForEachPlace, OWN_NODES } from '../../../core/model/spec/replica-count.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { Decision } from '../../../core/orchestrator/state/commands.ts';
import type { InstanceRecord, ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { ReleaseVerdict } from '../../../releases/core/verdict.ts';
import {
  currentSpecOf,
  isRemoved,
  ownSpecOf,
  queryMembers,
  type StateContext,
  someMember,
  someSibling,
} from '../../applications/core/members.ts';
import { hasReleasedMigration } from '../../applications/core/trials.ts';
import { ownInstancesOf } from '../../maintenance/core/switches.ts';
import type { ReconcileContext } from '../../reconcile/core/reconcile-context.ts';
import type { ServicePlan } from '../../reconcile/core/service-plan.ts';
import { canProgress } from '../../rollouts/core/availability.ts';
import { failureOf } from '../../rollouts/core/failures.ts';
import { isOnTrial, isRollbackManual } from '../../rollouts/core/versions.ts';
import { ordersOf } from './orders.ts';
import { ownFallbackOf, ownGenerationOf, ownPinOf } from './own-release.ts';
import type { RolloutRecord } from './records.ts';
import { RolloutTable, rolloutOf, storeRollout, subjectOfRollout } from './records.ts';

/** That the current release has worked or failed here, unless the log already says so. */
export function judgeOwnNodes(plan: ServicePlan): ReleaseVerdict | null {
  const { context, service } = plan;
  const { state } = context;
  const rollout = isOnTrial(service) ? rolloutOf(state, service) : undefined;
  if (!rollout || rollout.cause === 'rollback' || plan.group.places) return null;
  const isInWaves = ordersOf(state, service).waves === 'running';
  // A site watches a release that has worked until its waves are complete.
  if (!isInWaves && (rollout.ownVerdict || !hasReleasedMigration(context, service))) return null;
  if (someMember(context, service, cannotReturnAlone)) return null;
  const failure = ownInstancesOf(state, service)
    .filter((one) => one.generation === service.generation && plan.isUpdatable(one))
    .map((one) => failureOf(plan, one) ?? undefined)
    .find(Boolean);
  if (!failure && (rollout.ownVerdict || !queryMembers(context, service, hasWorkedHere)))
    return null;
  const subject = subjectOfRollout(rollout);
  return { do: 'judgeOwnNodes', subject, revision: rollout.revision, failure };
}

/** The instances of a counted service have no fixed place, so they all run one generation. */
function cannotReturnAlone(_: StateContext, member: ServiceRecord): boolean {
  return !isForEachPlace(currentSpecOf(member)) || (isOnTrial(member) && isRollbackManual(member));
}

function hasWorkedHere(context: ReconcileContext, members: readonly ServiceRecord[]): boolean {
  const { observations, state } = context;
  const changed = members.filter(isOnTrial);
  const instances = changed.flatMap((one) => ownInstancesOf(state, one));
  const isProven = (one: InstanceRecord) =>
    one.generation === state.services.get(one.service)?.generation &&
    observations.isProven(one, state.specOf(one).update.provenAfter);
  return instances.length > 0 && instances.every(isProven);
}

/**
 * Whether another member has yet to prove itself on the own nodes, which then keep their slot of
 * `update.maxParallel`. A site reports its finished members as queued for the same reason.
 */
export function awaitsOwnSiblings({ context, service }: ServicePlan, { place }: InstanceRecord) {
  if (service.owner === 'parent' || place !== OWN_NODES) return false;
  return someSibling(context, service, isProvingItself);
}

function isProvingItself(context: ReconcileContext, member: ServiceRecord): boolean {
  const { observations, state } = context;
  const isUnproven = (one: InstanceRecord) =>
    one.generation === member.generation &&
    !one.lost &&
    canProgress(context, one, true) &&
    !observations.isProven(one, state.specOf(one).update.provenAfter);
  return isOnTrial(member) && ownInstancesOf(state, member).some(isUnproven);
}

export function applyOwnVerdict(
  state: OrchestratorState,
  { failure, revision, subject }: Extract<Decision, { do: 'judgeOwnNodes' }>,
  changes: Changes,
): void {
  const rollout = state.part(RolloutTable).bySubject.get(subject);
  if (rollout?.revision !== revision) return;
  storeRollout(state, { ...rollout, ownVerdict: { failure } }, changes);
  if (failure) changes.event(subject, `${state.name} is rolling back: ${failure}`, 'warning');
}

/** The `ownFallback` of the rollout that follows `before`, whose members these are. */
export function nextOwnFallback(
  state: OrchestratorState,
  before: RolloutRecord,
  members: RolloutRecord['members'],
): RolloutRecord['ownFallback'] {
  const { members: earlier, ownFallback, ownVerdict } = before;
  const pin = ownPinOf(state, before);
  if (pin || ownVerdict?.failure !== undefined) return pin?.members ?? ownFallbackOf(before);
  const previous = new Map(members.map((one) => [one.key, one.previous]));
  // The release has worked everywhere, so the fallback is that of all sites.
  if (earlier.every(({ generation, key }) => generation <= (previous.get(key) ?? generation)))
    return undefined;
  return ownVerdict ? earlier.map(({ generation, key }) => ({ key, generation })) : ownFallback;
}

/** Marks a member that the own nodes lack, so that it starts as a part of their next switch. */
export function noteOwnArrival(state: OrchestratorState, service: ServiceRecord): void {
  if (service.application === undefined || ownGenerationOf(state, service) === undefined) return;
  const isMissing = ownInstancesOf(state, service).every(
    ({ isStaging, replaces }) => isStaging && replaces === null,
  );
  const isOmitted = isAbsent(ownSpecOf(state, service));
  service.isArriving = (isOmitted ? !isRemoved(service) : isMissing) || undefined;
}
