/** Nodes and clusters have the same routes, because a parent treats a cluster like a node. */

import type { FastifyReply, FastifyRequest } from 'fastify';
import * as z from 'zod/mini';
import { ACCEPT_HEADER } from '../../changes/core/change.ts';
import { wordForUsers } from '../../core/base/site-word.ts';
import { CodedError } from '../../core/model/errors.ts';
import { linkSettingsSchema } from '../../core/model/messages/link-settings.ts';
import { type NodeUsageView, nodeUsageViewSchema } from '../../core/model/messages/node-use.ts';
import type { ClientRequest } from '../../core/model/requests.ts';
import { type ChildView, childViewSchema } from '../../core/model/views/views.ts';
import { pickHeaders } from '../../io/web-socket-proxy.ts';
import { narrow, viewsOf } from '../access/listings.ts';
import { forwardBelow, nodesBelow, splitBelow } from '../child-clusters.ts';
import { type Api, callSignal, type RouteContext, submit } from '../context.ts';
import { PAGES_DESCRIPTION, pageFields, pageOf, sendList } from '../lists.ts';
import {
  type ApplyOutcome,
  clusterListSchema,
  cordonBodySchema,
  drainBodySchema,
  labelNodeBodySchema,
  nameParamsSchema,
  nodeListSchema,
  nodeParamsSchema,
  nodesQuerySchema,
  outcomeSchema,
  removeChildQuerySchema,
  reportIntervalBodySchema,
} from '../schemas.ts';
import { confirmForwarded } from './forwarded-labels.ts';

type Kind = 'node' | 'cluster';

export function childRoutes(api: Api, context: RouteContext): void {
  listRoutes(api, context);
  usageRoute(api, context);
  oneChildRoutes(api, context, 'node');
  oneChildRoutes(api, context, 'cluster');
}

function listRoutes(api: Api, context: RouteContext): void {
  api.get(
    '/v1/nodes',
    {
      schema: {
        operationId: 'listNodes',
        summary: 'Lists the nodes of this orchestrator',
        description:
          'With recursive=true, the nodes of all clusters below are included, with names such as `garching/n2`. ' +
          `\`unanswered\` lists the clusters that did not respond in time. ${PAGES_DESCRIPTION} ` +
          'The nodes of one cluster are always on the same page, even if they exceed the limit.',
        tags: ['nodes'],
        querystring: z.extend(nodesQuerySchema, pageFields),
        response: { 200: nodeListSchema },
      },
      config: { permission: 'nodes.read', reachesClusters: true },
    },
    async (request, reply) => {
      const { recursive, withinMs } = request.query;
      const { backend, query } = request;
      const listing = backend.listings.children(recursive ? undefined : 'node');
      const page = pageOf(listing, query, (name) => backend.child(name)?.summary?.nodes ?? 1);
      const [inPage, clusters] = [new Set(page.names), backend.listings.children('cluster')];
      const asked = [...viewsOf(narrow(clusters, (name) => inPage.has(name)))];
      const { signal } = callSignal(reply, context.clock);
      const waitMs = withinMs ?? context.limits.childResponseMs;
      const { items, unanswered } = await nodesBelow(
        { ...context, backend },
        asked,
        waitMs,
        signal,
      );
      const nodes = (function* () {
        for (const views of [viewsOf(page), items])
          for (const view of views) if (view.kind === 'node') yield view;
      })();
      return sendList(context, reply, nodes, { unanswered, next: page.next });
    },
  );

  api.get(
    '/v1/clusters',
    {
      schema: {
        operationId: 'listClusters',
        summary: 'Lists the clusters of this orchestrator',
        description: PAGES_DESCRIPTION,
        tags: ['clusters'],
        querystring: z.strictObject(pageFields),
        response: { 200: clusterListSchema },
      },
      config: { permission: 'nodes.read', reachesClusters: true },
    },
    ({ backend, query }, reply) => {
      const page = pageOf(backend.listings.children('cluster'), query);
      return sendList(context, reply, viewsOf(page), { next: page.next });
    },
  );
}

function usageRoute(api: Api, context: RouteContext): void {
  api.get(
    '/v1/nodes/:name/usage',
    {
      schema: {
        operationId: 'getNodeUsage',
        summary: "Returns a node's CPU, memory and disk usage over time",
        tags: ['nodes'],
        params: nodeParamsSchema,
        response: { 200: nodeUsageViewSchema },
      },
      config: {
        permission: 'nodes.read',
        reachesClusters: true,
        errors: ['not_found', 'unreachable'],
      },
    },
    async (request, reply) => {
      const { name } = request.params;
      const below = await forward(context, request, reply, 'node', '/usage');
      if (below !== null) return below as NodeUsageView;
      ownChild(request, 'node', name);
      return request.backend.usageOf(name);
    },
  );
}

interface ChildRouteParts {
  readonly path: string;
  readonly tags: readonly string[];
  readonly params: typeof nodeParamsSchema | typeof nameParamsSchema;
  /** The suffix of the operation ids. */
  readonly operation: 'Node' | 'Cluster';
}

function oneChildRoutes(api: Api, context: RouteContext, kind: Kind): void {
  const parts: ChildRouteParts = {
    path: `/v1/${kind}s/:name`,
    tags: [`${kind}s`],
    params: kind === 'node' ? nodeParamsSchema : nameParamsSchema,
    operation: kind === 'node' ? 'Node' : 'Cluster',
  };
  const { path, tags, params, operation } = parts;

  api.get(
    path,
    {
      schema: {
        operationId: `get${operation}`,
        summary: `Returns a ${kind}`,
        tags,
        params,
        response: { 200: childViewSchema },
      },
      config: {
        permission: 'nodes.read',
        reachesClusters: true,
        errors: ['not_found', 'unreachable'],
      },
    },
    async (request, reply) => {
      const { name } = request.params;
      const below = await forward(context, request, reply, kind, '');
      return (below as ChildView | null) ?? ownChild(request, kind, name);
    },
  );

  const write: WriteChild = async (request, reply, action, name, own) => {
    const below = await forward(context, request, reply, kind, action);
    if (below !== null) return below as ApplyOutcome;
    // A replica that runs no instances is not a child, but is removed with the same request.
    if (own.type !== 'removeChild' || request.backend.child(name) !== null)
      ownChild(request, kind, name);
    return submit(request, own);
  };
  writeRoutes(api, kind, parts, write);
  labelRoute(api, kind, parts, write);
  reportIntervalRoute(api, kind, parts, write);
  if (kind === 'node') linkRoute(api, parts, write);
  else revocationRoute(api, parts, write);
}

const config = {
  permission: 'nodes.write',
  reachesClusters: true,
  errors: ['not_found', 'unreachable'],
} as const;

type WriteChild = (
  request: FastifyRequest,
  reply: FastifyReply,
  /** What follows the name in the URL, such as `/cordon`. */
  action: string,
  name: string,
  /** The request to submit if the child belongs directly to this orchestrator. */
  own: ClientRequest,
) => Promise<ApplyOutcome>;

function writeRoutes(
  api: Api,
  kind: Kind,
  { path, tags, params, operation }: ChildRouteParts,
  write: WriteChild,
): void {
  api.post(
    `${path}/cordon`,
    {
      schema: {
        operationId: `cordon${operation}`,
        summary: `Stops placing new instances on a ${kind}, or allows it again`,
        tags,
        params,
        body: cordonBodySchema,
        response: { 200: outcomeSchema },
      },
      config,
    },
    (request, reply) => {
      const { name } = request.params;
      const { cordoned } = request.body;
      return write(request, reply, '/cordon', name, { type: 'cordonChild', child: name, cordoned });
    },
  );

  api.post(
    `${path}/drain`,
    {
      schema: {
        operationId: `drain${operation}`,
        summary: `Starts or stops moving the instances of a ${kind} to other nodes; the ${kind} stays cordoned`,
        tags,
        params,
        body: drainBodySchema,
        response: { 200: outcomeSchema },
      },
      config: { ...config, errors: [...config.errors, 'would_stop_services'] },
    },
    (request, reply) => {
      const { name } = request.params;
      const { draining, force, moveVolumes } = request.body;
      return write(request, reply, '/drain', name, {
        type: 'drainChild',
        child: name,
        draining,
        ...(force && { isForced: true }),
        ...(moveVolumes && { movesVolumes: true }),
      });
    },
  );

  api.delete(
    path,
    {
      schema: {
        operationId: `remove${operation}`,
        summary: `Removes a ${kind}; its instances are replaced on other nodes`,
        tags,
        params,
        querystring: removeChildQuerySchema,
        response: { 200: outcomeSchema },
      },
      config: { ...config, errors: [...config.errors, 'conflict', 'would_lose_data'] },
    },
    (request, reply) => {
      const { name } = request.params;
      const removal = { type: 'removeChild', child: name } as const;
      return request.query.acceptLoss
        ? write(request, reply, '?acceptLoss=true', name, { ...removal, acceptsLoss: true })
        : write(request, reply, '', name, removal);
    },
  );
}

function revocationRoute(
  api: Api,
  { path, tags, params }: ChildRouteParts,
  write: WriteChild,
): void {
  api.put(
    `${path}/revocation`,
    {
      schema: {
        operationId: 'revokeCluster',
        summary:
          "Refuses a cluster's key and join tokens, but keeps its name, instances and volumes",
        description:
          'Also disarms the enrolment token on its card, and replaces its automatic certificates. Its Site then has an `exposure`, which lists all this. A new token for its name admits a replacement.',
        tags,
        params,
        response: { 200: outcomeSchema },
      },
      config: { ...config, errors: [...config.errors, 'conflict'] },
    },
    (request, reply) => {
      const { name } = request.params;
      const revocation = { type: 'revokeSite', child: name, coversCard: true } as const;
      return write(request, reply, '/revocation', name, revocation);
    },
  );
}

function labelRoute(
  api: Api,
  kind: Kind,
  { path, tags, params, operation }: ChildRouteParts,
  write: WriteChild,
): void {
  api.post(
    `${path}/labels`,
    {
      schema: {
        operationId: `label${operation}`,
        summary: `Changes or confirms the labels of a running ${kind}`,
        tags,
        params,
        body: labelNodeBodySchema,
        response: { 200: outcomeSchema },
      },
      config: { ...config, errors: [...config.errors, 'limit_reached'] },
    },
    async (request, reply) => {
      const { body, params } = request;
      const own = { type: 'labelNode', node: params.name, ...body } as const;
      const outcome = await write(request, reply, '/labels', params.name, own);
      const below = splitBelow(params.name);
      const isConfirmed = below && (await confirmForwarded(request, below.child, body));
      return isConfirmed ? { ...outcome, effect: 'changed' as const } : outcome;
    },
  );
}

function reportIntervalRoute(
  api: Api,
  kind: Kind,
  { path, tags, params, operation }: ChildRouteParts,
  write: WriteChild,
): void {
  api.post(
    `${path}/report-interval`,
    {
      schema: {
        operationId: `set${operation}ReportInterval`,
        summary: `Sets how often a ${kind} reports while nothing changes`,
        tags,
        params,
        body: reportIntervalBodySchema,
        response: { 200: outcomeSchema },
      },
      config,
    },
    (request, reply) => {
      const { name } = request.params;
      const own = {
        type: 'setReportInterval',
        child: name,
        intervalMs: request.body.interval,
      } as const;
      return write(request, reply, '/report-interval', name, own);
    },
  );
}

function linkRoute(api: Api, { path, tags, params }: ChildRouteParts, write: WriteChild): void {
  api.post(
    `${path}/link`,
    {
      schema: {
        operationId: 'setNodeLink',
        summary: "Replaces the settings of a node's link; a site has them in its Site",
        tags,
        params,
        body: linkSettingsSchema,
        response: { 200: outcomeSchema },
      },
      config,
    },
    (request, reply) => {
      const { name } = request.params;
      const own = { type: 'setNodeLink', child: name, settings: request.body } as const;
      return write(request, reply, '/link', name, own);
    },
  );
}

function ownChild(request: FastifyRequest, kind: Kind, name: string): ChildView {
  const child = request.backend.child(name);
  if (child === null || child.kind !== kind)
    throw new CodedError('not_found', `${wordForUsers(kind)} ${name}`);
  return child;
}

/**
 * Forwards the request to the cluster that contains the node, and returns its response. Returns
 * null for a direct child of this orchestrator.
 */
async function forward(
  context: RouteContext,
  request: FastifyRequest,
  reply: FastifyReply,
  kind: Kind,
  action: string,
): Promise<Record<string, unknown> | null> {
  const { name } = request.params as { readonly name: string };
  const below = splitBelow(name);
  if (below === null) return null;
  ownChild(request, 'cluster', below.child);
  return forwardBelow(
    { ...context, backend: request.backend },
    {
      method: request.method,
      path: `/v1/${kind}s/${encodeURIComponent(below.rest)}${action}`,
      body: request.body ?? undefined,
      headers: pickHeaders(request.headers, ['idempotency-key', ACCEPT_HEADER]),
      signal: callSignal(reply, context.clock).signal,
    },
    below.child,
  );
}
