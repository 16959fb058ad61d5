/**
 * Reads the instances and events of a node or a cluster such as `eu/munich/n1`. Each orchestrator
 * on this path may have declared instances that run there, and only the last one has its events.
 */

import type { ChildKind } from '../core/model/messages/membership.ts';
import type { EventView, InstanceView } from '../core/model/views/views.ts';
import type { ApiClient } from './api/api-client.ts';
import { inCluster } from './api/in-cluster.ts';
import { unlessForbidden } from './api/unless-forbidden.ts';

interface ChildActivity {
  /** Null if the user may not list them. */
  readonly instances: readonly InstanceView[] | null;
  readonly events: readonly EventView[];
}

/** As in `top`, an instance of a cluster's own service has its id prefixed with the cluster. */
export async function readAlongPath(
  client: ApiClient,
  kind: ChildKind,
  path: string,
): Promise<ChildActivity> {
  const names = path.split('/');
  const ask = <T>(depth: number, read: (at: ApiClient) => Promise<T>): Promise<T> =>
    depth === 0
      ? read(client)
      : inCluster(client, [...client.transport.cluster, ...names.slice(0, depth)], read);
  const instancesAt = async (depth: number): Promise<InstanceView[]> => {
    const prefix = names
      .slice(0, depth)
      .map((name) => `${name}/`)
      .join('');
    const rest = path.slice(prefix.length);
    return (await ask(depth, (at) => at.instances()))
      .filter(({ child, node }) => child === rest || node === rest || node.startsWith(`${rest}/`))
      .filter(({ assignment }) => depth === 0 || assignment === undefined)
      .map((one) => ({ ...one, id: prefix + one.id, node: prefix + (one.node || rest) }));
  };
  const [events, ...instances] = await Promise.all([
    ask(names.length - 1, (at) => at.events()),
    ...names.map((_, depth) => unlessForbidden(instancesAt(depth), null)),
  ]);
  return {
    instances: instances.at(-1) === null ? null : instances.flatMap((list) => list ?? []),
    events: events
      .filter(({ subject }) => subject === `${kind}/${names.at(-1)}`)
      .map((event) => ({ ...event, subject: `${kind}/${path}` })),
  };
}
