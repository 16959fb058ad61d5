/** The formation data that is sent to children, and the reports of formed clusters (ADR 0048). */

import type { Observations } from '../../../../core/orchestrator/children/observations.ts';
import { replicaNamed } from '../../../../core/orchestrator/state/apply-replicas.ts';
import type { ChildState } from '../../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../../core/orchestrator/state/state.ts';
import { mayStillGetData } from '../../../../data/core/closed-children.ts';
import { hasVolumes } from '../../../../data/core/volumes.ts';
import type { Formation, FormationReport } from '../formation.ts';
import type { ClusterGossip } from '../formed-cluster/cluster-gossip.ts';
import { Formations } from './formations.ts';

export interface FormationView {
  readonly state: OrchestratorState;
  readonly observations: Observations;
}

/**
 * Returns null if there is no formation to send to the child.
 *
 * In a formed cluster, a removed member is only notified once the cluster no longer needs it. The
 * node then returns home.
 */
export function formationFor(context: FormationView, { record }: ChildState): Formation | null {
  const formations = context.state.part(Formations);
  const { isFree, kind, name } = record;
  if (kind === 'cluster') return formations.clusters.get(name)?.formation ?? null;
  if (isFree) return formations.formationOf(name);
  const { own } = formations;
  if (own === null || own.members.length === 0) return own;
  const isMember = own.members.some((member) => member.name === name);
  return isMember || !isNeeded(context, name) ? own : null;
}

/**
 * The formation for a node that queries its home because it cannot reach its cluster. All replicas
 * that the node knows may have been replaced, so the response includes the current address.
 */
export function formationForCutOffNode(context: FormationView, node: string): Formation | null {
  const formation = context.state.part(Formations).formationOf(node);
  const { meetingPoint } = formation ?? {};
  const url = formation && reportOfCluster(context, formation.cluster)?.url;
  return formation && meetingPoint && url
    ? { ...formation, meetingPoint: { ...meetingPoint, url } }
    : formation;
}

/** A version string that changes whenever the formation has new information. */
export function formationVersion({ meetingPoint, number }: Formation): string {
  return `${number}${meetingPoint ? ' joinable' : ''}`;
}

/** Whether a node that is to leave this cluster still votes, or has instances or volumes. */
function isNeeded(context: FormationView, node: string): boolean {
  const isReplica = replicaNamed(context.state, node) !== undefined;
  const hasData = context.state.volumes.hasAnyAt(node);
  return isReplica || hasData || isVoting(context, node) || hasWork(context, node);
}

/**
 * Whether the replica on this node votes now. Until the group is known, its desired role counts.
 */
export function isVoting({ observations, state }: FormationView, node: string): boolean {
  const { voters } = observations;
  return voters ? voters.has(node) : replicaNamed(state, node)?.role === 'voter';
}

/**
 * Whether the child has instances that must be moved before it can leave. Lost instances are
 * ignored unless they have volumes, and so are stopping instances on a disconnected child.
 */
export function hasWork({ observations, state }: FormationView, child: string): boolean {
  const isConnected = observations.hasSession(child);
  return state
    .instancesOn(child)
    .some((one) => (!one.lost || hasVolumes(state, one)) && (isConnected || one.leaving === null));
}

/** The members of a formed cluster that held a volume at its last report, by their names here. */
export function holdersIn({ observations }: FormationView, cluster: string): readonly string[] {
  return observations.children.get(cluster)?.features.formation?.holders ?? [];
}

/** Whether a formed cluster has a volume, for a service of its home or for one of its own. */
export function holdsVolumes(context: FormationView, cluster: string): boolean {
  return context.state.volumes.hasAnyAt(cluster) || holdersIn(context, cluster).length > 0;
}

/** The topology's clusters in which their own users have declared services. */
export function clustersWithOwnServices(context: FormationView, topology: string): string[] {
  return context.state
    .part(Formations)
    .clustersOf(topology)
    .flatMap(({ formation: { cluster } }) => {
      const lastReport = context.observations.children.get(cluster)?.features.formation;
      const count = lastReport?.ownServices ?? 0;
      return count > 0 ? [`${cluster} has ${count} of its own`] : [];
    });
}

/** The latest report of a formed cluster, or null if it is not connected. */
export function reportOfCluster(
  { observations }: Pick<FormationView, 'observations'>,
  cluster: string,
): FormationReport | null {
  const link = observations.children.get(cluster);
  return link && link.session !== null ? (link.features.formation ?? null) : null;
}

/**
 * The report that a formed cluster sends to its nodes' home, or undefined for other clusters.
 * `self` is the id of this replica, at which further members can join.
 */
export function formationReport(
  context: FormationView,
  gossip: ClusterGossip,
  self: string | undefined,
): FormationReport | undefined {
  const { observations, state } = context;
  const { own } = state.part(Formations);
  if (own === null) return undefined;
  // A new cluster is only complete once its members have also reached each other by gossip.
  const needsGossip = own.founder !== undefined && own.members.length > 1;
  const missing = own.members.flatMap(({ isVoter, name, node }) => {
    const isInPart = observations.hasSession(name) && (!isVoter || isVoting(context, name));
    return isInPart && (!needsGossip || gossip.isKnown(name)) ? [] : [node];
  });
  const declared = [...state.services.values()].filter(({ owner }) => owner === 'user');
  const url = state.replicas.get(self ?? '')?.url;
  const withVolumes = new Set(state.volumes.all().map(({ child }) => child));
  const holders = own.members.flatMap(({ name, node }) => (withVolumes.has(name) ? node : []));
  const starting = own.members.flatMap(({ name, node }) => {
    const isClosed = own.closed === 'all' || own.closed?.includes(node);
    return isClosed && mayStillGetData(context, name) ? node : [];
  });
  const report = {
    number: own.number,
    missing,
    ownServices: declared.length,
    ...(holders.length > 0 && { holders }),
    ...(starting.length > 0 && { starting }),
  };
  return url === undefined ? report : { ...report, url };
}
