/** Finds the nodes that an upgrade can reach. */

import { type ClusterPath, isClusterPath } from '../../../cli/context/cluster-path.ts';
import { isName } from '../../../core/base/ids.ts';
import { isConnected } from '../../../core/model/child-state.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { OrchestratorTree } from '../core/schedule.ts';
import type { UpgradeClient } from './upgrade-client.ts';

/** Called with the path of a node or cluster that is skipped because it cannot be reached. */
export type OnSkipped = (path: ClusterPath, reason: string) => void;

interface SurveyClient extends Pick<UpgradeClient, 'members'> {
  /** Whether a replica is online, and out of its group only because of its data format. */
  isLeftBehind(cluster: ClusterPath, replica: string): Promise<boolean>;
}

export async function survey(
  client: SurveyClient,
  path: ClusterPath,
  onSkipped: OnSkipped,
  isWanted: (cluster: ClusterPath) => boolean = () => true,
): Promise<OrchestratorTree> {
  const { clusters, nodes, replicas } = await client.members(path);
  // Validate the names, because they become URL path segments: with `../`, a cluster could redirect
  // an admin's requests to any route of its parent. The path length limit stops an endless chain of
  // clusters.
  const isValid = [...nodes, ...clusters, ...replicas].every(({ name }) => isName(name));
  if (!isValid || !clusters.every(({ name }) => isClusterPath([...path, name].join('/'))))
    throw new CodedError('unreachable', 'the site lists a name that is too long or not valid');
  const isOnline = (name: string, isThere: boolean, reason = 'it is offline'): boolean => {
    if (!isThere) onSkipped([...path, name], reason);
    return isThere;
  };
  const replicaNames = new Set(replicas.map(({ name }) => name));
  const workers = nodes
    // Skip pool nodes that are in use, because they are upgraded as members of their formed
    // cluster.
    .filter(({ name, state }) => !replicaNames.has(name) && state !== 'used')
    .filter((node) => isOnline(node.name, isConnected(node)));
  const isThere = await Promise.all(
    replicas.map(
      async ({ connected, name }) => connected !== false || client.isLeftBehind(path, name),
    ),
  );
  const online = replicas.filter(({ name }, at) => isOnline(name, isThere[at] === true));
  const below: OrchestratorTree[] = [];
  for (const cluster of clusters.filter(({ name }) => isWanted([...path, name]))) {
    if (!isOnline(cluster.name, isConnected(cluster), 'the whole site is offline')) continue;
    try {
      below.push(await survey(client, [...path, cluster.name], onSkipped, isWanted));
    } catch (error) {
      if (!(error instanceof CodedError)) throw error;
      onSkipped([...path, cluster.name], error.message);
    }
  }
  return { path, workers: workers.map(({ name }) => name), replicas: online, clusters: below };
}
