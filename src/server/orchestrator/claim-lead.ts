/** Leadership for work that a feature begins by itself, without a request. */
import type { LeadershipMode } from '../../core/model/views/replicas.ts';
import type { ReplicaFeatureComponents } from './replica-feature.ts';

/** Whether this replica leads. With leadership on demand, it also asks to lead, or to go on. */
export function claimLead(
  { core, group }: Pick<ReplicaFeatureComponents, 'core' | 'group'>,
  leadership: LeadershipMode | undefined,
): boolean {
  const isFree = group.leader === null && core.preferredLeader === null;
  if (leadership === 'on-demand' && group.isVoter && isFree) group.log.wantLeadership();
  return core.leads;
}
