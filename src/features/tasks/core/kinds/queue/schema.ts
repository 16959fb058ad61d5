/** A Queue, in which tasks wait (ADR 0046). */
import * as z from 'zod/mini';
import { labelsSchema } from '../../../../../core/model/labels.ts';
import { metadataSchema } from '../../../../../core/model/names.ts';
import { operationLimitsSchema } from '../../../../../core/model/operation-limits.ts';
import { API_VERSION } from '../../../../../core/model/spec/service.ts';
import { QUEUE_ORDERS } from '../../orders.ts';

const queueSpecSchema = z.strictObject({
  /** Which task runs next: the oldest, the shortest, or the one with the highest priority. */
  order: z._default(z.enum(QUEUE_ORDERS), 'fifo'),
  operations: z.prefault(operationLimitsSchema, {}),
});
export type QueueSpec = z.output<typeof queueSpecSchema>;

export const queueSchema = z.strictObject({
  apiVersion: z.literal(API_VERSION),
  kind: z.literal('Queue'),
  metadata: metadataSchema,
  spec: z.prefault(queueSpecSchema, {}),
});

export const queueViewSchema = z.strictObject({
  name: z.string(),
  labels: labelsSchema,
  createdAtMs: z.number(),
  updatedAtMs: z.number(),
  /** How many parts of runs are waiting in the queue. */
  waiting: z.int(),
  spec: queueSpecSchema,
});
export type QueueView = z.output<typeof queueViewSchema>;
