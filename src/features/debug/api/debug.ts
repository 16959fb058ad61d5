/**
 * `exec`, `cp`, `port-forward` and `node shell`. Each route upgrades to a WebSocket
 * (docs/how-to/debugging.md).
 */

import type { IncomingMessage } from 'node:http';
import type { FastifyReply } from 'fastify';
import * as z from 'zod/mini';
import type { UserBackend } from '../../../api/access/user-backend.ts';
import type { Api, RouteContext } from '../../../api/context.ts';
import { invalid } from '../../../api/errors.ts';
import { flag, integerText, nameParamsSchema } from '../../../api/schemas.ts';
import { superviseWebSocket } from '../../../api/web-sockets.ts';
import { namespaceOfTarget } from '../../../core/access/scopes.ts';
import type { ErrorCode } from '../../../core/model/errors.ts';
import { isUpgrade } from '../../../io/web-socket-proxy.ts';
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

/** Takes over the socket of the request for a debug session. Rejects with a CodedError. */
export type ServeDebugSession = (
  request: IncomingMessage,
  order: DebugOrder,
  user: UserBackend,
) => Promise<void>;

export function debugRoutes(api: Api, context: RouteContext, serve: ServeDebugSession): void {
  const open = async (reply: FastifyReply, instance: string, action: DebugAction) => {
    const { request } = reply;
    const { principal } = request;
    if (action.type === 'shell') request.backend.require('nodes.shell');
    else
      request.backend.require('instances.exec', {
        namespace: namespaceOfTarget(instance),
        level: 0,
      });
    if (!isUpgrade(request.raw)) throw invalid('Upgrade', 'expected a WebSocket request');
    superviseWebSocket(context, reply);
    const order = { instance, action, actor: principal.name, trace: request.trace?.context };
    await serve(request.raw, order, request.backend);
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
