/**
 * Queries an orchestrator and all clusters below it, at any depth. The command line does this
 * itself, over the route that `--site` uses, so it works for every kind and with clusters of any
 * release.
 */

import { describeAbsence, isConnected } from '../core/model/child-state.ts';
import { CodedError } from '../core/model/errors.ts';
import type { ChildView } from '../core/model/views/views.ts';
import type { ApiClient } from './api/api-client.ts';
import { inCluster } from './api/in-cluster.ts';
import { sortByName } from './api/pages.ts';
import { unlessForbidden } from './api/unless-forbidden.ts';
import { isClusterPath } from './context/cluster-path.ts';

/**
 * How many clusters are queried concurrently. Each takes two requests, and one token may have only
 * `limits.openStreamsPerUser` open.
 */
const CLUSTERS_AT_ONCE = 24;
/** The default, unless the user gives `--request-timeout`. */
const RESPONSE_TIMEOUT_MS = 5_000;

export interface ClusterResponses<T> {
  /** The responses by cluster path. The orchestrator's own response has an empty path. */
  readonly answers: readonly { readonly cluster: string; readonly answer: T }[];
  readonly unanswered: readonly { readonly cluster: string; readonly reason: string }[];
}

/**
 * Queries the orchestrator and every cluster below it. Rejects only if the orchestrator itself
 * fails, or if the user lacks permission everywhere.
 */
export async function askAllClusters<T>(
  client: ApiClient,
  ask: (client: ApiClient) => Promise<T>,
  timeoutMs = RESPONSE_TIMEOUT_MS,
): Promise<ClusterResponses<T>> {
  const answers: { cluster: string; answer: T }[] = [];
  const unanswered: { cluster: string; reason: string }[] = [];
  const waiting: string[] = [];
  // Hold back a permission error for now, because the user's roles may apply only in some clusters.
  let refused: Promise<T> | undefined;
  const visit = async (cluster: string, at: ApiClient) => {
    const asked = ask(at);
    const [answer, children] = await Promise.all([unlessForbidden(asked, null), at.clusters()]);
    if (answer === null) refused ??= asked;
    else answers.push({ cluster, answer });
    for (const child of children) {
      const path = cluster === '' ? child.name : `${cluster}/${child.name}`;
      const reason = obstacleTo(path, child);
      if (reason === null) waiting.push(path);
      else unanswered.push({ cluster: path, reason });
    }
  };
  const visitBelow = async (cluster: string) => {
    const path = [...client.transport.cluster, ...cluster.split('/')];
    let isLate = false;
    const visitInTime = (at: ApiClient) => {
      const timer = setTimeout(() => {
        isLate = true;
        void at.close();
      }, timeoutMs);
      return visit(cluster, at).finally(() => clearTimeout(timer));
    };
    try {
      await inCluster(client, path, visitInTime, {});
    } catch (error) {
      if (isLate) unanswered.push({ cluster, reason: `no response within ${timeoutMs / 1000} s` });
      else if (error instanceof CodedError) unanswered.push({ cluster, reason: error.message });
      else throw error;
    }
  };

  await visit('', client);
  const running = new Set<Promise<void>>();
  while (waiting.length > 0 || running.size > 0) {
    for (const cluster of waiting.splice(0, CLUSTERS_AT_ONCE - running.size)) {
      const request = visitBelow(cluster).finally(() => running.delete(request));
      running.add(request);
    }
    await Promise.race(running);
  }
  if (answers.length === 0) await refused;
  return { answers: sortByName(answers, clusterOf), unanswered: sortByName(unanswered, clusterOf) };
}

function obstacleTo(path: string, child: ChildView): string | null {
  // This also ends the search if a cluster reports an endless chain of clusters.
  if (!isClusterPath(path)) return 'its path is too long or not valid';
  return isConnected(child) ? null : describeAbsence(child);
}

function clusterOf({ cluster }: { readonly cluster: string }): string {
  return cluster;
}
