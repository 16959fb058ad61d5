/** Knows which of this orchestrator's tokens may be on the card of a site (ADR 0016). */
import { isClockSet } from '../../../core/base/clock-history.ts';
import type { ChildRecord, TokenRecord } from '../../../core/model/messages/membership.ts';
import type { ChildState } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';

/** Call this after a join. `former` is the record that the join has replaced. */
export function noteCard(
  state: OrchestratorState,
  name: string,
  former: ChildRecord | undefined,
): void {
  const member = state.children.get(name);
  if (!member) return;
  const enrolledWith = state.tokens.get(member.record.joinedWith)?.enrolment?.tokenId;
  const card = former?.isRevoked ? undefined : member.card;
  const ids = new Set([...(card?.tokens ?? []), former?.joinedWith ?? '', enrolledWith ?? '']);
  const tokens = [...ids].filter((id) => state.tokens.has(id));
  const hasEnrolled = enrolledWith !== undefined || card?.hasEnrolled === true;
  member.card = hasEnrolled || tokens.length > 0 ? { tokens, hasEnrolled } : undefined;
}

/** Where it is not recorded which token the box has used, every token that it could have counts. */
export function findCardTokens(state: OrchestratorState, member: ChildState): TokenRecord[] {
  const { joinedAtMs, joinedWith, name: site } = member.record;
  // A box that has joined with an ordinary token may still come from the shared image.
  const isUnrecorded = ({ name, role, usesLeft }: TokenRecord) =>
    role === 'enrol'
      ? !member.card?.hasEnrolled
      : joinedWith === 'restore' && role === 'cluster' && name === undefined && usesLeft !== 0;
  const tokens = [...state.tokens.values()];
  // A replacement may be lost between its approval and its join.
  const ofApproved = tokens.flatMap(
    ({ enrolment, name }) => (name === site && enrolment?.tokenId) || [],
  );
  return tokens.filter(
    (token) =>
      hasPresented(member, token.id) ||
      ofApproved.includes(token.id) ||
      (isUnrecorded(token) && mayPredate(token, joinedAtMs)),
  );
}

export function hasPresented({ card, record }: ChildState, tokenId: string): boolean {
  return record.joinedWith === tokenId || card?.tokens.includes(tokenId) === true;
}

export function mayPredate({ createdAtMs }: TokenRecord, atMs: number): boolean {
  return createdAtMs <= atMs || !isClockSet(atMs);
}
