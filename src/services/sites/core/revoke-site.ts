/**
 * Locks a site out without giving up its name or its data (ADR 0016).
 *
 *  - sites/revoked-opens-nothing: After a revocation, neither the site's key nor a join token on
 *    its card is accepted. Only a new token for its name admits a machine in its place.
 */
import { limits } from '../../../core/base/limits/limits.ts';
import { ok } from '../../../core/base/result.ts';
import { revokeMemberKey } from '../../../core/orchestrator/access/revocations.ts';
import { subjectOf } from '../../../core/orchestrator/children/children.ts';
import {
  type RequestHandler,
  refuseRequest,
} from '../../../core/orchestrator/requests/request-handler.ts';
import { disarmTokens } from '../../enrolment/core/disarm.ts';
import { findCardTokens } from './card-tokens.ts';

/** No key has this fingerprint, so every check of the site's identity fails by itself. */
const NO_KEY = 'revoked';

export const revokeSite: RequestHandler<'revokeSite'> = (state, request, changes) => {
  const { child, coversCard } = request;
  const member = state.children.get(child);
  if (member?.record.kind !== 'cluster') return refuseRequest('not_found', `site ${child}`);
  if (state.queries.some((feature) => feature.createsCluster?.(state, child)))
    return refuseRequest('conflict', `${child} is a micro cloud; remove its nodes instead`);
  const { record } = member;
  // A repetition revokes the token of a replacement, which may have been stolen on its way.
  const named = [...state.tokens.values()].filter(
    ({ id, name }) => id === record.joinedWith || name === child,
  );
  const onCard = coversCard ? findCardTokens(state, member) : [];
  const joinTokens = new Set([...named, ...onCard.filter(({ role }) => role !== 'enrol')]);
  const enrolmentTokens = onCard.filter(({ role }) => role === 'enrol');
  const isDone = joinTokens.size === 0 && enrolmentTokens.every((one) => one.claimsNoSerial);
  if (record.isRevoked && isDone) return ok({ effect: 'unchanged', name: child });
  const revoked = [...joinTokens].map(({ id }) => id);
  for (const id of revoked) state.tokens.delete(id);
  const earlier = (record.isRevoked && coversCard && member.revokedTokens) || [];
  member.revokedTokens = [...earlier, ...revoked].slice(-limits.tokens);
  member.disarmedTokens = enrolmentTokens.map(({ id }) => id);
  disarmTokens(state, member.disarmedTokens, child, changes);
  member.machines = undefined;
  if (!record.isRevoked) revokeMemberKey(state, record, { name: child, isRevoked: true });
  member.record = { ...record, publicKeyFingerprint: NO_KEY, rotation: undefined, isRevoked: true };
  changes.reassignedChildren.add(child);
  changes.changedResources.add(`Site/${child}`);
  changes.event(subjectOf(member), 'revoked', 'warning');
  return ok({ effect: 'changed', name: child });
};
