import * as z from 'zod/mini';
import { seesInstance } from '../../../api/access/visibility.ts';
import { readAnswer } from '../../../api/child-api.ts';
import { forwardBelow, splitBelow } from '../../../api/child-clusters.ts';
import { type Api, callSignal, type RouteContext } from '../../../api/context.ts';
import { nodeConnectionsSchema, nodeParamsSchema } from '../../../api/schemas.ts';
import { tolerant } from '../../../core/model/compatibility.ts';
import {
  CONNECTIONS_PATH,
  connectionViewSchema,
} from '../../../core/model/messages/connections.ts';

export function nodeConnectionRoutes(api: Api, context: RouteContext): void {
  const { clock, limits } = context;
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
      const { signal } = callSignal(reply, clock, limits.childAnswerMs);
      const below = splitBelow(name);
      if (below !== null) {
        const path = `/v1/nodes/${encodeURIComponent(below.rest)}/connections`;
        const call = { method: 'GET', path, signal };
        const answer = await forwardBelow({ ...context, backend }, call, below.child);
        return tolerant(nodeConnectionsSchema).parse(answer);
      }
      const call = { child: name, method: 'GET', path: CONNECTIONS_PATH, signal };
      const answer = await backend.callNode(call);
      const all = z.array(tolerant(connectionViewSchema)).parse(await readAnswer(answer, name));
      return { name, connections: all.filter(({ instance }) => seesInstance(principal, instance)) };
    },
  );
}
