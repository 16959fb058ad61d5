/**
 * Makes the assignments of sites follow the orders of their rollout.
 *
 * Invariants:
 *  - waves/held-with-the-entry: The log entry that pauses, halts or supersedes a version also holds
 *    it in the desired state of each site, for all members, whether or not the site is online.
 *  - waves/working-version-first: A site that has nothing to run, and to which the version has not
 *    been released, gets its last good release, or else the one that has worked at the others.
 */

import { isEqual } from '../../../core/base/equal.ts';
import { isUndone, type RolloutOrders } from '../../../core/model/rollouts/orders.ts';
import { isForEachPlace, OWN_NODES } from '../../../core/model/spec/replica-count.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type {
  InstanceRecord,
  RecordedRollback,
  ServiceRecord,
} from '../../../core/orchestrator/state/records.ts';
import { assignedVersion, sentGenerationOf } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { entriesOf, subjectOf } from '../../../releases/core/history.ts';
import { isLagging } from '../../../releases/core/site-record.ts';
import { currentSpecOf, isOutdatedInstance } from '../../applications/core/members.ts';
import { followOwnSwitch } from '../../maintenance/core/own-switches.ts';
import { withCurrentPriority } from '../../preemption/core/admission.ts';
import { applyDecision } from '../../reconcile/core/apply-decision.ts';
import { reviseAssignment } from '../../reconcile/core/services.ts';
import { parentVersionOf } from '../../rollouts/core/site-versions.ts';
import { currentVersion, isFallback, withMaximumOf } from '../../rollouts/core/versions.ts';
import { isWithheld } from '../../scheduling/core/confidential.ts';
import { shortReason } from '../../sites/core/own-overview.ts';
import { changeAtChild, problemAtChild } from '../../values/core/child-specs.ts';
import { withCurrentValues } from '../../values/core/earlier-specs.ts';
import {
  findFallback,
  findSiteGenerations,
  hasFallback,
  heldGenerationOf,
  membersAtSite,
  noteMigration,
  serviceOf,
} from './last-good.ts';
import {
  clusterOfInstance,
  findReleasedSites,
  keptOwnGeneration,
  ordersForChild,
  ordersOf,
  previousGenerationOf,
} from './orders.ts';
import { noteOwnArrival } from './own-verdicts.ts';
import { ChangedRollouts, RolloutTable, rolloutOf } from './records.ts';

export function updateAssignments(state: OrchestratorState, atMs: number, changes: Changes): void {
  const instances = new Set<InstanceRecord | undefined>();
  for (const id of changes.changedInstances) instances.add(state.instances.get(id));
  for (const id of changes.changedAssignments)
    for (const one of state.instancesOfAssignment(id)) instances.add(one);
  for (const subject of changes.part(ChangedRollouts)) {
    const rollout = state.part(RolloutTable).bySubject.get(subject);
    for (const { key } of rollout?.members ?? []) {
      const service = state.services.get(key);
      if (service) noteOwnArrival(state, service);
      for (const one of state.instancesOf(key)) instances.add(one);
    }
    if (rollout) followOwnSwitch(state, rollout);
  }
  for (const instance of [...instances]) {
    if (!instance || instance.leaving !== null || clusterOfInstance(state, instance) === '')
      continue;
    // A member that is updated or added ends the rollback of all (applications/retry-together).
    const members = instance.rollback ? [] : membersAtSite(state, instance);
    if (!members.some(({ rollback }) => rollback)) continue;
    storeRollback(state, instance, undefined, changes);
    for (const one of members) instances.add(one);
  }
  for (const instance of instances) {
    const service = instance && state.services.get(instance.service);
    if (!instance || !service || service.deleting || instance.leaving !== null) continue;
    const cluster = clusterOfInstance(state, instance);
    if (cluster !== '') updateAssignment({ state, service, instance, cluster, atMs, changes });
    else {
      instance.orders = undefined;
      instance.stays = findOwnStay(state, service, instance);
    }
  }
}

/** A replacement that has begun on the own nodes continues, as it does at a site. */
function findOwnStay(state: OrchestratorState, service: ServiceRecord, instance: InstanceRecord) {
  if (instance.stays === 'deselected') return instance.stays;
  if (keptOwnGeneration(state, service) === undefined) return undefined;
  const latest = state.successorOf(instance.id) ?? instance;
  return isOutdatedInstance(state, latest) ? 'behind' : undefined;
}

interface AssignmentUpdate {
  readonly state: OrchestratorState;
  readonly service: ServiceRecord;
  readonly instance: InstanceRecord;
  readonly cluster: string;
  readonly atMs: number;
  readonly changes: Changes;
}

function updateAssignment(update: AssignmentUpdate): void {
  const { changes, instance, state } = update;
  const set = Object.entries(followOrders(update)).filter(([, value]) => value !== undefined);
  const orders: RolloutOrders | undefined = set.length > 0 ? Object.fromEntries(set) : undefined;
  if (instance.rollback?.isSent) renewValues(update, instance.rollback.generation);
  if (orders?.released?.length !== 0 && instance.child !== null) noteMigration(state, instance);
  if (isEqual(orders, instance.orders)) return;
  instance.orders = orders;
  reviseAssignment(state, instance, changes);
}

/** Moves the instance to the generation on which it has to stay, if any. Returns its orders. */
function followOrders(update: AssignmentUpdate): RolloutOrders {
  const { cluster, instance, service, state } = update;
  const given = ordersForChild(ordersOf(state, service), cluster);
  const pins = given.pins?.map((one) => ({ ...one, version: toGeneration(service, one.version) }));
  const pin = pins?.find(({ site }) => site === '');
  if (pin) {
    instance.stays = 'pinned';
    if (instance.rollback) storeRollback(state, instance, undefined, update.changes);
    // Only the site knows whether it serves a later version, which makes the pin a rollback.
    const undone = { first: (pin.version ?? 0) + 1, last: Number.MAX_SAFE_INTEGER };
    if (!moveTo(update, pin.version)) return { released: [] };
    // A region sees no declarations, only the values that come with each assignment.
    if (pin.version && service.owner === 'parent') renewValues(update, pin.version);
    return { undone };
  }
  if (keepsRequestedRollback(update)) {
    instance.stays = 'rolledBack';
    if (service.restartedAt === service.generation)
      reviseAssignment(state, instance, update.changes);
    return { ...instance.orders, pins };
  }
  const isBehind =
    instance.stays === 'restoring'
      ? findFallback(state, instance) !== undefined
      : instance.stays === 'behind' && given.released?.length === 0;
  const isDeselected = instance.stays === 'deselected' && given.waves === 'running';
  if ((isBehind || isDeselected) && moveTo(update, heldGenerationOf(state, instance))) {
    // A region must not pass a version on that only some of its sites were allowed to run.
    const isUnproven = instance.generation > previousGenerationOf(state, service);
    // A superseded version may have been halted since its release.
    if (isDeselected && isUnproven) return { released: [], waves: 'running', pins };
    return { released: isUnproven ? [OWN_NODES] : undefined, pins };
  }
  if (!isDeselected) instance.stays = undefined;
  // Only an update in place can wait. Any other instance of a counted service is needed now.
  if (!isForEachPlace(currentSpecOf(service)) && instance.updatedSince === undefined) return {};
  const undone = toUndoneGenerations(service, given);
  const hasRollback = undone && sentGenerationOf(instance) > undone.last;
  const orders = ordersForSentVersion(update, { ...given, undone });
  const own = { hasFallback: undefined, rolledBack: undefined };
  return { ...orders, ...own, undone: hasRollback ? undone : undefined, pins };
}

/** Whether the current generation has only new settings (waves/rollback-is-wanted). */
function keepsRequestedRollback({ instance, service, state }: AssignmentUpdate): boolean {
  if (!instance.rollback?.isRequested || instance.generation === service.generation) return false;
  const entry = entriesOf(state, subjectOf(service)).at(-1);
  if (!entry || entry.version !== instance.release) return false;
  // A person who returns all sites to the release means this one too, but a failure does not.
  const isSameEntry = (entry.generations[service.key] ?? 0) <= instance.generation;
  return isSameEntry || instance.stays === 'rolledBack' || isFallback(currentVersion(service));
}

/** The site's rollback keeps the current limits too (preemption/rollback-keeps-priority). */
function renewValues(update: AssignmentUpdate, generation: number): void {
  const { changes, cluster, instance, service, state } = update;
  const earlier = withCurrentValues(state, service, generation, cluster);
  if (!earlier || problemAtChild(earlier, cluster) !== null) return;
  const spec = withCurrentPriority(state, service, withMaximumOf(currentSpecOf(service), earlier));
  if (changeAtChild(service.specs.get(generation) ?? spec, spec, cluster) === 'none') return;
  service.specs.set(generation, spec);
  reviseAssignment(state, instance, changes);
}

/** Records or ends the rollback of all members at the instance's site. */
export function storeRollback(
  state: OrchestratorState,
  instance: InstanceRecord,
  rollback: Omit<RecordedRollback, 'generation'> | undefined,
  changes: Changes,
): void {
  const generations = rollback && findSiteGenerations(state, instance, rollback.release);
  for (const one of membersAtSite(state, instance)) {
    const [before, generation] = [one.rollback, generations?.get(one)];
    one.rollback = rollback && generation ? { ...rollback, generation } : undefined;
    if (one.rollback) one.migratedGeneration = undefined;
    if (before?.isSent || one.rollback?.isSent) reviseAssignment(state, one, changes);
    // The reports until now are about another program (reports/ignore-stale).
    if (before?.isSent && !one.rollback) one.since = assignedVersion(one);
    changes.changedInstances.add(one.id);
    changes.changedServices.add(one.service);
  }
}

/** The orders in the instance's assignment, which are those of its rollback if that is sent. */
export function sentOrdersOf(state: OrchestratorState, instance: InstanceRecord) {
  const { orders, release: from = 0, rollback } = instance;
  if (!rollback?.isSent)
    return hasFallback(state, instance) ? { ...orders, hasFallback: true as const } : orders;
  const pins = orders?.pins && { pins: orders.pins };
  const version = sentGenerationOf(instance);
  if (rollback.generation >= version) return pins;
  const releases = { from, to: rollback.release };
  const rolledBack = { version, releases, reason: shortReason(rollback.reason) };
  return { ...pins, undone: { first: rollback.generation + 1, last: version }, rolledBack };
}

/** `given` is about the current version, which the site may not have been sent. */
function ordersForSentVersion(update: AssignmentUpdate, given: RolloutOrders): RolloutOrders {
  const { cluster, instance, service, state } = update;
  const [sent, previous] = [sentGenerationOf(instance), previousGenerationOf(state, service)];
  const isOutdated = isOutdatedInstance(state, instance);
  const isWithdrawn =
    isOutdated &&
    ((previous > 0 && sent > previous) || isUndone(sent, given)) &&
    changeAtChild(state.specOf(instance), currentSpecOf(service), cluster) === 'instances';
  if (isWithdrawn) return { ...instance.orders, released: [] };
  if (sent > previous || (given.undone && sent === service.generation))
    return isLagging(service) ? {} : given;
  // Sites that the version does not concern are sent nothing (values/affected-sites-only).
  const isUrgent = previous === service.generation ? undefined : instance.orders?.isUrgent;
  const released = isOutdated ? instance.orders?.released : undefined;
  return { waves: instance.orders?.waves && 'complete', released, isUrgent };
}

/** What the parent or this region has rolled back, in the numbers that the sites below know. */
function toUndoneGenerations(
  service: ServiceRecord,
  given: RolloutOrders,
): RolloutOrders['undone'] {
  if (service.owner === 'user') return given.undone;
  const { cause, sameAs } = currentVersion(service) ?? {};
  if (isLagging(service) && sameAs !== undefined && cause !== 'restart')
    return { first: sameAs + 1, last: service.generation - 1 };
  if (!given.undone) return undefined;
  const undone = [0, ...(service.versions ?? []).map(({ generation }) => generation)].filter(
    (one) => isUndone(parentVersionOf(service, one) ?? 0, given),
  );
  return undone.length > 0 ? { first: Math.min(...undone), last: Math.max(...undone) } : undefined;
}

/** Converts the version of a pin. Returns 0 if this region does not have that version. */
function toGeneration(service: ServiceRecord, version: number | null): number | null {
  if (version === null || service.owner === 'user') return version;
  return service.versions?.findLast((one) => one.parentVersion === version)?.generation ?? 0;
}

/** Returns false if the generation is not available for the site. Null removes the instance. */
function moveTo(update: AssignmentUpdate, generation: number | null): boolean {
  const { atMs, changes, cluster, instance, service, state } = update;
  if (generation === instance.generation) return true;
  const author = { atMs, term: 0, leader: state.name, votes: [] };
  const { id } = instance;
  if (generation === null) {
    applyDecision(state, { do: 'stop', instance: id, leaving: 'scaling' }, author, changes);
    return true;
  }
  const spec = withCurrentValues(state, service, generation, cluster);
  if (!spec || problemAtChild(spec, cluster) !== null) return false;
  if (isWithheld(state, spec, service, cluster)) return false;
  service.specs.set(generation, spec);
  applyDecision(state, { do: 'adopt', instance: id, generation }, author, changes);
  return true;
}

/** Answers a site that has nothing to run (waves/last-good-first, waves/working-version-first). */
export function keepBehind(state: OrchestratorState, id: string, changes: Changes): void {
  const instance = state.instances.get(id);
  if (!instance || instance.stays) return;
  if (instance.rollback) {
    storeRollback(state, instance, { ...instance.rollback, isSent: true }, changes);
    return;
  }
  const cluster = clusterOfInstance(state, instance);
  const fallback = findFallback(state, instance);
  const isComplete =
    fallback &&
    [...fallback].every(([one, generation]) => {
      const spec = withCurrentValues(state, serviceOf(state, one), generation, cluster);
      return spec && problemAtChild(spec, cluster) === null;
    });
  for (const one of membersAtSite(state, instance)) {
    if (isComplete === false) one.goodRelease = undefined;
    // A site waits until an assignment has no fallback.
    reviseAssignment(state, one, changes);
  }
  holdMembers(state, instance, isComplete ? 'restoring' : 'behind', changes);
}

/** Returns the members at the instance's site to their `heldGenerationOf`. */
function holdMembers(
  state: OrchestratorState,
  instance: InstanceRecord,
  stays: 'behind' | 'restoring',
  changes: Changes,
): void {
  for (const one of membersAtSite(state, instance)) {
    one.stays ??= stays;
    changes.changedInstances.add(one.id);
    changes.changedServices.add(one.service);
  }
}

/**
 * Delivers a change of values to the sites that may not have the current program: to pinned and
 * rolled back sites, and to a held site if it is the only one affected. A wider change has to pass
 * the waves.
 */
export function passValuesOn(
  state: OrchestratorState,
  service: ServiceRecord,
  isChangedAt: (cluster: string) => boolean,
  changes: Changes,
): void {
  const rollout = rolloutOf(state, service);
  const isAffected = (one: InstanceRecord) => {
    const cluster = clusterOfInstance(state, one);
    return cluster !== '' && isChangedAt(cluster);
  };
  for (const one of state.instancesOf(service.key))
    if (one.rollback?.isSent && isAffected(one)) {
      reviseAssignment(state, one, changes);
      changes.changedInstances.add(one.id);
    }
  if (!rollout || (rollout.pins.length === 0 && !findReleasedSites(rollout))) return;
  const affected = state.instancesOf(service.key).filter(isAffected);
  const isUnreleased = (one: InstanceRecord) => {
    const previous = previousGenerationOf(state, serviceOf(state, one));
    const isHeld = one.generation <= previous || one.orders?.released?.length === 0;
    return isHeld && !one.rollback?.isRequested && heldGenerationOf(state, one) <= previous;
  };
  const mayStayBehind = (one: InstanceRecord) =>
    rollout.cause === 'update' &&
    affected.length === 1 &&
    membersAtSite(state, one).every(isUnreleased);
  for (const instance of affected.filter((one) => one.stays === 'pinned' || mayStayBehind(one))) {
    const cluster = clusterOfInstance(state, instance);
    const generation = instance.stays ? instance.generation : heldGenerationOf(state, instance);
    const spec = withCurrentValues(state, service, generation, cluster);
    if (!spec || problemAtChild(spec, cluster) !== null) continue;
    if (changeAtChild(service.specs.get(generation) ?? spec, spec, cluster) === 'none') continue;
    service.specs.set(generation, spec);
    holdMembers(state, instance, 'behind', changes);
    reviseAssignment(state, instance, changes);
  }
}
