/** What the kernel's rules need to know about formed clusters. */

import { NO_USE } from '../../../../core/capacity/quota-use.ts';
import type { StateQueries } from '../../../../core/orchestrator/state/queries.ts';
import { countNodes } from '../node-quota.ts';
import { Formations } from './formations.ts';
import { closedChildren } from './kept-data.ts';
import { labelsOfMembers } from './member-labels.ts';

export const formationQueries: StateQueries = {
  useIn: (state, namespace) => ({ ...NO_USE, nodes: countNodes(state, namespace) }),
  labelsGivenTo: labelsOfMembers,
  createsCluster: (state, name) => state.part(Formations).clusters.has(name),
  dedicatedTo: (state, child) => state.part(Formations).clusters.get(child)?.formation.dedicatedTo,
  closedChildren,
  claimOn(state, node) {
    const formations = state.part(Formations);
    const isReserved = formations.holderOf(node) !== null;
    const cluster = formations.clusterOf(node)?.formation.cluster;
    const isMember = cluster !== undefined;
    const isFormerMember = !isMember && formations.formationOf(node) !== null;
    return isReserved || isFormerMember ? { cluster, isReserved, isMember, isFormerMember } : null;
  },
  formationMembers(state) {
    const { clusters, own } = state.part(Formations);
    const formed = [...clusters.values()].flatMap(({ formation }) => formation.members);
    return [...(own?.members ?? []), ...formed];
  },
  managedCluster: (state) => state.part(Formations).own,
};
