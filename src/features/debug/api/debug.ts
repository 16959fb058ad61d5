/**
 * `exec`, `cp`, `port-forward` and `node shell`. Each route upgrades to a WebSocket
 * (docs/how-to/debugging.md).
 */

import type { IncomingMessage } from 'node:http';
import type { FastifyReply, FastifyRequest } from 'fastify';
import * as z from 'zod/mini';
import type { UserBackend } from '../../../api/access/user-backend.ts';
import type { Api, RouteContext } from '../../../api/context.ts';
import { invalid } from '../../../api/errors.ts';
import { flag, integerText, nameParamsSchema } from '../../../api/schemas.ts';
import { superviseWebSocket } from '../../../api/web-sockets.ts';
import { namespaceOfTarget } from '../../../core/access/scopes.ts';
import type { ErrorCode } from '../../../core/model/errors.ts';
import { parseSelector, type Selector } from '../../../core/model/selector.ts';
import { isUpgrade } from '../../../io/web-socket-proxy.ts';
import { debugLimits } from '../core/limits.ts';
import {
  type DebugAction,
  type DebugOrder,
  debugCommandSchema,
  debugPathSchema,
  terminalTypeSchema,
} from '../core/schema.ts';

const params = z.strictObject({
  name: z
    .string()
    .check(z.regex(/^[a-z0-9][a-z0-9._:/-]{0,200}$/, 'expected an instance or a service')),
});

const execQuerySchema = z.strictObject({
  /** The query parameter is repeated for each word of the command. */
  command: z.pipe(
    z.transform((words: unknown) => [words ?? []].flat()),
    debugCommandSchema,
  ),
  stdin: z.optional(flag),
  /** The value of `TERM`. If it is set, the command runs in a terminal. */
  terminal: z.optional(terminalTypeSchema),
  rows: z.optional(integerText(65_535)),
  columns: z.optional(integerText(65_535)),
});
const execAllQuerySchema = z.strictObject({
  command: execQuerySchema.shape.command,
  /** Matches the declared labels of sites. */
  selector: z.optional(z.string()),
  parallel: z.optional(integerText(debugLimits.execSitesAtOnceMax, 1)),
  timeoutMs: z.optional(integerText(2 ** 31 - 1, 1)),
});
const shellQuerySchema = z.extend(execQuerySchema, {
  command: z.optional(
    z.pipe(
      z.transform((words: unknown) => (words === undefined ? words : [words].flat())),
      z.optional(debugCommandSchema),
    ),
  ),
});
const downloadQuerySchema = z.strictObject({ path: debugPathSchema });
const uploadQuerySchema = z.strictObject({ path: debugPathSchema, name: debugPathSchema });
const forwardQuerySchema = z.strictObject({
  port: z.optional(z.string().check(z.regex(/^[a-z0-9-]{1,63}$/, 'expected a name or a number'))),
  dryRun: z.optional(flag),
});

const errors: readonly ErrorCode[] = ['not_found', 'conflict', 'node_unsuitable'];
const config = { permission: 'instances.exec', errors } as const;
const description =
  'Upgrades to a WebSocket; docs/how-to/debugging.md describes its messages. name: an instance, or a service.';

function options<Query>(operationId: string, summary: string, querystring: Query) {
  const schema = { operationId, summary, description, tags: ['instances'], params, querystring };
  return { schema, config };
}

function streamsOf(query: z.output<typeof shellQuerySchema>) {
  const { columns, rows, stdin = false, terminal: type } = query;
  const terminal = type ? { type, rows: rows || 24, columns: columns || 80 } : undefined;
  return { hasInput: stdin, terminal };
}

export interface SiteChoice {
  readonly selector: Selector;
  readonly parallel: number;
  /** For each site. */
  readonly timeoutMs: number | undefined;
  readonly checkUpgrade: () => void;
}

type DebugRequest = [request: IncomingMessage, order: DebugOrder, user: UserBackend];

/** Each method takes over the socket of the request, or rejects with a `CodedError`. */
export type OpenDebugRelay = () => Promise<{
  serveUser(...request: DebugRequest): Promise<void>;
  serveSites(...request: [...DebugRequest, SiteChoice]): Promise<void>;
}>;

function superviseUpgrade(context: RouteContext, reply: FastifyReply): void {
  if (!isUpgrade(reply.request.raw)) throw invalid('Upgrade', 'expected a WebSocket request');
  superviseWebSocket(context, reply);
}

function orderOf({ principal, trace }: FastifyRequest, instance: string, action: DebugAction) {
  return { instance, action, actor: principal.name, trace: trace?.context };
}

export function execAllRoute(api: Api, context: RouteContext, openRelay: OpenDebugRelay): void {
  api.get(
    '/v1/debug/:name/exec-all',
    options('execAtSites', 'Runs a command in a service at all of its sites', execAllQuerySchema),
    async (request, reply) => {
      const { backend, params, query } = request;
      backend.require('instances.exec', { namespace: namespaceOfTarget(params.name), level: 0 });
      const selector = query.selector === undefined ? null : parseSelector(query.selector);
      if (selector?.ok === false) throw invalid('selector', selector.error);
      if (selector?.value.length === 0)
        throw invalid('selector', 'is empty; omit it for all sites');
      const action = { type: 'exec', command: query.command, hasInput: false } as const;
      await (await openRelay()).serveSites(
        request.raw,
        orderOf(request, params.name, action),
        backend,
        {
          selector: selector?.value ?? [],
          parallel: query.parallel ?? debugLimits.execSitesAtOnce,
          timeoutMs: query.timeoutMs,
          checkUpgrade: () => superviseUpgrade(context, reply),
        },
      );
      reply.hijack();
    },
  );
}

export function debugRoutes(api: Api, context: RouteContext, openRelay: OpenDebugRelay): void {
  const open = async (reply: FastifyReply, instance: string, action: DebugAction) => {
    const { request } = reply;
    if (action.type === 'shell') request.backend.require('nodes.shell');
    else
      request.backend.require('instances.exec', {
        namespace: namespaceOfTarget(instance),
        level: 0,
      });
    superviseUpgrade(context, reply);
    const relay = await openRelay();
    await relay.serveUser(request.raw, orderOf(request, instance, action), request.backend);
    reply.hijack();
  };

  api.get(
    '/v1/debug/:name/exec',
    options('execInInstance', 'Runs a command in an instance', execQuerySchema),
    ({ params, query }, reply) =>
      open(reply, params.name, { type: 'exec', command: query.command, ...streamsOf(query) }),
  );
  api.get(
    '/v1/debug/:name/shell',
    {
      schema: {
        operationId: 'openNodeShell',
        summary: 'Runs a command or a login shell on a node',
        description:
          'Upgrades to a WebSocket with the same messages as exec. name: a node of this orchestrator.',
        tags: ['nodes'],
        params: nameParamsSchema,
        querystring: shellQuerySchema,
      },
      config: { permission: 'nodes.shell', errors },
    },
    ({ params, query }, reply) =>
      open(reply, params.name, { type: 'shell', command: query.command, ...streamsOf(query) }),
  );
  api.get(
    '/v1/debug/:name/download',
    options('copyFromInstance', 'Returns a file or a folder of an instance', downloadQuerySchema),
    ({ params, query }, reply) => open(reply, params.name, { type: 'download', ...query }),
  );
  api.get(
    '/v1/debug/:name/upload',
    options('copyToInstance', 'Writes a file or a folder in an instance', uploadQuerySchema),
    ({ params, query }, reply) => open(reply, params.name, { type: 'upload', ...query }),
  );
  api.get(
    '/v1/debug/:name/forward',
    options('connectToInstance', 'Connects to a TCP port of an instance', forwardQuerySchema),
    ({ params, query: { dryRun = false, port } }, reply) =>
      open(reply, params.name, { type: 'forward', port, isDryRun: dryRun }),
  );
}
