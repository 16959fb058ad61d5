/** Chooses the members of a cluster that vote in its orchestrator. */
import type { FormationMember } from './formation.ts';

export type PlannedMember = Omit<FormationMember, 'isVoter'>;

/**
 * Marks `wanted` members as voters, starting with those for which `isPreferred` is true, such as
 * current voters. If there are too few members, the number of voters is kept odd, because an even
 * number only adds a point of failure.
 */
export function withVoters(
  members: readonly PlannedMember[],
  wanted: number,
  isPreferred: (node: string) => boolean,
): readonly FormationMember[] {
  const isShort = members.length < wanted;
  const count = isShort ? members.length - Number(members.length % 2 === 0) : wanted;
  const preferred = members.filter(({ node }) => isPreferred(node));
  const others = members.filter(({ node }) => !isPreferred(node));
  const voters = new Set([...preferred, ...others].slice(0, count));
  return members.map((member) => ({ ...member, isVoter: voters.has(member) }));
}
