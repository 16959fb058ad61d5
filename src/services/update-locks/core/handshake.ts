/**
 * The orchestrator's side of update locks (ADR 0026). A step of an update that is otherwise due
 * closes the locks that cover it, and waits until their nodes confirm that no lease is left.
 *
 * Invariants:
 *  - locks/close-before-switch: An update neither stops an instance nor starts its successor until
 *    the locks that cover the instance are confirmed as closed, or their nodes are long lost.
 *  - locks/closed-only-while-due: Each round has to ask for a closed lock again, so the lock
 *    reopens whatever has interrupted the update.
 */

import { limits } from '../../../core/base/limits/limits.ts';
import { isRebooting } from '../../../core/model/conditions.ts';
import type { CloseLock } from '../../../core/model/messages/update-locks.ts';
import type { UpdateHold } from '../../../core/model/rollouts/maintenance.ts';
import {
  assignedVersion,
  type InstanceRecord,
  type ServiceRecord,
} from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { queryMembers, type StateContext, siblingsOf } from '../../applications/core/members.ts';
import type { ReconcileContext } from '../../reconcile/core/reconcile-context.ts';
import type { ServicePlan } from '../../reconcile/core/service-plan.ts';
import { currentVersion, isFallback } from '../../rollouts/core/versions.ts';
import { ownFailureOf, ownGenerationFor } from '../../waves/core/own-release.ts';
import { canLock, isOnNode } from './closings.ts';

type LockContext = Pick<ReconcileContext, 'nowMs' | 'observations' | 'state'>;
type LockHold = Omit<UpdateHold, 'isStaged'>;

/** Closes the locks that cover the instances, and returns whether the update has to wait. */
export function awaitsLocks(
  { context, service }: ServicePlan,
  instances: readonly InstanceRecord[],
): boolean {
  const holders = instances.flatMap((one) => holdersFor(context, service, one));
  // The other programs keep their locks while the update waits for a node that is offline.
  const offline = holders.filter(({ child }) => !context.observations.hasSession(child ?? ''));
  for (const { id } of offline.length > 0 ? offline : holders) context.neededLocks.add(id);
  return holders.some((one) => !isConfirmed(context, service, one));
}

/** Call this last in a service's round. Decides which locks close and reopen for the service. */
export function settleLocks(plan: ServicePlan): void {
  const { context, decisions, service } = plan;
  const { neededLocks, observations, state } = context;
  const holders = holdersOf(state, service);
  if (holders.length === 0) return;
  for (const one of plan.kept)
    if (plan.mayReport(one) && isRebooting(observations.children.get(one.child ?? '')?.summary))
      awaitsLocks(plan, [one]);
  if (findLockHold(context, service))
    for (const one of plan.kept)
      if (observations.reportOf(one)?.isStaged) observations.restartDeadline(one.id);
  const isUnderWay = plan.group.instances.some((one) => isSwitching(plan, one));
  const stopping = plan.group.instances.filter((one) => isStopping(context, one));
  const members = [service, ...siblingsOf(state, service)].flatMap((one) =>
    one.deleting ? [] : one.key,
  );
  for (const holder of holders) {
    const decision = { do: 'setLock', instance: holder.id, service: service.key } as const;
    const current = closingOf(holder, service)?.cause;
    // A node that gets an order to stop late must still see that the order is part of an update.
    const isKept = isUnderWay || stopping.some(({ child }) => child === holder.child);
    const isNeeded = neededLocks.has(holder.id) || (current !== undefined && isKept);
    const cause = isNeeded ? causeOf(state, service) : undefined;
    if (cause !== current) decisions.push({ ...decision, cause });
    // A service that has left the application cannot reopen the lock itself.
    for (const { service: key } of holder.lockClosings ?? [])
      if (!members.includes(key)) decisions.push({ ...decision, service: key });
  }
}

/** The lock that the service's update is waiting for. */
export function findLockHold(
  context: Omit<LockContext, 'nowMs'>,
  service: ServiceRecord,
): LockHold | undefined {
  const awaited = holdersOf(context.state, service).filter(
    (one) => closingOf(one, service) && !isConfirmed(context, service, one),
  );
  const lockOf = (one: InstanceRecord) => context.observations.reportOf(one)?.lock;
  const holder = awaited.find((one) => lockOf(one)?.state === 'held') ?? awaited[0];
  const isChanging = (one: InstanceRecord) =>
    one.isStaging ||
    one.generation !== (ownGenerationFor(context.state, one) ?? service.generation);
  // A reboot closes locks too.
  if (!holder || !context.state.instancesOf(service.key).some(isChanging)) return undefined;
  const { reason, state, untilMs } = lockOf(holder) ?? {};
  const text =
    state === 'held'
      ? `${holder.id} holds an update lock${reason ? `: ${reason}` : ''}`
      : `${holder.child} has yet to close the update lock of ${holder.id}`;
  return { cause: 'lock', reason: text, untilMs };
}

/** Whether a lock on another node that is online may still cover an instance on this node. */
export function isLockedElsewhere(context: LockContext, node: string): boolean {
  const { observations, state } = context;
  return state.instancesOn(node).some((instance) => {
    const service = state.services.get(instance.service);
    if (!service || instance.leaving !== null) return false;
    return holdersFor(context, service, instance)
      .filter(({ child }) => child !== node && observations.hasSession(child ?? ''))
      .some((one) => !isConfirmed(context, service, one));
  });
}

export function hasClosedLocks(state: OrchestratorState, service: ServiceRecord): boolean {
  return holdersOf(state, service).some(({ lockClosings }) => lockClosings);
}

/** The instances on own nodes, of the service or its application, that can take a lock. */
export function holdersOf(
  state: OrchestratorState,
  service: ServiceRecord,
): readonly InstanceRecord[] {
  return queryMembers({ state }, service, holdersIn);
}

function holdersIn({ state }: StateContext, services: readonly ServiceRecord[]) {
  return services
    .filter(({ specs }) => [...specs.values()].some(({ update }) => update.maxLock))
    .flatMap(({ key }) => state.instancesOf(key).filter((one) => canLock(state, one)));
}

function holdersFor(context: LockContext, service: ServiceRecord, instance: InstanceRecord) {
  const { state } = context;
  if (!isOnNode(state, instance)) return [];
  const own = canLock(state, instance) && !instance.isStaging ? [instance] : [];
  const others = holdersOf(state, service).filter((one) => one.service !== service.key);
  return [...own, ...others].filter((one) => !isLongLost(context, service, one));
}

function closingOf({ lockClosings }: InstanceRecord, { key }: ServiceRecord) {
  return lockClosings?.find(({ service }) => service === key);
}

function causeOf(state: OrchestratorState, service: ServiceRecord): CloseLock {
  const isLeft = (one: InstanceRecord) =>
    one.generation !== (ownGenerationFor(state, one) ?? service.generation);
  const isRollback =
    (isFallback(currentVersion(service)) || ownFailureOf(state, service)) &&
    state.instancesOf(service.key).some(isLeft);
  return isRollback ? 'rollback' : 'update';
}

/** The service needs a closing of its own, because another member may reopen in the same round. */
function isConfirmed(
  { observations }: Pick<LockContext, 'observations'>,
  service: ServiceRecord,
  one: InstanceRecord,
) {
  const link = observations.children.get(one.child ?? '');
  if (!closingOf(one, service) || !link?.session) return false;
  return (
    link.version >= assignedVersion(one) && observations.reportOf(one)?.lock?.state === 'closed'
  );
}

/** Whether the holder's node has been offline for longer than a lock may delay an update. */
function isLongLost(context: LockContext, service: ServiceRecord, one: InstanceRecord): boolean {
  const { nowMs, observations, state } = context;
  if (!one.lost) return false;
  const { lastHeardMs = nowMs } = observations.children.get(one.child ?? '') ?? {};
  const { maxLock = 0 } = state.specOf(one).update;
  const isRollback = causeOf(state, service) === 'rollback';
  return nowMs - lastHeardMs > (isRollback ? limits.urgentLockMs : maxLock);
}

function isStopping({ observations }: LockContext, instance: InstanceRecord): boolean {
  return instance.leaving === 'updating' && !observations.isGone(instance);
}

/** Whether the instance is stopping for an update, or is taking over and has not failed so far. */
function isSwitching(plan: ServicePlan, instance: InstanceRecord): boolean {
  const { clock, observations, state } = plan.context;
  if (!isOnNode(state, instance)) return false;
  if (clock.ageOf(instance.changedAtMs) > plan.spec.update.deadline) return false;
  if (instance.leaving !== null) return isStopping(plan.context, instance);
  if (instance.replaces === null || observations.reportOf(instance)?.lastFailure) return false;
  if (!plan.find(instance.replaces)) return !plan.isReady(instance);
  return (!instance.isStaging || instance.isCommitted === true) && !plan.isCanaryWaiting;
}
