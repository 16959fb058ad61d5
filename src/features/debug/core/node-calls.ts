import * as z from 'zod/mini';
import type { ByteStream, NodeCall } from '../../../core/model/messages/node-call.ts';
import { type NodeTop, nodeTopSchema, TOP_PATH } from './top.ts';

/** Measures the CPU and memory that a node and its instances use. */
export const READ_TOP: NodeCall<object, NodeTop> = {
  method: 'GET',
  path: TOP_PATH,
  input: z.object({}),
  output: nodeTopSchema,
  // Shorter than the timeout after which clients try another replica.
  timeoutMs: 4_000,
};

const count = z.optional(z.coerce.number().check(z.minimum(0), z.multipleOf(1)));
const nodeLogQuerySchema = z.object({
  follow: z.optional(z.stringbool()),
  tail: count,
  sinceMs: count,
});
export type NodeLogQuery = z.output<typeof nodeLogQuerySchema>;

/** Reads Tendril's own log on a node. */
export const READ_NODE_LOG: NodeCall<NodeLogQuery, ByteStream> = {
  method: 'GET',
  path: '/v1/log',
  input: nodeLogQuerySchema,
  output: 'log',
  timeoutMs: 20_000,
};
