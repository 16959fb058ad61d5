/** The free nodes of this orchestrator, and those that work in clusters formed from its pool. */

import { labelsOfNode } from '../../../../core/model/selector.ts';
import { summaryOf } from '../../../../core/orchestrator/children/node-labels.ts';
import type { PoolMember } from '../pool-member.ts';
import type { FormationView } from './child-formations.ts';
import { Formations, type NodeHolder } from './formations.ts';

/** Lists the nodes of the pool. `taken` holds the nodes that the current decision is reserving. */
export function poolMembers({
  observations,
  state,
  taken,
}: FormationView & { readonly taken?: ReadonlyMap<string, NodeHolder> | undefined }): PoolMember[] {
  return [...state.children.values()].flatMap((member) => {
    const { record } = member;
    if (!record.isFree) return [];
    const { name, publicKeyFingerprint } = record;
    const link = observations.children.get(name);
    const summary = link ? summaryOf(member, link) : null;
    const holder = taken?.get(name) ?? state.part(Formations).holderOf(name);
    return [
      {
        name,
        publicKeyFingerprint,
        position: summary?.groups[0]?.position,
        labels: summary && labelsOfNode(summary),
        cluster: holder?.cluster ?? null,
        topology: holder?.topology ?? null,
        isConnected: observations.hasSession(name),
      },
    ];
  });
}
