import * as z from 'zod/mini';
import type { NodeCall } from '../../../core/model/messages/node-call.ts';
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
