/**
 * When a formed cluster or one of its nodes has to stay because of its data.
 *
 *  - topology/keeps-data: A cluster that may hold a volume is dissolved only if a user deletes its
 *    topology or changes its own declaration, and a cluster that stays releases no node that may
 *    hold one. An offline cluster may hold a volume on any node, whatever it last reported.
 *  - topology/closed-before-release: A report is out of date by the time a decision arrives. Unless
 *    a user gives up the data, the home therefore dissolves a cluster or releases a node only after
 *    the cluster has committed that it places no data there, and has then reported that there is
 *    none, and that no container has yet to show its image's `VOLUME`. A new cluster starts closed,
 *    so that a failed attempt can be undone without it.
 */
import { isEqual } from '../../../../core/base/equal.ts';
import type { OrchestratorState } from '../../../../core/orchestrator/state/state.ts';
import type { Formation } from '../formation.ts';
import {
  type FormationView,
  holdersIn,
  holdsVolumes,
  reportOfCluster,
} from './child-formations.ts';
import { isOpen, type OperationRecord } from './formation-records.ts';
import { Formations } from './formations.ts';

/** False for a cluster that has always been closed, and for one that a user has removed. */
function mayHaveData({ state }: FormationView, cluster: string): boolean {
  return !state.part(Formations).clusters.get(cluster)?.wasNeverOpen && state.children.has(cluster);
}

/** Whether the cluster may have volumes that its home does not know. */
export function isDataUnknown(context: FormationView, cluster: string): boolean {
  return mayHaveData(context, cluster) && reportOfCluster(context, cluster) === null;
}

/** Whether the volumes that the cluster reports for these members are final. */
export function hasClosed(
  context: FormationView,
  { closed, cluster, number }: Formation,
  members: Formation['closed'],
): boolean {
  if (!mayHaveData(context, cluster)) return true;
  const report = reportOfCluster(context, cluster);
  return isEqual(closed, members) && report?.number === number && !report.starting?.length;
}

/** At the home, the closed clusters. In a formed cluster, its closed and its departing nodes. */
export function closedChildren(state: OrchestratorState): [string, string][] {
  const { clusters, own } = state.part(Formations);
  const found: [string, string][] = [];
  for (const [name, { formation, wasNeverOpen }] of clusters)
    if (formation.closed === 'all')
      found.push([name, wasNeverOpen ? 'is still forming' : 'is ending']);
  if (own === null) return found;
  for (const [name, { record }] of state.children) {
    if (own.closed === 'all') {
      found.push([name, 'is in a cluster that is forming or ending']);
      continue;
    }
    const member = own.members.find((one) => one.name === name);
    const isLeaving = member
      ? own.closed?.includes(member.node)
      : record.kind === 'node' && !state.volumes.hasAnyAt(name);
    if (isLeaving) found.push([name, 'is leaving the cluster']);
  }
  return found;
}

/** Returns why dissolving the cluster could give up a volume, or null if it has none. */
export function whyNotEmpty(context: FormationView, cluster: string): string | null {
  if (holdsVolumes(context, cluster)) return `${cluster} holds a volume`;
  return isDataUnknown(context, cluster) ? describeOffline(cluster) : null;
}

/** A copy also stays for its own services, because no user has asked for its removal by name. */
export function whyCopyStays(context: FormationView, cluster: string): string | null {
  const isInUse = Boolean(reportOfCluster(context, cluster)?.ownServices);
  return whyNotEmpty(context, cluster) ?? (isInUse ? `${cluster} has services of its own` : null);
}

/** Returns the reasons why the cluster cannot release these nodes. */
export function whyNodesStay(
  context: FormationView,
  cluster: string,
  nodes: readonly string[],
): string[] {
  if (nodes.length > 0 && isDataUnknown(context, cluster)) return [describeOffline(cluster)];
  const holders = holdersIn(context, cluster).filter((node) => nodes.includes(node));
  return holders.map((node) => `${node} holds a volume of ${cluster}`);
}

/**
 * Returns why a cluster that is no longer planned must not be dissolved now, or null. The plan's
 * check is not enough, because draining takes time and a rollback has no plan.
 */
export function whyNotDissolved(
  context: FormationView,
  topology: string,
  cluster: string,
): string | null {
  if (isGivenUp(context, topology, cluster)) return null;
  const operation = context.state.part(Formations).operationOf(topology);
  const isChange = operation && isOpen(operation) && !operation.isCleanup;
  const isCopy = isChange && plannedBefore(operation, cluster)?.copyOf !== undefined;
  return isCopy ? whyCopyStays(context, cluster) : whyNotEmpty(context, cluster);
}

/** Whether a user has asked for the end of this cluster, and so has given up its data. */
export function isGivenUp({ state }: FormationView, topology: string, cluster: string): boolean {
  const operation = state.part(Formations).operationOf(topology);
  if (!operation || !isOpen(operation) || operation.isCleanup) return false;
  const { action } = operation;
  if (action === 'dissolve') return true;
  const planned = plannedBefore(operation, cluster);
  return planned !== undefined && !planned.copyOf && action !== 'replace' && action !== 'scale';
}

function plannedBefore({ before }: OperationRecord, cluster: string) {
  return before?.clusters.find(({ name }) => name === cluster);
}

function describeOffline(cluster: string): string {
  return `${cluster} is offline and may hold volumes`;
}
