/**
 * Queries each node below this orchestrator for its current resource usage and that of its
 * instances.
 */

import * as z from 'zod/mini';
import { type ChildContext, listOf } from '../../../api/child-clusters.ts';
import { type Api, callSignal, type RouteContext } from '../../../api/context.ts';
import { integerText } from '../../../api/schemas.ts';
import { mapInLanes } from '../../../async/map-in-lanes.ts';
import { isConnected } from '../../../core/model/child-state.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { ChildView, InstanceView } from '../../../core/model/views/views.ts';
import { callNode } from '../../../io/node-client.ts';
import { debugLimits } from '../core/limits.ts';
import { READ_TOP } from '../core/node-calls.ts';
import { type NodeTop, TOP_PATH, type TopView, topViewSchema } from '../core/top.ts';

/** The instances that the user may see, by id. */
type VisibleInstances = ReadonlyMap<string, InstanceView>;

export function topRoute(api: Api, context: RouteContext): void {
  api.get(
    TOP_PATH,
    {
      schema: {
        operationId: 'getTop',
        summary: 'Measures the CPU and memory usage of nodes and instances',
        tags: ['nodes'],
        querystring: z.object({ withinMs: z.optional(integerText(30_000)) }),
        response: { 200: topViewSchema },
      },
      config: { permission: 'nodes.read', reachesClusters: true },
    },
    async ({ backend, query: { withinMs = READ_TOP.timeoutMs } }, reply) => {
      const { signal } = callSignal(reply, context.clock);
      // Skip nodes that are working in a formed cluster, because that cluster's response includes
      // them.
      const asked = backend.children().filter(({ state }) => state !== 'used');
      const instances = new Map(backend.instances().map((instance) => [instance.id, instance]));
      const parts: TopView[] = [];
      await mapInLanes(asked.reverse(), debugLimits.topNodesAtOnce, async (child) => {
        if (!signal.aborted)
          parts.push(await topOf({ ...context, backend }, child, instances, { withinMs, signal }));
      });
      return {
        nodes: parts.flatMap(({ nodes }) => nodes),
        instances: parts.flatMap(({ instances }) => instances),
        unanswered: parts.flatMap(({ unanswered }) => unanswered),
      };
    },
  );
}

async function topOf(
  context: ChildContext,
  child: ChildView,
  visible: VisibleInstances,
  call: { readonly withinMs: number; readonly signal: AbortSignal },
): Promise<TopView> {
  const { name } = child;
  const missing = (reason: string) => ({
    nodes: [],
    instances: [],
    unanswered: [{ name, reason }],
  });
  if (child.kind === 'cluster') {
    const top = await listOf(context, child, { ...call, path: TOP_PATH, schema: topViewSchema });
    return typeof top === 'string' ? missing(top) : inCluster(visible, name, top);
  }
  if (!isConnected(child)) return missing(`it is ${child.state}`);
  const dialer = { clock: context.clock, dial: context.backend.dialNode };
  const options = { signal: call.signal, timeoutMs: call.withinMs };
  let top: NodeTop;
  try {
    top = await callNode(dialer, name, READ_TOP, {}, options);
  } catch (error) {
    if (error instanceof CodedError) return missing(error.message);
    throw error;
  }
  const instances = top.instances.flatMap((use) => {
    const instance = visible.get(use.id);
    if (instance?.child !== name) return [];
    return { ...use, service: instance.service, assignment: instance.assignment, node: name };
  });
  return { nodes: [{ name, ...top.machine }], instances, unanswered: [] };
}

/**
 * Translates the names in a cluster's response. Instances that this orchestrator placed get the
 * names that they have here, and everything else is prefixed with the cluster's name.
 */
function inCluster(visible: VisibleInstances, cluster: string, top: TopView): TopView {
  const below = (name: string) => `${cluster}/${name}`;
  return {
    nodes: top.nodes.map((node) => ({ ...node, name: below(node.name) })),
    unanswered: top.unanswered.map((other) => ({ ...other, name: below(other.name) })),
    instances: top.instances.map((use) => {
      const own = visible.get(use.assignment ?? '');
      const { assignment, id, service } =
        own?.child === cluster
          ? own
          : { id: below(use.id), service: below(use.service), assignment: undefined };
      return { ...use, id, service, assignment, node: below(use.node) };
    }),
  };
}
