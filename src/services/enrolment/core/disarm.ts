/**
 * Disarms the enrolment tokens that a thief may have (ADR 0015). Their boxes still appear on the
 * waiting list, so a spare box or the next shop needs only an approval, and no new image.
 *
 *  - enrolment/stolen-card-claims-nothing: Once a site is revoked, no machine becomes a site by
 *    presenting the token on its card and a serial number, not even one that has just done so.
 */
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { mayPredate } from '../../sites/core/card-tokens.ts';
import { EnrolmentTable } from './state.ts';

/** Ignores the ids of other tokens. `site` is the path of the revoked site. */
export function disarmTokens(
  state: OrchestratorState,
  ids: readonly string[],
  site: string,
  changes: Changes,
): void {
  for (const token of [...state.tokens.values()]) {
    const { enrolment, id, usesLeft } = token;
    if (enrolment?.isBySerial && usesLeft !== 0 && ids.includes(enrolment.tokenId))
      state.tokens.delete(id);
    if (token.role !== 'enrol' || token.claimsNoSerial || !ids.includes(id)) continue;
    state.tokens.set(id, { ...token, claimsNoSerial: true });
    const message = `enrolment token ${id} disarmed: its boxes now wait for tendril node approve`;
    changes.event(`cluster/${site}`, message, 'warning');
  }
}

/** The tokens with which boxes have waited here, before they became a site of this name below. */
export function findReferredTokens(state: OrchestratorState, name: string): string[] {
  const enrolmentTokens = [...state.tokens.values()].filter(({ role }) => role === 'enrol');
  return [...state.part(EnrolmentTable).referrals.values()]
    .filter((referral) => referral.kind === 'cluster' && referral.name === name)
    .flatMap(
      ({ expiresAtMs, tokenId }) =>
        tokenId ??
        enrolmentTokens.filter((token) => mayPredate(token, expiresAtMs)).map(({ id }) => id),
    );
}
