/** Adds the records for a request to the audit trail while its log entry is applied. */

import type { ClientRequest } from '../../model/requests.ts';
import type { Sender } from '../../model/views/audit.ts';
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
  // The API has checked the token, but its revocation may have been on its way into the log.
  if (!sender.parents && state.revocations.includes(sender.token ?? ''))
    return refuseRequest('token_unknown', '');
  const definition = definitionOf(request);
  const actions = [definition.audit(request)].flat();
  const before = actions.map(({ read }) => read?.(state));
  const answer = run();
  if (!answer.ok) return answer;
  const chain = definition.isFrequent ? `${sender.name}, runs and objects` : sender.name;
  for (const [index, { action, details, read, subject }] of actions.entries()) {
    const effect = answer.value.effects?.[index] ?? answer.value.effect;
    if (effect === 'unchanged') continue;
    const { changes, unlisted } = differenceOf(before[index], read ? read(state) : details);
    const content = {
      atMs,
      sender,
      action: action ?? (effect === 'created' ? 'create' : 'change'),
      subject: shortened(subject),
      changes,
      unlisted,
    };
    state.audit.append(chain, content, state.firstEpoch);
  }
  return answer;
}
