import * as z from 'zod/mini';
import { limits } from '../../../core/base/limits/limits.ts';
import {
  type ConnectionView,
  connectionViewSchema,
} from '../../../core/model/messages/connections.ts';
import type { NodeCall } from '../../../core/model/messages/node-call.ts';

/** Lists how the instances of a node reach the services that they use. */
export const LIST_CONNECTIONS: NodeCall<object, readonly ConnectionView[]> = {
  method: 'GET',
  path: '/v1/connections',
  input: z.object({}),
  output: z.array(connectionViewSchema),
  timeoutMs: limits.childResponseMs,
};
