/** The path from an orchestrator to a cluster below it: `garching`, or `region/munich`. */
import { findClusterRoute } from '../../core/access/cluster-route.ts';
import { isName } from '../../core/base/ids.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError } from '../../core/model/errors.ts';

/** The name of a cluster at each level. Empty for the orchestrator itself. */
export type ClusterPath = readonly string[];

export const CLUSTER_PATH_HINT = 'expected a site such as garching, or a path such as eu/munich';

export function isClusterPath(text: string): boolean {
  return text.length <= limits.nodePathLength && text.split('/').every(isName);
}

/**
 * Returns the orchestrator's route that forwards to `route` in the cluster. Both begin with `/v1/`.
 * Throws a CodedError if the route would lead elsewhere.
 */
export function routeInCluster(cluster: ClusterPath, route: string): string {
  const found = findClusterRoute(cluster, route);
  if (found === null) throw new CodedError('invalid_request', 'a name in its path is . or ..');
  return found;
}
