/** Requests to a cluster other than the one that the command targets. */
import type { ClusterPath } from '../context/cluster-path.ts';
import { ApiClient } from './api-client.ts';
import type { TransportOptions } from './transport.ts';

/** Runs `work` with a client for `cluster`, whose path begins at the server of `client`. */
export async function inCluster<T>(
  client: ApiClient,
  cluster: ClusterPath,
  work: (client: ApiClient) => Promise<T>,
  options?: TransportOptions,
): Promise<T> {
  const other = new ApiClient(client.transport.toCluster(cluster, options));
  try {
    return await work(other);
  } finally {
    await other.close();
  }
}
