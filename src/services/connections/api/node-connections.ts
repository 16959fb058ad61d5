import { seesInstance } from '../../../api/access/visibility.ts';
import { forwardBelow, splitBelow } from '../../../api/child-clusters.ts';
import { type Api, callSignal, type RouteContext } from '../../../api/context.ts';
import { nodeConnectionsSchema, nodeParamsSchema } from '../../../api/schemas.ts';
import { tolerant } from '../../../core/model/compatibility.ts';
import { parseBounded } from '../../../core/model/validation.ts';
import { callNode } from '../../../io/node-client.ts';
import { LIST_CONNECTIONS } from '../core/node-calls.ts';

export function nodeConnectionRoutes(api: Api, context: RouteContext): void {
  const { clock } = context;
  api.get(
    '/v1/nodes/:name/connections',
    {
      schema: {
        operationId: 'getNodeConnections',
        summary: 'Returns how the instances of a node reach the services that they use',
        tags: ['nodes'],
        params: nodeParamsSchema,
        response: { 200: nodeConnectionsSchema },
      },
      config: {
        permission: 'nodes.read',
        reachesClusters: true,
        errors: ['not_found', 'unreachable'],
      },
    },
    async (request, reply) => {
      const { backend, params, principal } = request;
      const { name } = params;
      const { signal } = callSignal(reply, clock);
      const below = splitBelow(name);
      if (below !== null) {
        const path = `/v1/nodes/${encodeURIComponent(below.rest)}/connections`;
        const call = { method: 'GET', path, signal };
        const answer = await forwardBelow({ ...context, backend }, call, below.child);
        const parsed = parseBounded(tolerant(nodeConnectionsSchema), answer);
        if (!parsed.success) throw parsed.error;
        return parsed.data;
      }
      const dialer = { clock, dial: backend.dialNode };
      const all = await callNode(dialer, name, LIST_CONNECTIONS, {}, { signal });
      return { name, connections: all.filter(({ instance }) => seesInstance(principal, instance)) };
    },
  );
}
