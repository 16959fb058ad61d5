/**
 * Applies one entry of the log to the state. It is deterministic and never fails. A request that
 * cannot be granted changes nothing and is answered with the reason. A decision that no longer
 * holds is skipped.
 */

import { withAffected } from '../../../changes/core/affected.ts';
import { applyChange } from '../../../changes/core/apply-change.ts';
import { recordVolumes } from '../../../data/core/reports.ts';
import { type FeatureCommand, ORCHESTRATOR_FEATURES } from '../../../features/orchestrator.ts';
import { followPlaces } from '../../../releases/core/places.ts';
import { followRevisions } from '../../../releases/core/revisions.ts';
import { shareManualRollback } from '../../../services/applications/core/trials.ts';
import { applyVersionDecision } from '../../../services/applications/core/verdicts.ts';
import { applyDecision } from '../../../services/reconcile/core/apply-decision.ts';
import { applyParentDesired } from '../../../services/reconcile/core/parent-desired.ts';
import { noteNodeSecret } from '../../../services/sites/core/sent-secrets.ts';
import { closeNewLocks } from '../../../services/update-locks/core/closings.ts';
import { abandonMoves } from '../../../services/volume-moves/core/advance.ts';
import { followRollouts } from '../../../services/waves/core/follow-versions.ts';
import { keepBehind } from '../../../services/waves/core/site-assignments.ts';
import { applySiteVerdict } from '../../../services/waves/core/site-verdicts.ts';
import { assert, must } from '../../base/assert.ts';
import { isClockSet } from '../../base/clock-history.ts';
import { remember } from '../../base/collections/remember.ts';
import { limits } from '../../base/limits/limits.ts';
import { ok, refused } from '../../base/result.ts';
import type { ClientRequest, RequestRefusal } from '../../model/requests.ts';
import { followIssuersAbove } from '../access/end-tokens.ts';
import { refuseBeyondRights } from '../access/sender-rights.ts';
import { recordExpiries } from '../access/token-expiry.ts';
import { applyAudited } from '../audit/apply-audited.ts';
import type { CleanupStep } from '../children/cleanup.ts';
import { recordFirstLabels } from '../children/confirmed-labels.ts';
import type { CommandHandler, CommandHandlers } from '../feature.ts';
import { applyRequest, definitionOf } from '../requests/requests.ts';
import { applyRecovery, foundGroup } from './apply-replicas.ts';
import { type AppliedChanges, Changes, type RequestResult } from './changes.ts';
import { type Command, decodeCommand, isVersionDecision, type LoggedCommand } from './commands.ts';
import { collectPart, type EntryPart } from './entry-parts.ts';
import { followTraces, passTracesOn } from './open-traces.ts';
import type { OrchestratorState } from './state.ts';
import { stampVersions } from './version-stamps.ts';

const FEATURE_HANDLERS: CommandHandlers<FeatureCommand> = Object.assign(
  {},
  ...ORCHESTRATOR_FEATURES.map(({ commands }) => commands),
);

/** Only the replay of an earlier data format passes its own `handle`. */
export function apply(
  state: OrchestratorState,
  { command, atMs }: LoggedCommand,
  handle = applyCommand,
): AppliedChanges {
  assert(!state.cache.isActive, 'no entry is applied while queries are cached');
  if (command.type === 'entryPart') {
    const whole = collectPart(state, command);
    return whole === undefined
      ? new Changes(undefined, undefined)
      : apply(state, decodeCommand(whole), handle);
  }
  const request = command.type === 'request' ? command : undefined;
  const changes = new Changes(request?.actor, request?.audit?.sender.trace);
  if (!request) noteDate(state, atMs); // a repeated request has to change nothing
  handle(state, command, atMs, changes);
  shareManualRollback(state, changes.changedServices);
  followRevisions(state, atMs, changes);
  followRollouts(state, atMs, changes);
  followPlaces(state, changes);
  followTraces(state, command, atMs, changes);
  for (const child of changes.reassignedChildren) {
    const member = state.children.get(child);
    if (!member) continue;
    passTracesOn(state, member, atMs, changes);
    stampVersions(member, atMs);
  }
  return changes;
}

function noteDate(state: OrchestratorState, atMs: number): void {
  if (isClockSet(atMs)) state.lastDatedMs = atMs;
}

export function applyCommand(
  state: OrchestratorState,
  command: Exclude<Command, EntryPart>,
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
      abandonMoves(state, changes, atMs);
      return;
    case 'request':
      changes.answer = answerOnce(state, command.idempotencyKey, () =>
        answerRequest(state, command, atMs, changes),
      );
      return;
    case 'decide': {
      const { tip, by = { term: 1, leader: state.name, votes: [] } } = command;
      if (tip) state.decisions.witness(tip);
      const decider = { ...by, atMs };
      for (const decision of command.decisions)
        if (isVersionDecision(decision)) applyVersionDecision(state, decision, atMs, changes);
        else if (decision.do === 'keepBehind') keepBehind(state, decision.instance, changes);
        else if (decision.do === 'setGoodRelease' || decision.do === 'setRollback')
          applySiteVerdict(state, decision, changes);
        else applyDecision(state, decision, decider, changes);
      closeNewLocks(state, atMs, changes);
      return;
    }
    case 'cleanUp':
      for (const step of command.steps) applyCleanupStep(state, step, atMs, changes);
      return;
    case 'tokensExpired':
      recordExpiries(state, command.ids);
      return;
    case 'labelsReported':
      for (const reported of command.children) recordFirstLabels(state, reported, changes);
      return;
    case 'volumesReported':
      for (const reported of command.children)
        recordVolumes(state, reported, changes, { atMs, referenceMs: command.referenceMs });
      return;
    case 'parentContents':
      for (const id of command.unset) {
        if (state.parentContents.get(id)?.sealed) noteNodeSecret(state, id, 1);
        state.parentContents.delete(id);
      }
      for (const contents of command.set) state.parentContents.set(contents.id, contents);
      changes.hasNewNodeContents = true;
      return;
    case 'parentAccess':
      state.access.applyOrders(command);
      followIssuersAbove(state, changes);
      return;
    case 'parentUrls':
      state.parentUrls = command.urls;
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

function answerRequest(
  state: OrchestratorState,
  command: Extract<Command, { type: 'request' }>,
  atMs: number,
  changes: Changes,
): RequestResult {
  const { audit, request, rights } = command;
  if (request.type === 'applyChange') {
    const result = applyChange(state, request, (to, part) => {
      const own = { ...command, request: part, idempotencyKey: undefined };
      const applied = apply(to, { command: own, atMs });
      const answer = must(applied.answer, 'an answer');
      if (to !== state) return answer;
      changes.nested.push(applied);
      if (answer.ok && answer.value.effect !== 'unchanged')
        noteRequest(state, part, command.idempotencyKey);
      return answer;
    });
    const keys = changes.nested.map(({ changedServices }) => changedServices);
    return withAffected(result, state, keys, atMs);
  }
  noteDate(state, atMs);
  const run = () => {
    const refusal = rights && refuseBeyondRights(state, rights, request);
    return refusal ? refused(refusal) : applyRequest(state, request, atMs, changes);
  };
  const answer = audit ? applyAudited(state, request, audit, atMs, run) : run();
  if (!answer.ok || answer.value.effect === 'unchanged') return answer;
  noteRequest(state, command.request, command.idempotencyKey);
  if (audit && !definitionOf(request).isFrequent) state.changeCount += 1;
  return answer;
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
  remember(state.remembered, key, shorten(answer), limits.rememberedRequests);
  return answer;
}

function shorten(answer: RequestResult): RequestResult {
  if (!answer.ok) return refused(shortenRefusal(answer.error));
  const { effect, name, results, revocation } = answer.value;
  if (revocation) return ok({ effect, name });
  return results ? ok({ ...answer.value, results: results.map(shorten) }) : answer;
}

/** A refusal can name thousands of resources, and thousands of refusals are remembered. */
function shortenRefusal(refusal: RequestRefusal): RequestRefusal {
  if (JSON.stringify(refusal).length <= limits.rememberedRefusalLength) return refusal;
  // Joining copies the characters. A plain slice would keep the whole string in memory.
  const what = [...refusal.what.slice(0, limits.rememberedRefusalLength)].join('');
  return { code: refusal.code, what, details: [] };
}
