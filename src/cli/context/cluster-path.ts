/** The path from an orchestrator to a cluster below it: `garching`, or `region/munich`. */
import { isName } from '../../core/base/ids.ts';
import { limits } from '../../core/base/limits/limits.ts';

/** The name of a cluster at each level. Empty for the orchestrator itself. */
export type ClusterPath = readonly string[];

export const CLUSTER_PATH_HINT = 'expected a site such as garching, or a path such as eu/munich';

export function isClusterPath(text: string): boolean {
  return text.length <= limits.nodePathLength && text.split('/').every(isName);
}

/**
 * Returns the orchestrator's route that forwards to `route` in the cluster. Both begin with `/v1/`.
 */
export function routeInCluster(cluster: ClusterPath, route: string): string {
  const way = cluster.map((name) => `/clusters/${name}/api`).join('');
  return route.replace(/^\/v1/, `/v1${way}`);
}
