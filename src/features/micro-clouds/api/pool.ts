/** Searches the free nodes of this orchestrator and of the clusters below it. */
import type { UserBackend } from '../../../api/access/user-backend.ts';
import { inCluster, listsBelow } from '../../../api/child-clusters.ts';
import { type Api, callSignal, type RouteContext } from '../../../api/context.ts';
import { invalid } from '../../../api/errors.ts';
import { type PoolResponse, poolQuerySchema, poolResponseSchema } from '../../../api/schemas.ts';
import { parsePosition } from '../../../core/base/position.ts';
import { parseSelector } from '../../../core/model/selector.ts';
import type { FreeNodeView } from '../../../core/model/views/views.ts';
import {
  compareDistances,
  distanceTo,
  nearestMiss,
  type PoolNode,
  type PoolQuery,
  searchPool,
} from '../core/pool.ts';

export function poolRoutes(
  api: Api,
  context: RouteContext,
  poolOf: (user: UserBackend) => readonly PoolNode[],
): void {
  api.get(
    '/v1/pool',
    {
      schema: {
        operationId: 'searchPool',
        summary: 'Lists the free nodes that match a selector',
        description:
          'With recursive=true, the free nodes of all clusters below are included. With `near`, the nearest come first.',
        tags: ['nodes'],
        querystring: poolQuerySchema,
        response: { 200: poolResponseSchema },
      },
      config: { permission: 'nodes.read', reachesClusters: true },
    },
    async (request, reply) => {
      const { exact, limit, near, recursive, selector, withinMs } = request.query;
      const query = readQuery(selector, near, exact);
      const own = searchOwn(poolOf(request.backend), query);
      if (!recursive) return { ...own, items: own.items.slice(0, limit) };
      const below = await listsBelow(
        { ...context, backend: request.backend },
        {
          path: '/v1/pool',
          query: {
            selector,
            ...(near === undefined ? {} : { near }),
            ...(exact ? { exact: 'true' } : {}),
            ...(limit === undefined ? {} : { limit: String(limit) }),
          },
          schema: poolResponseSchema,
          withinMs: withinMs ?? context.limits.childResponseMs,
          signal: callSignal(reply, context.clock).signal,
        },
      );
      const answers = below.lists.map(({ cluster, list }) => ({
        items: inCluster(cluster, list.items),
        nearest: inCluster(cluster, list.nearest ? [list.nearest] : [])[0] ?? null,
      }));
      const { items, nearest } = merge([own, ...answers], query);
      return { items: items.slice(0, limit), nearest, unanswered: below.unanswered };
    },
  );
}

/** Parses a pool query. Throws `invalid_request` if it is malformed. */
function readQuery(text: string, place: string | undefined, isExact = false): PoolQuery {
  const selector = parseSelector(text);
  if (!selector.ok) throw invalid('selector', selector.error);
  const near = place === undefined ? undefined : parsePosition(place);
  if (near === null) throw invalid('near', 'expected LATITUDE,LONGITUDE such as 48.25,11.65');
  return { selector: selector.value, near, isExact };
}

type Found = Pick<PoolResponse, 'items' | 'nearest'>;

function searchOwn(nodes: readonly PoolNode[], query: PoolQuery): PoolResponse {
  const viewOf = (node: PoolNode): FreeNodeView => ({
    name: node.name,
    labels: node.labels,
    distanceKm: query.near ? distanceTo(node, query.near) : null,
  });
  const items = searchPool(nodes, query).map(viewOf);
  const missed = items.length > 0 ? null : nearestMiss(nodes, query);
  const nearest = missed && { ...viewOf(missed.node), lacks: [...missed.lacks] };
  return { items, nearest, unanswered: [] };
}

function merge(found: readonly Found[], { near }: PoolQuery): Found {
  const byDistance = (a: FreeNodeView, b: FreeNodeView) =>
    compareDistances(a.distanceKm, b.distanceKm);
  const items = found.flatMap((one) => one.items);
  const [nearest = null] = found
    .flatMap((one) => one.nearest ?? [])
    .sort((a, b) => a.lacks.length - b.lacks.length || byDistance(a, b));
  return {
    items: near ? items.sort(byDistance) : items,
    nearest: items.length > 0 ? null : nearest,
  };
}
