/**
 * Applies the decisions of a round. Each decision is rechecked against the current state, and
 * skipped if it is no longer valid.
 */

import { must, unreachable } from '../../../core/base/assert.ts';
import { assignmentIdOf, levelOf } from '../../../core/base/ids.ts';
import type {
  DecidedBy,
  DecisionCause,
  PlacementFacts,
} from '../../../core/model/views/decisions.ts';
import { dedicationOf } from '../../../core/orchestrator/children/dedication.ts';
import { noteStop } from '../../../core/orchestrator/children/instance-events.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { Decision, VersionDecision } from '../../../core/orchestrator/state/commands.ts';
import type { InstanceRecord, ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { admits, ownNamespaceOf } from '../../../core/placement/dedication.ts';
import { exceedsQuota, releasePlace, reservePlace } from '../../../core/quotas/allowed-copies.ts';
import { claimVolumes, keepVolumes, leaveVolumes } from '../../../data/core/claims.ts';
import { findVolumeConflict } from '../../../data/core/volume-conflict.ts';
import { isRemoved } from '../../applications/core/members.ts';
import { isLocalPlace } from '../../applications/core/switchover.ts';
import { applyScale } from '../../autoscaling/core/scale-group.ts';
import {
  awaitMachine,
  beginTransfer,
  switchOver,
} from '../../live-migration/core/live-move-requests.ts';
import { beginSwitch } from '../../maintenance/core/switches.ts';
import { eventsOfPreemption, notePreemption } from '../../preemption/core/displaced.ts';
import {
  awaitVictims,
  endPreemption,
  findVictims,
  releaseWaiting,
} from '../../preemption/core/evictions.ts';
import { isStaying, priorityOf } from '../../preemption/core/occupants.ts';
import { setSwitching } from '../../rollouts/core/silent-sites.ts';
import { addOpenPorts } from '../../rollouts/core/trial-ports.ts';
import {
  applyUserDecision,
  countAddition,
  exceedsMax,
  isNeeded,
  redirectUsers,
} from '../../self-organising/core/apply-users.ts';
import { noteSentSecrets } from '../../sites/core/sent-secrets.ts';
import { setLock } from '../../update-locks/core/closings.ts';
import { setDeselected } from '../../waves/core/deselected-sites.ts';
import { ownGenerationOf } from '../../waves/core/own-release.ts';
import { applyOwnVerdict } from '../../waves/core/own-verdicts.ts';
import { giveUpMove } from './give-up-move.ts';
import { adoptInstance, finishAssignment, finishService, reviseAssignment } from './services.ts';

/**
 * How many stopped instances are remembered for each child. A child that has missed more gets its
 * whole desired state.
 */
const UNSET_REMEMBERED = 256;

/** Who made a decision, and when. */
interface DecisionAuthor extends DecidedBy {
  readonly atMs: number;
}

export function applyDecision(
  state: OrchestratorState,
  decision: Exclude<
    Decision,
    VersionDecision | { do: 'keepBehind' | 'setGoodRelease' | 'setRollback' }
  >,
  decider: DecisionAuthor,
  changes: Changes,
): void {
  const { atMs } = decider;
  if (exceedsQuota(state, decision)) {
    changes.capacityFreed = true;
    return;
  }
  switch (decision.do) {
    case 'create':
      createInstance(state, decision, decider, changes);
      return;
    case 'setDeselected':
      setDeselected(state, decision, changes);
      return;
    case 'judgeOwnNodes':
      applyOwnVerdict(state, decision, changes);
      return;
    case 'addOpenPorts':
      addOpenPorts(state, decision, changes);
      return;
    case 'setSwitching':
      setSwitching(state, decision, changes);
      return;
    case 'setHalt':
      applyHalt(state, decision, changes);
      return;
    case 'endPreemption':
      endPreemption(state, decision, changes);
      return;
    case 'setLock':
      setLock(state, decision, changes);
      return;
    case 'evict':
      evictVictims(state, decision, atMs, changes);
      return;
    case 'scale':
      applyScale(state, decision, atMs, changes);
      return;
    case 'moveUsers':
    case 'settleMoves':
    case 'setShare':
    case 'confirmShare':
      applyUserDecision(state, decision, atMs, changes);
      return;
    default:
      changeInstance(state, decision, decider, changes);
  }
}

type InstanceDecision = Extract<
  Decision,
  {
    do:
      | 'place'
      | 'activate'
      | 'commitStart'
      | 'unplace'
      | 'stop'
      | 'forget'
      | 'lose'
      | 'regain'
      | 'giveUpMove'
      | 'forgetTarget'
      | 'beginTransfer'
      | 'switchOver'
      | 'adopt'
      | 'keepVolumes';
  }
>;

function changeInstance(
  state: OrchestratorState,
  decision: InstanceDecision,
  decider: DecisionAuthor,
  changes: Changes,
): void {
  const instance = state.instances.get(decision.instance);
  if (!instance) {
    if (decision.do === 'place') changes.capacityFreed = true;
    return;
  }
  switch (decision.do) {
    case 'place':
      if (instance.leaving !== null || instance.child !== null) {
        changes.capacityFreed = true;
        return;
      }
      adjustStaging(state, instance, decision);
      addToDesiredState(state, instance, decision, decider, changes);
      break;
    case 'activate':
      activateInstance(state, instance, changes);
      break;
    case 'commitStart':
      if (instance.replaces === null) instance.startsBeside = undefined;
      else instance.isCommitted = true;
      break;
    case 'unplace':
      if (instance.leaving !== null || instance.child === null) return;
      if (decision.preemption) notePreemption(state, instance, decision.preemption);
      unplaceInstance(state, instance, changes);
      break;
    case 'stop':
      if (instance.leaving !== null && !isHurried(instance, decision)) return;
      if (decision.leaving === 'idle' && isNeeded(state, instance)) return;
      stopInstance(state, instance, decision, changes);
      break;
    case 'forget':
      if (instance.leaving === null) return;
      forgetInstance(state, instance, changes);
      break;
    case 'lose':
      if (instance.lost || instance.leaving !== null || instance.child === null) return;
      instance.lost = true;
      changes.event(`instance/${instance.id}`, describeLoss(instance, decision), 'warning');
      break;
    case 'regain':
      instance.lost = false;
      changes.event(`instance/${instance.id}`, `is back on ${instance.child}`);
      break;
    case 'giveUpMove':
      giveUpMove(state, instance, decision.problem, changes);
      break;
    case 'forgetTarget':
      forgetFinishedMove(state, instance);
      reviseAssignment(state, instance, changes);
      break;
    case 'beginTransfer':
      beginTransfer(state, instance, decider.atMs, changes);
      break;
    case 'switchOver':
      switchOver(state, instance, { atMs: decider.atMs, pauseMs: decision.pauseMs }, changes);
      break;
    case 'adopt':
      if (instance.leaving !== null) return;
      adoptInstance(state, instance, decision, changes);
      noteStart(state, instance);
      claimVolumes(state, instance, decider.atMs);
      break;
    case 'keepVolumes':
      keepVolumes(state, instance);
      break;
    default:
      unreachable(decision);
  }
  markChanged(instance, decider.atMs, changes);
}

function activateInstance(state: OrchestratorState, instance: InstanceRecord, changes: Changes) {
  instance.isStaging = instance.startsBeside = instance.isCommitted = undefined;
  noteStart(state, instance);
  reviseAssignment(state, instance, changes);
}

function markChanged(instance: InstanceRecord, atMs: number, changes: Changes): void {
  instance.changedAtMs = atMs;
  changes.changedServices.add(instance.service);
  changes.changedInstances.add(instance.id);
  if (instance.replaces !== null) changes.changedInstances.add(instance.replaces);
}

/** How an instance is staged depends on the place that was found for it. */
function adjustStaging(
  state: OrchestratorState,
  instance: InstanceRecord,
  decision: Extract<Decision, { do: 'place' }>,
): void {
  if (decision.isStaging) [instance.isStaging, instance.startsBeside] = [true, undefined];
  // A site orders the members of an application itself.
  else if (instance.startsBeside && !isLocalPlace(state, decision.child))
    instance.isStaging = instance.startsBeside = undefined;
}

function applyHalt(
  state: OrchestratorState,
  { instance: id, reason }: Extract<Decision, { do: 'setHalt' }>,
  changes: Changes,
): void {
  const instance = state.instances.get(id);
  if (!instance) return;
  instance.haltReason = reason;
  if (reason === undefined) changes.changedInstances.add(id);
  changes.changedServices.add(instance.service);
}

/** Records which generation may have touched the data (site-versions/resume-before-update). */
function noteStart(state: OrchestratorState, instance: InstanceRecord): void {
  if (instance.isStaging || instance.child === null) return;
  const service = state.services.get(instance.service);
  const isOnNode = state.children.get(instance.child)?.record.kind === 'node';
  if (
    isOnNode &&
    service &&
    (ownGenerationOf(state, service) ?? service.generation) === instance.generation
  ) {
    service.isArriving = undefined;
    beginSwitch(state, service);
  }
  const assignment = state.assignmentOf(instance);
  if (assignment) assignment.startedGeneration = instance.generation;
}

/** Stops the victims of a staged instance, or unplaces it if it may no longer preempt them. */
function evictVictims(
  state: OrchestratorState,
  decision: Extract<Decision, { do: 'evict' }>,
  atMs: number,
  changes: Changes,
): void {
  const instance = state.instances.get(decision.instance);
  if (!instance?.displaces || instance.leaving !== null || instance.child === null) return;
  const { child, displaces, id } = instance;
  const victims = findVictims(state, instance, child, displaces)?.filter(isStaying);
  if (!victims) unplaceInstance(state, instance, changes);
  const preemption = { by: id, priority: priorityOf(state, instance), atMs };
  for (const victim of victims ?? []) {
    notePreemption(state, victim, preemption);
    // The successor may still be downloading (site-versions/resume-before-update).
    if (state.successorOf(victim.id)) noteStart(state, victim);
    stopInstance(state, victim, { do: 'stop', instance: victim.id, leaving: 'preempted' }, changes);
    changes.events.push(...eventsOfPreemption(victim.id, preemption, `node/${child}`));
  }
  for (const one of [instance, ...(victims ?? [])]) {
    one.changedAtMs = atMs;
    changes.changedServices.add(one.service);
    changes.changedInstances.add(one.id);
  }
}

function describeLoss({ child }: InstanceRecord, loss: Extract<Decision, { do: 'lose' }>): string {
  return `lost: ${loss.hasLostNode ? 'its node at ' : ''}${child} is offline`;
}

/** Unplaces an instance that its child has refused. */
function unplaceInstance(
  state: OrchestratorState,
  instance: InstanceRecord,
  changes: Changes,
): void {
  const assignment = state.assignmentOf(instance);
  // A version that a node has refused is not one to resume.
  if (assignment?.startedGeneration === instance.generation)
    assignment.startedGeneration = undefined;
  leaveVolumes(state, instance, true);
  removeFromDesiredState(state, instance, changes);
  releaseWaiting(state, instance, changes);
  instance.displaces = instance.lockClosings = undefined;
  state.assign(instance, null);
  forgetFinishedMove(state, instance);
  state.setMove(instance, null); // it has no place that it could leave
  if (instance.migration?.role === 'source') instance.migration = undefined;
}

function stopInstance(
  state: OrchestratorState,
  instance: InstanceRecord,
  decision: Extract<Decision, { do: 'stop' }>,
  changes: Changes,
): void {
  noteStop(state, instance, decision.leaving, changes);
  leaveVolumes(state, instance, false);
  if (decision.leaving === 'updating') reservePlace(state, instance);
  const service = state.services.get(instance.service);
  const isOnNode = state.children.get(instance.child ?? '')?.record.kind === 'node';
  if (
    service &&
    isOnNode &&
    decision.leaving === 'updating' &&
    isReplacedFor(state, instance, service)
  )
    beginSwitch(state, service);
  instance.leaving = decision.leaving;
  redirectUsers(state, instance);
  if (decision.leaving === 'idle') endIdle(state, instance);
  removeFromDesiredState(state, instance, changes, decision);
}

/** A newer version may have arrived since the leader decided to stop the instance. */
function isReplacedFor(state: OrchestratorState, { id }: InstanceRecord, service: ServiceRecord) {
  const successor = state.successorOf(id);
  return successor ? successor.generation === service.generation : isRemoved(service);
}

/**
 * Stops all remaining instances of a deleted service at once, so that a new service with the same
 * key cannot adopt them (reconcile/deleted-stays-deleted).
 */
export function stopDeletedInstances(
  state: OrchestratorState,
  key: string,
  atMs: number,
  changes: Changes,
): void {
  const leaving = 'deleting';
  for (const instance of state.instancesOf(key)) {
    if (instance.leaving === null || instance.leaving === 'idle') {
      stopInstance(state, instance, { do: 'stop', instance: instance.id, leaving }, changes);
      instance.changedAtMs = atMs;
    }
    instance.leaving = leaving;
    changes.changedInstances.add(instance.id);
  }
}

/** Whether an instance that is waiting for its last user must now stop immediately. */
function isHurried({ leaving }: InstanceRecord, decision: Decision): boolean {
  return leaving === 'idle' && decision.do === 'stop' && decision.leaving !== 'idle';
}

/** Scales the service down by one when an idle instance ends. */
function endIdle(state: OrchestratorState, instance: InstanceRecord): void {
  const service = must(state.services.get(instance.service), `service ${instance.service}`);
  const assignment = state.assignmentOf(instance);
  if (service.deleting || assignment?.removal) return;
  service.replicas -= 1;
  if (assignment) assignment.copies -= 1;
}

/** Removes an instance whose child has confirmed that it is gone. */
function forgetInstance(
  state: OrchestratorState,
  instance: InstanceRecord,
  changes: Changes,
): void {
  if (instance.child !== null) changes.changedChildren.add(instance.child);
  changes.capacityFreed = true;
  const successors = state.successorsOf(instance.id);
  releaseWaiting(state, instance, changes);
  state.removeInstance(instance);
  changes.removedInstances.push(instance.id);
  for (const other of successors)
    if (other.service === instance.service && other.child === null)
      forgetFinishedMove(state, other);
  finishAssignment(state, assignmentIdOf(instance.id) ?? '', changes);
  finishService(state, instance.service, changes);
}

/**
 * Clears a successor's move target once the old instance has been ordered to stop. If the
 * successor's node is lost later, it can then be placed anywhere.
 */
function forgetFinishedMove(state: OrchestratorState, instance: InstanceRecord): void {
  const old = instance.replaces === null ? undefined : state.instances.get(instance.replaces);
  if (old && old.leaving === null) return;
  instance.target = null;
  instance.avoid = null;
}

function createInstance(
  state: OrchestratorState,
  decision: Extract<Decision, { do: 'create' }>,
  decider: DecisionAuthor,
  changes: Changes,
): void {
  const { atMs } = decider;
  const service = state.services.get(decision.service);
  const assignment = state.assignmentOf(decision);
  if (
    !service?.specs.has(decision.generation) ||
    service.deleting ||
    decision.generation < (service.firstGeneration ?? 0) ||
    (service.owner === 'parent' && (!assignment || assignment.removal)) ||
    decision.number < state.nextNumber ||
    (decision.replaces === null && exceedsMax(service, assignment, decision.addition))
  ) {
    if (decision.child !== null) changes.capacityFreed = true;
    // A move may have taken the number since the round, so the service is decided again.
    if (service && decision.number < state.nextNumber) changes.changedServices.add(service.key);
    return;
  }
  state.nextNumber = decision.number + 1;
  releasePlace(service, decision.place);
  const instance: InstanceRecord = {
    id: decision.id,
    service: decision.service,
    generation: decision.generation,
    createdAtMs: atMs,
    replaces: decision.replaces,
    isStaging: decision.isStaging,
    startsBeside: decision.startsBeside,
    target: decision.target,
    avoid: decision.avoid,
    place: decision.place,
    addition: decision.addition,
    child: null,
    since: 0,
    leaving: null,
    lost: false,
    move: null,
    changedAtMs: atMs,
  };
  if (decision.isLive || assignment?.migration)
    awaitMachine(state, instance, assignment?.migration);
  state.addInstance(instance);
  if (decision.addition && decision.replaces === null)
    countAddition(service, assignment, decision.addition, atMs);
  changes.changedServices.add(decision.service);
  changes.changedInstances.add(instance.id);
  // The replaced instance now has a successor.
  if (decision.replaces !== null) changes.changedInstances.add(decision.replaces);
  if (decision.child !== null)
    addToDesiredState(
      state,
      instance,
      { child: decision.child, seen: decision.seen, displaces: decision.displaces },
      decider,
      changes,
    );
}

interface ChosenPlace {
  readonly child: string;
  readonly seen?: PlacementFacts | undefined;
  readonly displaces?: readonly string[] | undefined;
}

/**
 * Assigns the instance to the child, under a new version of the child's desired state, and adds a
 * decision record.
 */
function addToDesiredState(
  state: OrchestratorState,
  instance: InstanceRecord,
  placed: ChosenPlace,
  decider: DecisionAuthor,
  changes: Changes,
): void {
  const { child, displaces, seen = null } = placed;
  const { atMs, term, leader, votes } = decider;
  const member = state.children.get(child);
  if (!member) return;
  // Enforces state/exclusive-volumes, topology/dedicated-to-namespace and the rules of preemption,
  // even if the state has changed since the decision.
  const victims = displaces && findVictims(state, instance, child, displaces);
  const isAdmitted = admits(dedicationOf(state, child), ownNamespaceOf(instance.service));
  if (
    !isAdmitted ||
    victims === null ||
    findVolumeConflict(state, instance, member.record) !== null
  ) {
    changes.capacityFreed = true;
    return;
  }
  if (victims) awaitVictims(instance, victims);
  const cause = causeOf(state, instance);
  const { id, service, replaces } = instance;
  const request = requestBehind(state, instance, cause);
  state.decisions.append({
    atMs,
    cause,
    service,
    instance: id,
    replaces,
    request,
    seen,
    choice: child,
    term,
    leader,
    votes,
  });
  member.version += 1;
  state.assign(instance, child);
  instance.since = member.version;
  noteSentSecrets(state, member, state.specOf(instance), levelOf(instance.id));
  instance.revised = instance.updatedSince = undefined; // versions of the child before
  instance.sentGeneration = undefined;
  instance.changedAtMs = atMs;
  claimVolumes(state, instance, atMs);
  noteStart(state, instance);
  changes.reassignedChildren.add(child);
  changes.event(`instance/${instance.id}`, `placed on ${child}`);
}

/** Returns why the instance is being placed, for its decision record. */
function causeOf(state: OrchestratorState, instance: InstanceRecord): DecisionCause {
  if (instance.since > 0) return 'refused'; // it has been assigned before
  if (instance.replaces === null) return instance.addition?.cause ?? 'create';
  const old = state.instances.get(instance.replaces);
  if (!old || old.lost) return 'replace';
  return old.generation === instance.generation ? 'migrate' : 'update';
}

function requestBehind(
  state: OrchestratorState,
  instance: InstanceRecord,
  cause: DecisionCause,
): string | null {
  const old = instance.replaces === null ? undefined : state.instances.get(instance.replaces);
  if (cause === 'migrate') return old?.move?.request ?? null;
  return cause === 'create' || cause === 'update'
    ? (state.services.get(instance.service)?.request ?? null)
    : null;
}

/**
 * Removes the instance from the desired state of its child. The record stays until the child
 * confirms that the instance is gone.
 */
function removeFromDesiredState(
  state: OrchestratorState,
  instance: InstanceRecord,
  changes: Changes,
  { isWithdrawn, leaving }: Partial<Extract<Decision, { do: 'stop' }>> = {},
): void {
  if (instance.child === null) return;
  const member = must(state.children.get(instance.child), `child ${instance.child}`);
  member.version += 1;
  instance.since = member.version;
  const isUnused = leaving === 'idle' || undefined;
  member.unset.push({ id: instance.id, version: member.version, isWithdrawn, isUnused });
  while (member.unset.length > UNSET_REMEMBERED)
    member.forgottenVersion = must(member.unset.shift(), 'unset').version;
  changes.reassignedChildren.add(instance.child);
  changes.capacityFreed = true;
}
