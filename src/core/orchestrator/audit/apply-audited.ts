/** Adds the records for a request to the audit trail while its log entry is applied. */

import { limits } from '../../base/limits/limits.ts';
import type { ClientRequest, RequestOutcome } from '../../model/requests.ts';
import type { RecordedAction, Sender } from '../../model/views/audit.ts';
import type { AuditedAction } from '../requests/definition.ts';
import { refuseRequest } from '../requests/request-handler.ts';
import { definitionOf } from '../requests/requests.ts';
import type { RequestResult } from '../state/changes.ts';
import type { OrchestratorState } from '../state/state.ts';
import type { AuditTip } from './audit-trail.ts';
import { differenceOf, shortened } from './difference.ts';

/** The data in a log entry that is meant for the audit trail. */
export interface AuditFacts {
  readonly sender: Sender;
  /**
   * The newest audit record that the leader knew when it proposed the entry
   * (decisions/entry-names-tip).
   */
  readonly tip?: AuditTip | undefined;
}

/**
 * Returns the audit sender for a join request, or undefined for other requests. A joining machine
 * has no user, so its token is the sender, and all machines that use it share one chain.
 */
export function senderOfJoin(request: ClientRequest): Sender | undefined {
  if (request.type !== 'registerChild' && request.type !== 'registerReplica') return undefined;
  return { name: `token ${request.tokenId}`, token: request.tokenId };
}

/**
 * Applies a request by calling `run`, and records it in the audit trail. A request that changes
 * nothing leaves no record.
 */
export function applyAudited(
  state: OrchestratorState,
  request: ClientRequest,
  { sender, tip }: AuditFacts,
  atMs: number,
  run: () => RequestResult,
): RequestResult {
  if (tip) state.audit.witness(tip, state.firstEpoch);
  const origin = request.type === 'recordAction' ? request.origin : undefined;
  if (origin && !state.audit.admit(origin)) return run();
  // The API has checked the token, but its revocation may have been on its way into the log.
  if (!origin && !sender.parents && state.revocations.includes(sender.token ?? ''))
    return refuseRequest('token_unknown', '');
  const definition = definitionOf(request);
  const actions = [definition.audit(request)].flat();
  const before = actions.map(({ read }) => read?.(state));
  const answer = run();
  if (!answer.ok) return answer;
  // What sites report has a chain of its own, so that a stolen one cannot displace other records.
  const isAtSite = request.type === 'recordAction' && origin && 'site' in request.details;
  const suffix = definition.isFrequent ? ', runs and objects' : isAtSite ? ', at sites' : '';
  const maxLength = definition.isFrequent ? limits.frequentAuditLength : Infinity;
  for (const { action, details, index, read, subject } of keepEffective(actions, answer.value)) {
    const { changes, unlisted } = differenceOf(before[index], read ? read(state) : details);
    const content = {
      atMs: origin?.atMs ?? atMs,
      sender,
      action,
      subject: shortened(subject),
      changes,
      unlisted,
    };
    state.audit.append(sender.name + suffix, content, state.firstEpoch, maxLength);
  }
  return answer;
}

/** The records that a request has left, without the changed fields of resources. */
export function listActions(request: ClientRequest, outcome: RequestOutcome): RecordedAction[] {
  const actions = [definitionOf(request).audit(request)].flat();
  return keepEffective(actions, outcome).map(({ action, details, subject }) => {
    const { changes } = differenceOf(undefined, details);
    const fields = changes.map(({ after, field }) => [field, after ?? '']);
    return { action, subject: shortened(subject), details: Object.fromEntries(fields) };
  });
}

function keepEffective(actions: readonly AuditedAction[], outcome: RequestOutcome) {
  return actions.flatMap((one, index) => {
    const effect = outcome.effects?.[index] ?? outcome.effect;
    const action = one.action ?? (effect === 'created' ? 'create' : 'change');
    const { details, read, subject } = one;
    return effect === 'unchanged' ? [] : { action, details, index, read, subject };
  });
}
