/**
 * Applies one entry of the log to the state. It is deterministic and never fails. A request that
 * cannot be granted changes nothing and is answered with the reason. A decision that no longer
 * holds is skipped.
 */

import { type FeatureCommand, ORCHESTRATOR_FEATURES } from '../../../features/orchestrator.ts';
import { passOrderOn } from '../../../services/live-migration/core/live-move-requests.ts';
import { applyDecision } from '../../../services/reconcile/core/apply-decision.ts';
import {
  addService,
  changeSettings,
  finishService,
  markDeleting,
  specOfAssignment,
} from '../../../services/reconcile/core/services.ts';
import {
  isRejectedVersion,
  recordAssignedVersion,
} from '../../../services/rollouts/core/site-versions.ts';
import { recordVolumes, takeKnownVolumes } from '../../../services/volumes/core/volume-ids.ts';
import { must } from '../../base/assert.ts';
import { limits } from '../../base/limits/limits.ts';
import { parentKey } from '../../base/parent-key.ts';
import type { SentAssignment } from '../../model/messages/messages.ts';
import type { ClientRequest } from '../../model/requests.ts';
import { clampReplicas, replicasOf } from '../../model/spec/replica-count.ts';
import { changeOf, isSameProgram } from '../../model/spec/spec-change.ts';
import { applyAudited } from '../audit/apply-audited.ts';
import type { CleanupStep } from '../children/cleanup.ts';
import type { CommandHandler, CommandHandlers } from '../feature.ts';
import { applyRequest } from '../requests/requests.ts';
import { applyRecovery, foundGroup } from './apply-replicas.ts';
import { type AppliedChanges, Changes, type RequestResult } from './changes.ts';
import type { Command, LoggedCommand } from './commands.ts';
import type { ServiceRecord } from './records.ts';
import type { OrchestratorState } from './state.ts';
import { stampVersions } from './version-stamps.ts';

const FEATURE_HANDLERS: CommandHandlers<FeatureCommand> = Object.assign(
  {},
  ...ORCHESTRATOR_FEATURES.map(({ commands }) => commands),
);

export function apply(state: OrchestratorState, { command, atMs }: LoggedCommand): AppliedChanges {
  const actor = command.type === 'request' ? command.actor : undefined;
  const changes = new Changes(actor);
  applyCommand(state, command, atMs, changes);
  for (const child of changes.reassignedChildren) {
    const member = state.children.get(child);
    if (member) stampVersions(member, atMs);
  }
  return changes;
}

function applyCommand(
  state: OrchestratorState,
  command: Command,
  atMs: number,
  changes: Changes,
): void {
  switch (command.type) {
    case 'initialise':
      if (state.epoch !== '') return;
      state.epoch = state.firstEpoch = command.epoch;
      state.name = command.name;
      state.createdAtMs = atMs;
      state.decisions.begin(command.epoch);
      return;
    case 'foundGroup':
      if (state.replicas.size === 0) foundGroup(state, command.replica, atMs);
      return;
    case 'recovered':
      applyRecovery(state, command, atMs, changes);
      return;
    case 'request':
      changes.answer = answerOnce(state, command.idempotencyKey, () => {
        const { audit, request } = command;
        const run = () => applyRequest(state, request, atMs, changes);
        const answer = audit ? applyAudited(state, request, audit, atMs, run) : run();
        if (answer.ok && answer.value.effect !== 'unchanged')
          noteRequest(state, command.request, command.idempotencyKey);
        return answer;
      });
      return;
    case 'decide': {
      const { tip, by = { term: 1, leader: state.name, votes: [] } } = command;
      if (tip) state.decisions.witness(tip);
      const decider = { ...by, atMs };
      for (const decision of command.decisions) applyDecision(state, decision, decider, changes);
      return;
    }
    case 'cleanUp':
      for (const step of command.steps) applyCleanupStep(state, step, atMs, changes);
      return;
    case 'volumesReported':
      for (const reported of command.children) recordVolumes(state, reported, changes, atMs);
      return;
    case 'parentContents':
      for (const id of command.unset) state.parentContents.delete(id);
      for (const contents of command.set) state.parentContents.set(contents.id, contents);
      changes.hasNewNodeContents = true;
      return;
    case 'parentAccess':
      state.access.applyOrders(command);
      return;
    case 'parentPublished':
      state.parentPublished = command.ports;
      return;
    case 'parentDesired':
      applyParentDesired(state, command, atMs, changes);
      return;
    default:
      applyFeatureCommand(state, command, atMs, changes);
  }
}

function applyCleanupStep(
  state: OrchestratorState,
  step: CleanupStep,
  atMs: number,
  changes: Changes,
): void {
  if (step.do === 'setParentImages') state.parentImageRetentionMs = step.retentionMs;
  else for (const feature of ORCHESTRATOR_FEATURES) feature.cleanUp?.(state, step, atMs, changes);
}

function applyFeatureCommand(
  state: OrchestratorState,
  command: FeatureCommand,
  atMs: number,
  changes: Changes,
): void {
  // The cast is safe, because the table maps each type of command to its own handler.
  const handle = FEATURE_HANDLERS[command.type] as CommandHandler<FeatureCommand>;
  handle(state, command, atMs, changes);
}

/**
 * Stores the request's idempotency key on the service or the move, so that decision records can
 * name the request that led to them.
 */
function noteRequest(
  state: OrchestratorState,
  request: ClientRequest,
  key: string | undefined,
): void {
  if (request.type === 'applyService' || request.type === 'scaleService') {
    const service = state.services.get(request.name);
    if (service) service.request = key;
  }
  if (request.type !== 'migrateInstance') return;
  const instance = state.instances.get(request.instance);
  if (instance?.move) state.setMove(instance, { ...instance.move, request: key });
}

function answerOnce(
  state: OrchestratorState,
  key: string | undefined,
  run: () => RequestResult,
): RequestResult {
  if (key === undefined) return run();
  const before = state.remembered.get(key);
  if (before) return before;
  const answer = run();
  state.remembered.set(key, answer);
  if (state.remembered.size > limits.rememberedRequests) {
    for (const oldest of state.remembered.keys()) {
      state.remembered.delete(oldest);
      break;
    }
  }
  return answer;
}

/**
 * Updates a service to the spec in the parent's new assignment. Usually only the settings or the
 * placement have changed, but a parent that has lost its state reuses instance ids, so the same id
 * may now stand for a different program.
 */
function changeParentSpec(
  state: OrchestratorState,
  service: ServiceRecord,
  { restart, ...assignment }: SentAssignment,
  changes: Changes,
): void {
  const spec = specOfAssignment(assignment.spec);
  const present = must(service.specs.get(service.generation), 'present spec');
  const isRestart = restart !== undefined && restart !== service.parentRestart;
  // Forget the last restart number if the parent sends none, because a parent that was restored
  // from a backup will reuse its numbers.
  if (restart === undefined) service.parentRestart = undefined;
  // A self-organising service keeps its current number of instances, within the new bounds.
  service.replicas = spec.selfOrganising
    ? clampReplicas(spec.selfOrganising, service.replicas)
    : replicasOf(spec);
  if (isRestart || !isSameProgram(present, spec)) {
    service.generation += 1;
    service.specs.set(service.generation, spec);
    if (!isRestart) return;
    service.parentRestart = restart;
    service.restartedAt = service.generation;
  } else if (changeOf({ ...present, placement: spec.placement }, spec) === 'settings')
    changeSettings(state, service, spec, changes);
  else service.specs.set(service.generation, spec);
}

function applyParentDesired(
  state: OrchestratorState,
  command: Extract<Command, { type: 'parentDesired' }>,
  atMs: number,
  changes: Changes,
): void {
  const wanted = new Set(command.set.map((assignment) => parentKey(assignment.id)));
  for (const assignment of command.set) {
    const key = parentKey(assignment.id);
    const service = state.services.get(key);
    if (service) {
      // The parent wants the service again before its last instance is gone, has repeated the
      // assignment, or has changed its settings.
      if (service.deleting) service.deleting = false;
      service.allowedCopies = assignment.allowedCopies;
      service.isStaging = assignment.isStaging;
      for (const instance of state.instancesOf(key))
        if (service.isStaging && instance.child === null) instance.isStaging = true;
      if (assignment.replaces) service.replaces = parentKey(assignment.replaces);
      if (!isRejectedVersion(service, assignment)) {
        changeParentSpec(state, service, assignment, changes);
        recordAssignedVersion(service, assignment, atMs);
      }
      passOrderOn(state, service, assignment.migration, changes);
    } else {
      const spec = specOfAssignment(assignment.spec);
      const added = addService(state, {
        key,
        service: assignment.service,
        owner: 'parent',
        assignment: assignment.id,
        labels: {},
        spec,
        atMs,
      });
      added.allowedCopies = assignment.allowedCopies;
      added.isStaging = assignment.isStaging;
      added.migration = assignment.migration;
      added.parentRestart = assignment.restart;
      recordAssignedVersion(added, assignment, atMs);
      added.replaces = assignment.replaces && parentKey(assignment.replaces);
    }
    takeKnownVolumes(state, must(state.services.get(key), key), assignment.knownVolumes, changes);
    changes.changedServices.add(key);
  }
  const dropped = command.all
    ? [...state.services.values()].filter(
        (service) => service.owner === 'parent' && !wanted.has(service.key),
      )
    : command.unset.flatMap((id) =>
        wanted.has(parentKey(id)) ? [] : (state.services.get(parentKey(id)) ?? []),
      );
  const withdrawn = new Set(command.withdrawn?.map(parentKey));
  const unused = new Set(command.unused?.map(parentKey));
  for (const service of dropped) {
    service.isWithdrawn = withdrawn.has(service.key) || undefined;
    service.isUnused = unused.has(service.key) || undefined;
    markDeleting(service, changes);
  }
  for (const service of dropped) finishService(state, service.key, changes);
  changes.hasNewNodeContents ||= state.upstream === null;
  state.upstream = { epoch: command.epoch, version: command.version };
}
