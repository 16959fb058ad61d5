/** Tendril's own log on a node. */
import { Readable } from 'node:stream';
import * as z from 'zod/mini';
import type { Api, RouteContext } from '../../../api/context.ts';
import { flag, integerText, nameParamsSchema } from '../../../api/schemas.ts';
import { sendStream } from '../../../api/streams.ts';
import type { ByteStream } from '../../../core/model/messages/node-call.ts';
import { callNode } from '../../../io/node-client.ts';
import { type NodeLogQuery, READ_NODE_LOG } from '../core/node-calls.ts';

/** The log of the replica that serves the request. The replica need not be a worker. */
export interface OwnLogReader {
  readonly name: string;
  read(query: NodeLogQuery, signal: AbortSignal): Promise<ByteStream>;
}

export function nodeLogRoute(api: Api, context: RouteContext, own: OwnLogReader): void {
  api.get(
    '/v1/nodes/:name/logs',
    {
      schema: {
        operationId: 'getNodeLogs',
        summary: "Returns Tendril's own log on a node as text",
        description:
          'Each line begins with its time. follow, tail and sinceMs have the same meaning as for the output of an instance. For a node at a site, use /v1/clusters/SITE/api/nodes/NAME/logs.',
        tags: ['nodes'],
        params: nameParamsSchema,
        querystring: z.strictObject({
          follow: z.optional(flag),
          tail: z.optional(integerText(1_000_000)),
          sinceMs: z.optional(integerText(10 ** 13)),
        }),
        produces: ['text/plain'],
      },
      config: { permission: 'system.logs', errors: ['not_found', 'unreachable'] },
    },
    async ({ backend, params: { name }, query }, reply) => {
      const signal = context.streams.enter(reply);
      const dialer = { clock: context.clock, dial: backend.dialNode };
      const lines = await (name === own.name
        ? own.read(query, signal)
        : callNode(dialer, name, READ_NODE_LOG, query, { signal }));
      const headers = { 'content-type': 'text/plain; charset=utf-8' };
      await sendStream(reply, 200, headers, Readable.from(lines), signal);
    },
  );
}
