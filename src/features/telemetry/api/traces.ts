/**
 * The routes for traces. Each orchestrator filters its own spans, and asks the sites that the
 * trace has reached for theirs.
 *
 *  - traces/own-only: Without `audit.read`, a user sees only the spans that their own requests
 *    caused, about subjects that they may read. Clients choose trace ids, so an id grants nothing.
 */

import type { FastifyReply } from 'fastify';
import * as z from 'zod/mini';
import { viewsOf } from '../../../api/access/listings.ts';
import type { UserBackend } from '../../../api/access/user-backend.ts';
import { seesEvent } from '../../../api/access/visibility.ts';
import { listsBelow } from '../../../api/child-clusters.ts';
import { type Api, callSignal, type RouteContext } from '../../../api/context.ts';
import { list, nodesQuerySchema } from '../../../api/schemas.ts';
import { ownerKeyOf } from '../../../core/access/access-index.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { traceIdSchema } from '../../../core/model/trace.ts';
import type { Span } from '../core/records.ts';
import {
  listTraces,
  SHORT_ID_LENGTH,
  type SpanList,
  spanListSchema,
  traceView,
  traceViewSchema,
} from '../core/trace-views.ts';

const tags = ['telemetry'];
const config = { permission: 'any' } as const;
const idPrefixSchema = z
  .string()
  .check(
    z.regex(
      new RegExp(`^[0-9a-f]{${SHORT_ID_LENGTH},32}$`),
      `expected the id of a trace, or at least its first ${SHORT_ID_LENGTH} digits`,
    ),
  );

export function traceRoutes(api: Api, context: RouteContext, spans: () => readonly Span[]): void {
  const visible = (user: UserBackend) => spans().filter((span) => seesSpan(user, span));

  api.get(
    '/v1/traces',
    {
      schema: {
        operationId: 'listTraces',
        summary: 'Lists the latest traces, oldest first',
        description: 'Users see their own traces. The permission audit.read shows all.',
        tags,
        response: { 200: list(traceViewSchema) },
      },
      config,
    },
    ({ backend }) => ({ items: listTraces(visible(backend)) }),
  );

  api.get(
    '/v1/traces/:id',
    {
      schema: {
        operationId: 'getTrace',
        summary: 'Returns a trace with its spans at this orchestrator and at the sites below it',
        tags,
        params: z.strictObject({ id: idPrefixSchema }),
        response: { 200: traceViewSchema },
      },
      config: { ...config, errors: ['not_found'] },
    },
    async ({ backend, params }, reply) => {
      const own = visible(backend);
      const id = own.find(({ trace }) => trace.startsWith(params.id))?.trace;
      if (id === undefined) throw new CodedError('not_found', `trace ${params.id}`);
      return traceView(await collectSpans({ ...context, backend }, { id, own, reply }));
    },
  );

  api.get(
    '/v1/traces/:id/spans',
    {
      schema: {
        operationId: 'listSpans',
        summary: 'Lists the spans of a trace, unordered. Parents use it to query their sites',
        tags,
        params: z.strictObject({ id: traceIdSchema }),
        querystring: nodesQuerySchema,
        response: { 200: spanListSchema },
      },
      config,
    },
    ({ backend, params: { id }, query: { withinMs } }, reply) =>
      collectSpans({ ...context, backend }, { id, own: visible(backend), reply, withinMs }),
  );
}

function seesSpan(backend: UserBackend, { subject, user }: Span): boolean {
  const { principal } = backend;
  if (user !== ownerKeyOf(principal) && !backend.may('audit.read')) return false;
  return subject === undefined || seesEvent(principal, { subject });
}

interface SpanQuery {
  readonly id: string;
  readonly own: readonly Span[];
  readonly reply: FastifyReply;
  readonly withinMs?: number | undefined;
}

async function collectSpans(
  context: RouteContext & { readonly backend: UserBackend },
  { id, own, reply, withinMs = context.limits.childResponseMs }: SpanQuery,
): Promise<SpanList> {
  const here = own.filter(({ trace }) => trace === id);
  const reached = new Set(here.flatMap(({ children = [] }) => children));
  const clusters = [...viewsOf(context.backend.listings.children('cluster'))];
  const { signal } = callSignal(reply, context.clock);
  const { lists, unanswered } = await listsBelow(
    context,
    { path: `/v1/traces/${id}/spans`, schema: spanListSchema, withinMs, signal },
    clusters.filter(({ name }) => reached.has(name)),
  );
  const below = lists.flatMap(({ cluster, list: { items } }) =>
    items.map((span) => ({
      ...span,
      site: span.site === '' ? cluster : `${cluster}/${span.site}`,
    })),
  );
  return { items: [...here.map((span) => ({ ...span, site: '' })), ...below], unanswered };
}
