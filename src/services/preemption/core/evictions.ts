/**
 * The steps of a preemption on a node: the urgent instance is placed and staged, `evict` stops its
 * victims, and the urgent instance starts when they are gone.
 *
 * Invariants:
 *  - preemption/stage-before-evict: No victim stops before the node has accepted the urgent
 *    instance, reserved its resources and downloaded its program. The same goes for the other
 *    members of its application on that node.
 *  - preemption/start-after-victims: The urgent instance stays staged until its victims are gone.
 */
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { InstanceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { hasData } from '../../../data/core/reported-data.ts';
import {
  isColocated,
  isOutdatedInstance,
  siblingInstancesOn,
} from '../../applications/core/members.ts';
import { explainFault } from '../../conditions/core/steering.ts';
import type { ServicePlan } from '../../reconcile/core/service-plan.ts';
import { reviseAssignment } from '../../reconcile/core/services.ts';
import { specForPlacement } from '../../values/core/child-specs.ts';
import { isStaying, mayPreempt, occupantsOf } from './occupants.ts';

/** Evicts the victims of staged instances, and ends preemptions whose victims have places again. */
export function advancePreemptions(plan: ServicePlan): void {
  const { context, decisions, service } = plan;
  const { observations, state } = context;
  for (const instance of plan.kept) {
    const { displaces, id } = instance;
    const victims = displaces?.flatMap((one) => state.instances.get(one) ?? []).filter(isStaying);
    if (!victims?.length || plan.isHeld(instance)) continue;
    if (!plan.isHere(instance) || plan.unplaced.has(id) || !plan.mayReport(instance)) continue;
    if (explainFault(context, instance) !== '') continue; // it could not start
    if (!observations.reportOf(instance)?.isStaged || plan.isStoppedByOperator(instance)) continue;
    const siblings = siblingInstancesOn(state, service, instance.child ?? '');
    // preemption/never-data: a victim may have reported a volume since it was chosen.
    if (victims.some((one) => hasData(context, one)))
      decisions.push({ do: 'unplace', instance: id });
    else if (!siblings.some((one) => isDownloading(plan, one)))
      decisions.push({ do: 'evict', instance: id });
  }
  // Any other decision of this round may create the victim's replacement.
  if (decisions.length > 0 || !plan.mayPlaceMore) return;
  for (const { assignment, kept } of plan.parts)
    if ((assignment ?? service).preemption && kept.every(({ child }) => child !== null))
      decisions.push({ do: 'endPreemption', service: service.key, assignment: assignment?.id });
}

/** Whether the node has yet to get the program of a member that is meant to start. */
function isDownloading(plan: ServicePlan, member: InstanceRecord): boolean {
  const { observations, state } = plan.context;
  if (member.leaving !== null || isOutdatedInstance(state, member)) return false;
  if (!isColocated(state.specOf(member)) || plan.isStoppedByOperator(member)) return false;
  const {
    hasRun,
    isDownloading,
    isQueued,
    isStaged,
    exitCode = null,
  } = observations.reportOf(member) ?? {};
  if (member.isStaging || member.displaces) return !isStaged;
  // A queued member downloads only after its dependency has started, which may be the urgent one.
  return !(
    observations.isReady(member) ||
    hasRun ||
    (isQueued && !isDownloading) ||
    exitCode !== null
  );
}

/**
 * The instances in `displaces` that are still on the node, or null if the instance may no longer
 * preempt them, for example because a priority has changed or the node has reported a volume.
 */
export function findVictims(
  state: OrchestratorState,
  instance: InstanceRecord,
  node: string,
  displaces: readonly string[],
): InstanceRecord[] | null {
  const urgent = { service: instance.service, spec: specForPlacement(state.specOf(instance), '') };
  const isListed = ({ id }: InstanceRecord) => displaces.includes(id);
  const affected = occupantsOf(state, node).filter(({ instances }) => instances.some(isListed));
  const isAllowed = affected.every(
    (one) => one.instances.every(isListed) && mayPreempt(state, urgent, one),
  );
  return isAllowed ? affected.flatMap(({ instances }) => instances) : null;
}

/** Makes a newly placed instance wait for its victims. */
export function awaitVictims(instance: InstanceRecord, victims: readonly InstanceRecord[]): void {
  instance.displaces = victims.length > 0 ? victims.map(({ id }) => id) : undefined;
  for (const victim of victims) victim.isAwaited = true;
}

/**
 * Called before an instance's record leaves its node. Starts the instances that have waited only
 * for this one (preemption/start-after-victims).
 */
export function releaseWaiting(
  state: OrchestratorState,
  gone: InstanceRecord,
  changes: Changes,
): void {
  if (!gone.isAwaited) return;
  gone.isAwaited = undefined;
  for (const instance of state.instancesOn(gone.child ?? '')) {
    if (!instance.displaces?.includes(gone.id)) continue;
    const others = instance.displaces.filter((id) => id !== gone.id);
    instance.displaces = others.length > 0 ? others : undefined;
    if (others.length === 0) reviseAssignment(state, instance, changes);
    changes.changedInstances.add(instance.id);
    changes.changedServices.add(instance.service);
  }
}

export function endPreemption(
  state: OrchestratorState,
  {
    assignment,
    service: key,
  }: { readonly service: string; readonly assignment?: string | undefined },
  changes: Changes,
): void {
  const service = state.services.get(key);
  const holder = assignment === undefined ? service : service?.assignments?.get(assignment);
  if (!holder) return;
  holder.preemption = undefined;
  changes.changedServices.add(key);
  if (assignment !== undefined) changes.changedAssignments.add(assignment);
}
