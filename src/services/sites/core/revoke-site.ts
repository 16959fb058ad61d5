/**
 * Locks a site out without giving up its name or its data (ADR 0098).
 *
 *  - sites/revoked-opens-nothing: After a revocation, neither the site's key nor the token with
 *    which it joined is accepted. Only a new token for its name admits a machine in its place.
 */
import { ok } from '../../../core/base/result.ts';
import { revokeMemberKey } from '../../../core/orchestrator/access/revocations.ts';
import { subjectOf } from '../../../core/orchestrator/children/children.ts';
import {
  type RequestHandler,
  refuseRequest,
} from '../../../core/orchestrator/requests/request-handler.ts';

/** No key has this fingerprint, so every check of the site's identity fails by itself. */
const NO_KEY = 'revoked';

export const revokeSite: RequestHandler<'revokeSite'> = (state, { child }, changes) => {
  const member = state.children.get(child);
  if (member?.record.kind !== 'cluster') return refuseRequest('not_found', `site ${child}`);
  if (state.queries.some((feature) => feature.createsCluster?.(state, child)))
    return refuseRequest('conflict', `${child} is a micro cloud; remove its nodes instead`);
  const { record } = member;
  // A repetition revokes the token of a replacement, which may have been stolen on its way.
  const tokens = [...state.tokens.values()]
    .filter(({ id, name }) => id === record.joinedWith || name === child)
    .map(({ id }) => id);
  if (record.isRevoked && tokens.length === 0) return ok({ effect: 'unchanged', name: child });
  for (const id of tokens) state.tokens.delete(id);
  member.revokedTokens = tokens;
  member.machines = undefined;
  if (!record.isRevoked) revokeMemberKey(state, record);
  member.record = { ...record, publicKeyFingerprint: NO_KEY, rotation: undefined, isRevoked: true };
  changes.reassignedChildren.add(child);
  changes.changedResources.add(`Site/${child}`);
  changes.event(subjectOf(member), 'revoked', 'warning');
  return ok({ effect: 'changed', name: child });
};
