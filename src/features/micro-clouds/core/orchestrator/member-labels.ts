/** The members of a formed cluster join it one by one, and their labels need no confirmation. */
import {
  claimsOf,
  keyOfClaim,
  type LabelClaims,
} from '../../../../core/model/messages/label-claims.ts';
import type { OrchestratorState } from '../../../../core/orchestrator/state/state.ts';
import { Formations } from './formations.ts';

/** A member has the confirmed labels of its node, and those that the topology gives it. */
export function labelsOfMembers(state: OrchestratorState, cluster: string): LabelClaims {
  const { members = [] } = state.part(Formations).clusters.get(cluster)?.formation ?? {};
  const groups = members.map(({ labels, node }) => {
    const pairs = state.children.get(node)?.confirmedLabels?.filter((one) => one.includes('='));
    const own = (pairs ?? []).map((one) => [keyOfClaim(one), one.slice(one.indexOf('=') + 1)]);
    return { labels: { ...Object.fromEntries(own), ...labels }, unclearLabels: [] };
  });
  return claimsOf(groups, state.children.get(cluster)?.confirmedLabels?.map(keyOfClaim));
}
