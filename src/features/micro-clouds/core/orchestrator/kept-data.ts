/**
 * When a formed cluster or one of its nodes has to stay because of its data.
 *
 *  - topology/keeps-data: A cluster that may hold a volume is dissolved only if a user deletes its
 *    topology or changes its own declaration, and a cluster that stays releases no node that may
 *    hold one. An offline cluster may hold a volume on any node, whatever it last reported.
 */
import {
  type FormationView,
  holdersIn,
  holdsVolumes,
  reportOfCluster,
} from './child-formations.ts';
import { isOpen } from './formation-records.ts';
import { Formations } from './formations.ts';

/**
 * Whether the cluster may have volumes that its home does not know. This excludes a cluster that
 * never finished forming, or a failed attempt could not be undone, and one that a user has removed.
 */
export function isDataUnknown(context: FormationView, cluster: string): boolean {
  const { state } = context;
  const hasFormed = state.part(Formations).clusters.get(cluster)?.formation.founder === undefined;
  return hasFormed && state.children.has(cluster) && reportOfCluster(context, cluster) === null;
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
  const operation = context.state.part(Formations).operationOf(topology);
  if (!operation || !isOpen(operation) || operation.isCleanup) return whyNotEmpty(context, cluster);
  const { action, before } = operation;
  if (action === 'dissolve') return null;
  const planned = before?.clusters.find(({ name }) => name === cluster);
  if (planned?.copyOf) return whyCopyStays(context, cluster);
  const isRequested = planned && action !== 'replace' && action !== 'scale';
  return isRequested ? null : whyNotEmpty(context, cluster);
}

function describeOffline(cluster: string): string {
  return `${cluster} is offline and may hold volumes`;
}
