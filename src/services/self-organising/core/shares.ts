/**
 * Decides how many copies of a self-organising service each cluster may run: its share of `max`. A
 * cluster adds and stops copies by itself, even while it is offline, so it gets its share in
 * advance (self-organising/at-most-max in self-organisation.ts).
 *
 * Invariants:
 *  - self-organising/share-needs-node: A share grows only by copies for which the cluster's summary
 *    has suitable nodes without a copy.
 */

import { assignmentIdOf } from '../../../core/base/ids.ts';
import type { SelfOrganising } from '../../../core/model/spec/self-organising.ts';
import type { Decision } from '../../../core/orchestrator/state/commands.ts';
import { assignedVersion, type InstanceRecord } from '../../../core/orchestrator/state/records.ts';
import type { ServicePlan } from '../../reconcile/core/service-plan.ts';
import { isOnCluster } from '../../rollouts/core/site-updates.ts';
import { findSpareNodes, type SpareNodes } from './spare-nodes.ts';

/** After a cluster's share is reduced, it is not increased for this long. */
const REDUCED_FOR_MS = 120_000;

/**
 * How many more instances the service may have after the decisions so far
 * (self-organising/at-most-max). Stopping instances count if stopping can take long, because they
 * are waiting for their last user or their cluster is offline.
 */
export function countFree(plan: ServicePlan, { max }: SelfOrganising): number {
  const leaving = plan.group.instances.filter(
    (one) =>
      ![null, 'idle'].includes(one.leaving) && isOnCluster(plan, one) && !hasSuccessor(plan, one),
  );
  const stillRunning = [...leaving, ...plan.waitingForUsers].reduce(
    (sum, one) => sum + mostCopiesOf(one),
    0,
  );
  return max - countShared(plan, mostCopiesOf) - stillRunning;
}

/**
 * All copies that the service may have, where `copiesOf` counts the copies of one instance. Leaving
 * instances do not count, but missing ones do, because they will be created.
 */
function countShared(plan: ServicePlan, copiesOf: (instance: InstanceRecord) => number): number {
  const shares = new Map<string, number>();
  let instances = 0;
  for (const decision of plan.decisions)
    if (decision.do === 'setShare') shares.set(decision.instance, decision.share ?? 1);
    else if (isAddition(plan, decision)) instances += 1;
  let additional = 0;
  for (const instance of plan.kept) {
    const { id, replaces } = instance;
    if (plan.stopped.has(id)) continue;
    additional += Math.max(copiesOf(instance), shares.get(id) ?? 0) - 1;
    // A successor takes over one of the copies of its predecessor.
    const isSuccessor = replaces !== null && plan.find(replaces) && !plan.stopped.has(replaces);
    if (!isSuccessor) instances += 1;
  }
  return Math.max(instances, plan.group.replicas) + additional;
}

export function mostCopiesOf({ share = 1, unconfirmedShare = 0 }: InstanceRecord): number {
  return Math.max(share, unconfirmedShare);
}

/**
 * Adjusts each cluster's share of `max`. A cluster gets half of the free copies in advance, and
 * half of the remainder when it needs more. If `max` has been lowered, the shares shrink too.
 */
export function adjustShares(plan: ServicePlan, rules: SelfOrganising): void {
  let free = countFree(plan, rules);
  let excess = countShared(plan, ({ share = 1 }) => share) - rules.max;
  const spare = new Map<string, SpareNodes>();
  const spareAt = ({ child }: InstanceRecord) =>
    spare.getOrInsertComputed(child ?? '', (name) =>
      findSpareNodes(plan.context, plan.service.key, plan.spec, name),
    );
  for (const instance of plan.kept) {
    if (!isOnCluster(plan, instance) || plan.stopped.has(instance.id)) continue;
    const { share: before } = instance;
    const isTooMuch = before !== undefined && excess > 0;
    const share = isTooMuch
      ? Math.max(1, before - excess)
      : nextShare(plan, instance, free, spareAt);
    if (share === before) continue;
    if (isTooMuch) excess -= before - share;
    free -= Math.max(0, share - mostCopiesOf(instance));
    plan.decisions.push({ do: 'setShare', instance: instance.id, share });
  }
}

function nextShare(
  { context }: ServicePlan,
  instance: InstanceRecord,
  free: number,
  spareAt: (instance: InstanceRecord) => SpareNodes,
): number {
  const { reducedAtMs = Number.NEGATIVE_INFINITY, share = 1 } = instance;
  // The cluster's unused copies were just reclaimed, and it would not use them now either.
  if (free <= 0 || Math.abs(context.nowMs - reducedAtMs) < REDUCED_FOR_MS) return share;
  const { copies = 1, overload, users = [] } = context.observations.reportOf(instance)?.usage ?? {};
  const needsMore = (users.length > 0 || overload !== undefined) && copies >= share;
  // self-organising/share-needs-node
  if (needsMore && spareAt(instance).available > 0)
    return share + Math.min(1 + Math.floor(free / 2), spareAt(instance).all);
  // What the cluster already has counts towards its half, so repeated rounds add nothing.
  const inAdvance = 1 + Math.floor((free + share - 1) / 2);
  if (inAdvance <= share) return share;
  return Math.max(share, Math.min(inAdvance, copies + spareAt(instance).all));
}

/**
 * Whether the cluster has unused copies, and has not yet reported what it does with them. If it
 * still reports users after it has received its share, it has no use for these copies.
 */
export function canAddCopies(plan: ServicePlan, instance: InstanceRecord): boolean {
  const { id, share = 1 } = instance;
  const { copies = 1 } = plan.context.observations.reportOf(instance)?.usage ?? {};
  return (
    (share > copies && plan.mayReport(instance) && !hasReceivedShare(plan, instance)) ||
    plan.decisions.some(
      (one) => one.do === 'setShare' && one.instance === id && (one.share ?? 1) > share,
    )
  );
}

/** Takes back half of the largest unused share, so that another site can get an instance. */
export function takeBackCopies(plan: ServicePlan): void {
  let largest: { readonly instance: InstanceRecord; readonly unused: number } | null = null;
  for (const instance of plan.kept) {
    const { share = 1, unconfirmedShare } = instance;
    if (unconfirmedShare !== undefined) return; // one at a time
    const usage = plan.context.observations.reportOf(instance)?.usage;
    const unused = canAddCopies(plan, instance) ? 0 : share - (usage?.copies ?? 1);
    if (plan.isHere(instance) && unused > (largest?.unused ?? 0)) largest = { instance, unused };
  }
  if (!largest) return;
  const { instance, unused } = largest;
  const share = (instance.share ?? 1) - Math.ceil(unused / 2);
  plan.decisions.push({ do: 'setShare', instance: instance.id, share });
}

/**
 * Confirms reduced shares. A reduction only takes effect once the cluster has received it and runs
 * no more copies than it allows (self-organising/at-most-max).
 */
export function confirmShares(plan: ServicePlan): void {
  const { observations } = plan.context;
  for (const instance of plan.kept) {
    const { share = 1, unconfirmedShare } = instance;
    if (unconfirmedShare === undefined || !observations.hasSession(instance.child ?? '')) continue;
    const report = observations.reportOf(instance);
    const copies = report?.usage?.copies ?? report?.copies?.present;
    if (hasReceivedShare(plan, instance) && copies !== undefined && copies <= share)
      plan.decisions.push({ do: 'confirmShare', instance: instance.id });
  }
}

function hasReceivedShare({ context }: ServicePlan, instance: InstanceRecord): boolean {
  const { version = 0 } = context.observations.children.get(instance.child ?? '') ?? {};
  return version >= assignedVersion(instance);
}

function isAddition({ assignment }: ServicePlan, decision: Decision): boolean {
  return (
    decision.do === 'create' &&
    decision.replaces === null &&
    assignmentIdOf(decision.id) === assignment?.id
  );
}

function hasSuccessor({ context }: ServicePlan, { id }: InstanceRecord): boolean {
  return context.state.successorOf(id) !== null;
}
