/** Applies the desired state that the parent has sent to this cluster (ADR 0006). */

import { must } from '../../../core/base/assert.ts';
import { levelOf } from '../../../core/base/ids.ts';
import { parentKey } from '../../../core/base/parent-key.ts';
import type { SentAssignment } from '../../../core/model/messages/messages.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import { changeOf, isSameProgram } from '../../../core/model/spec/spec-change.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { Command } from '../../../core/orchestrator/state/commands.ts';
import type { AssignmentRecord, ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { declareBackups } from '../../../data/core/backup-orders.ts';
import { takeKnownVolumes } from '../../../data/core/data-decisions.ts';
import {
  findHistory,
  forgetHistory,
  openHistory,
  servicesOf,
  subjectOf,
} from '../../../releases/core/history.ts';
import { isLagging } from '../../../releases/core/site-record.ts';
import type { WantedChange } from '../../../releases/core/wanted.ts';
import { followWanted, isWantedProgram, stageMember, want } from '../../../releases/core/wanted.ts';
import { followParentApplication, startFromAbsence } from '../../applications/core/site-history.ts';
import { passOrderOn } from '../../live-migration/core/live-move-requests.ts';
import { skipSilent } from '../../rollouts/core/silent-sites.ts';
import { followParentStop } from '../../rollouts/core/stop-requests.ts';
import { unusedGeneration, versionOf } from '../../rollouts/core/versions.ts';
import { activeAssignments, recountReplicas, wantedSpec } from './assignments.ts';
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
  followAssignments(state, storeAssignments(state, command, atMs, changes), atMs, changes);
}

interface ReceivedAssignments {
  /** The assignments in the command, for each service that it changes. */
  readonly received: ReadonlyMap<ServiceRecord, readonly SentAssignment[]>;
  readonly newIds: ReadonlySet<string>;
}

export function storeAssignments(
  state: OrchestratorState,
  command: ParentDesired,
  atMs: number,
  changes: Changes,
): ReceivedAssignments {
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
  changes.hasNewNodeContents ||= state.upstream === null;
  state.upstream = { epoch: command.epoch, version: command.version };
  return { received, newIds };
}

/** The log of an earlier data format is replayed with the rules that it was written under. */
const SITE_RULES = { want, followWanted };
export type SiteRules = typeof SITE_RULES;

/** Updates the versions of the services in `received`, and then their applications. */
export function followAssignments(
  state: OrchestratorState,
  { newIds, received }: ReceivedAssignments,
  atMs: number,
  changes: Changes,
  rules = SITE_RULES,
): void {
  const applications = new Set<string | undefined>();
  for (const [service, [sent]] of received) {
    applications.add(service.application);
    const active = activeAssignments(service);
    // The parent may have deleted the service and applied another one with the same name
    // (reconcile/deleted-stays-deleted).
    if (sent && active.every(({ id }) => newIds.has(id))) {
      service.versions = service.wanted = service.pendingSwitch = undefined;
      state.setApplication(service, applicationKeyOf(service.key, sent.spec));
      applications.add(service.application);
    }
    if (active.length > 0) service.deleting = false;
    else if (!service.deleting) markDeleting(service, changes);
  }
  const releases = new Map<string, number | undefined>();
  for (const subject of new Set([...received.keys()].map(subjectOf))) {
    if (servicesOf(state, subject).every(({ versions }) => !versions))
      forgetHistory(state, subject);
    releases.set(subject, findHistory(state, subject)?.assigned?.version);
  }
  const demands = new Map<ServiceRecord, WantedChange>();
  for (const [service, assignments] of received) {
    changes.changedServices.add(service.key);
    const [sent] = assignments;
    if (sent)
      startFromAbsence(state, service, { spec: specOfAssignment(sent.spec), atMs }, changes);
    if (!service.deleting)
      demands.set(service, followParentVersions(state, service, assignments, atMs, changes, rules));
    followParentRelease(state, service, assignments);
    recountReplicas(service);
    finishService(state, service.key, changes);
  }
  for (const key of applications)
    if (key !== undefined) followParentApplication(state, key, atMs, changes);
  for (const [subject, before] of releases) {
    const isSameRelease = !!before && before === findHistory(state, subject)?.assigned?.version;
    rules.followWanted(
      state,
      servicesOf(state, subject),
      { demands, isSameRelease, atMs },
      changes,
    );
  }
}

/**
 * Makes the highest version among the service's assignments its wanted version. Assignments with
 * an earlier one stay on their program. `received` are the assignments that have just arrived.
 */
function followParentVersions(
  state: OrchestratorState,
  service: ServiceRecord,
  received: readonly SentAssignment[],
  atMs: number,
  changes: Changes,
  rules: SiteRules,
): WantedChange {
  const sentById = new Map(received.map((sent) => [sent.id, sent]));
  const active = activeAssignments(service);
  const assignedVersion = ({ id, version }: AssignmentRecord) =>
    sentById.get(id)?.version ?? version;
  const highest = active.reduce((most, one) => Math.max(most, assignedVersion(one)), 0);
  const newest = received.findLast(({ version = 0 }) => version === highest);
  const before = service.generation;
  const demand = newest ? rules.want(state, service, newest, atMs, changes) : 'nothing';
  const isMoved = service.generation !== before || (demand !== 'nothing' && isLagging(service));
  const behind = active.filter(({ generation }) => generation !== undefined);
  for (const assignment of active) {
    if (isMoved) assignment.generation ??= before;
    const sent = sentById.get(assignment.id);
    if (!sent) continue;
    const isCurrent = assignedVersion(assignment) === highest || isWantedProgram(service, sent);
    assignment.generation = isCurrent ? undefined : keepEarlierSpec(service, assignment, sent);
    assignment.version = assignedVersion(assignment);
  }
  // These would otherwise be updated to a current version that they were never sent.
  if (demand !== 'nothing' && behind.some(({ generation }) => generation === undefined))
    stageMember(state, service, true, atMs, changes);
  if (active.some(({ generation }) => generation === undefined)) return demand;
  // The parent has removed the only assignments with the current version, such as a canary.
  const latest = must(
    active.find(({ version }) => version === highest),
    'an assignment',
  );
  const { generation } = latest;
  const spec = wantedSpec(service, latest);
  rules.want(state, service, { spec, version: highest }, atMs, changes);
  stageMember(state, service, true, atMs, changes);
  for (const one of active) if (one.generation === generation) one.generation = undefined;
  return 'retry';
}

/**
 * Returns the generation for an assignment with an earlier version, and stores its spec if needed.
 */
function keepEarlierSpec(
  service: ServiceRecord,
  { generation, version }: AssignmentRecord,
  sent: SentAssignment,
): number {
  if (generation !== undefined && version === sent.version && service.specs.has(generation)) {
    const isRolledBack = versionOf(service, generation)?.sameAs !== undefined;
    if (isRolledBack || isSameProgram(must(service.specs.get(generation), 'spec'), sent.spec))
      return generation;
  }
  const spec = specOfAssignment(sent.spec);
  for (const [known, stored] of service.specs)
    if (known !== service.generation && changeOf(stored, spec) === 'none') return known;
  const added = unusedGeneration(service);
  service.specs.set(added, spec);
  return added;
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
  if (version >= (service.wanted?.version ?? 0) || isForEachPlace(spec))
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
