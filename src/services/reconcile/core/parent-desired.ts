/** Applies the desired state that the parent has sent to this cluster (ADR 0003). */

import { must } from '../../../core/base/assert.ts';
import { levelOf } from '../../../core/base/ids.ts';
import { parentKey } from '../../../core/base/parent-key.ts';
import type { SentAssignment } from '../../../core/model/messages/messages.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { Command } from '../../../core/orchestrator/state/commands.ts';
import type { ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { declareBackups } from '../../../data/core/backup-orders.ts';
import { takeKnownVolumes } from '../../../data/core/data-decisions.ts';
import {
  forgetHistory,
  openHistory,
  servicesOf,
  subjectOf,
} from '../../../releases/core/history.ts';
import {
  type AssignedMember,
  followParentApplication,
  startFromAbsence,
} from '../../applications/core/site-history.ts';
import { applyVersionDecision } from '../../applications/core/verdicts.ts';
import { passOrderOn } from '../../live-migration/core/live-move-requests.ts';
import {
  awaitsSwitch,
  hasSiblingReturned,
  isSwitching,
  isUrgent,
  membersWith,
  pendingMembersOf,
  setPendingAside,
} from '../../maintenance/core/switches.ts';
import { skipSilent } from '../../rollouts/core/silent-sites.ts';
import { findRejectedFallback, followParentVersions } from '../../rollouts/core/site-versions.ts';
import { followParentStop } from '../../rollouts/core/stop-requests.ts';
import { isOnTrial, isRollbackManual } from '../../rollouts/core/versions.ts';
import { activeAssignments, recountReplicas } from './assignments.ts';
import {
  addService,
  applicationKeyOf,
  finishAssignment,
  finishService,
  markDeleting,
  reviseAssignment,
  specOfAssignment,
} from './services.ts';

type ParentDesired = Extract<Command, { type: 'parentDesired' }>;

export function applyParentDesired(
  state: OrchestratorState,
  command: ParentDesired,
  atMs: number,
  changes: Changes,
): void {
  /** The assignments in this command, for each service that it changes. */
  const received = new Map<ServiceRecord, SentAssignment[]>();
  const newIds = new Set(
    command.set.flatMap(({ id }) => (state.serviceOfAssignment(id) ? [] : id)),
  );
  for (const sent of command.set) {
    const service = findOrAddService(state, sent, atMs);
    storeAssignment(state, service, sent, changes);
    if (!received.get(service)?.push(sent)) received.set(service, [sent]);
  }
  const withdrawn = new Set(command.withdrawn);
  const unused = new Set(command.unused);
  for (const id of removedIds(state, command)) {
    const service = state.serviceOfAssignment(id);
    if (!service) continue;
    const removal = unused.has(id) ? 'unused' : withdrawn.has(id) ? 'withdrawn' : 'deleted';
    must(service.assignments?.get(id), id).removal = removal;
    changes.changedAssignments.add(id);
    finishAssignment(state, id, changes);
    if (!received.has(service)) received.set(service, []);
  }
  const switching = [...received.keys()].filter((service) =>
    membersWith(state, service).some((one) => isSwitching(state, one)),
  );
  followAssignments(state, received, newIds, atMs, changes);
  for (const service of switching) {
    const pending = pendingMembersOf(state, service);
    // The trial would otherwise continue with a mix of two releases, and record it as working.
    if (pending.some((one) => hasSiblingReturned(state, one))) continue;
    if (pending.some((one) => awaitsSwitch(state, one)) && !pending.some(isUrgent))
      setPendingAside(state, service, atMs, changes); // maintenance/no-overlapping-switches
  }
  changes.hasNewNodeContents ||= state.upstream === null;
  state.upstream = { epoch: command.epoch, version: command.version };
}

/** Updates the versions of the services in `received`, and then their applications. */
function followAssignments(
  state: OrchestratorState,
  received: ReadonlyMap<ServiceRecord, readonly SentAssignment[]>,
  newIds: ReadonlySet<string>,
  atMs: number,
  changes: Changes,
): void {
  const applications = new Set<string | undefined>();
  for (const [service, [sent]] of received) {
    applications.add(service.application);
    const active = activeAssignments(service);
    // The parent may have deleted the service and applied another one with the same name
    // (reconcile/deleted-stays-deleted).
    if (sent && active.every(({ id }) => newIds.has(id))) {
      service.versions = service.rejected = service.pendingSwitch = undefined;
      state.setApplication(service, applicationKeyOf(service.key, sent.spec));
      applications.add(service.application);
    }
    if (active.length > 0) service.deleting = false;
    else if (!service.deleting) markDeleting(service, changes);
  }
  for (const subject of new Set([...received.keys()].map(subjectOf)))
    if (servicesOf(state, subject).every(({ versions }) => !versions))
      forgetHistory(state, subject);
  for (const [service, assignments] of received)
    endWithdrawnTrial(state, service, assignments, atMs, changes);
  const updates: AssignedMember[] = [];
  for (const [service, assignments] of received) {
    const { generation, rejected } = service;
    changes.changedServices.add(service.key);
    const [sent] = assignments;
    if (sent)
      startFromAbsence(state, service, { spec: specOfAssignment(sent.spec), atMs }, changes);
    if (!service.deleting) followParentVersions(state, service, assignments, atMs, changes);
    followParentRelease(state, service, assignments);
    updates.push({ service, before: { generation, rejected } });
    recountReplicas(service);
    finishService(state, service.key, changes);
  }
  for (const key of applications) {
    const members = updates.filter(({ service }) => service.application === key);
    if (key !== undefined) followParentApplication(state, { key, updates: members }, atMs, changes);
  }
}

/** The assignments that stay on an earlier generation, as beside a canary, do not count. */
function followParentRelease(
  state: OrchestratorState,
  service: ServiceRecord,
  received: readonly SentAssignment[],
): void {
  const sent = received.findLast(
    ({ id }) => service.assignments?.get(id)?.generation === undefined,
  );
  if (sent?.release !== undefined)
    openHistory(state, subjectOf(service)).assigned = {
      version: sent.release,
      commit: sent.commit,
    };
}

/**
 * Rolls back the version on trial if the parent has withdrawn it in favour of a program that this
 * site will not try again (site-versions/fallback-is-no-retry).
 */
function endWithdrawnTrial(
  state: OrchestratorState,
  service: ServiceRecord,
  received: readonly SentAssignment[],
  atMs: number,
  changes: Changes,
): void {
  const { generation, key, parentVersion = 0 } = service;
  const isRejected = (sent: SentAssignment) =>
    (sent.version ?? 0) > parentVersion && findRejectedFallback(service, sent) !== undefined;
  if (!isOnTrial(service) || isRollbackManual(service) || !received.some(isRejected)) return;
  const reason = 'the parent has rolled it back';
  applyVersionDecision(
    state,
    { do: 'failVersion', service: key, generation, reason },
    atMs,
    changes,
  );
}

function findOrAddService(
  state: OrchestratorState,
  sent: SentAssignment,
  atMs: number,
): ServiceRecord {
  const key = parentKey(sent.service, levelOf(sent.id) + 1);
  const known = state.serviceOfAssignment(sent.id) ?? state.services.get(key);
  if (known) return known;
  const spec = specOfAssignment(sent.spec);
  const added = addService(state, {
    key,
    service: sent.service,
    owner: 'parent',
    labels: {},
    spec,
    atMs,
  });
  added.parentRestart = sent.restart;
  return added;
}

/** Stores everything but the spec and the version, which `followParentVersions` handles. */
function storeAssignment(
  state: OrchestratorState,
  service: ServiceRecord,
  sent: SentAssignment,
  changes: Changes,
): void {
  const { allowedCopies, id, isStaging, near, node, replaces, spec, version = 0 } = sent;
  const assignment = service.assignments?.get(id) ?? { id, version, copies: 1 };
  state.addAssignment(service, assignment);
  const hasNewNode = assignment.node !== node;
  const hasNewUrgency = (assignment.activation === 'now') !== (sent.activation === 'now');
  for (const instance of state.instancesOfAssignment(id)) {
    if (isStaging && instance.child === null) instance.isStaging = true;
    if (hasNewNode || (hasNewUrgency && instance.isStaging))
      reviseAssignment(state, instance, changes);
  }
  // The parent may want the assignment again before its last instance is gone.
  assignment.removal = undefined;
  assignment.isStaging = isStaging;
  assignment.activation = sent.activation;
  if (sent.activation === 'held' || sent.orders?.waves) service.mayBeHeld = true;
  if ((sent.skips ?? 0) > (assignment.skips ?? 0))
    skipSilent(state, state.instancesOfAssignment(id), changes);
  assignment.skips = sent.skips;
  assignment.node = node;
  assignment.near = near;
  assignment.replaces = replaces ?? assignment.replaces;
  assignment.allowedCopies = spec.selfOrganising && allowedCopies;
  if (!spec.autoscale) {
    assignment.copies = Math.max(1, Math.min(assignment.copies, assignment.allowedCopies ?? 1));
    assignment.lastCountChange = undefined;
  }
  service.allowedCopies = isForEachPlace(spec) ? allowedCopies : undefined;
  if (version >= (service.parentVersion ?? 0) || isForEachPlace(spec))
    service.parentOrders = sent.orders;
  passOrderOn(state, assignment, sent.migration, changes);
  followParentStop(state, service, sent.stop, changes);
  takeKnownVolumes(state, service, sent.knownVolumes, changes);
  declareBackups(state, [service], sent.backup ?? [], changes);
  changes.changedAssignments.add(id);
}

function removedIds(state: OrchestratorState, { all, set, unset }: ParentDesired): string[] {
  const wanted = new Set(set.map(({ id }) => id));
  const ids = all
    ? [...state.services.values()].flatMap(({ assignments }) => [...(assignments?.keys() ?? [])])
    : unset;
  return ids.filter((id) => !wanted.has(id));
}
