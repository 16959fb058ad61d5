/** A Task: a program that runs to completion, and the triggers that start it (ADR 0046). */
import * as z from 'zod/mini';
import { labelsSchema } from '../../../../../core/model/labels.ts';
import { metadataSchema } from '../../../../../core/model/names.ts';
import { checkSelect } from '../../../../../core/model/selector-schema.ts';
import { API_VERSION } from '../../../../../core/model/spec/service.ts';
import { checkProgram, declaredTaskSchema, TASK_STATES } from '../../task.ts';

export const taskSchema = z.strictObject({
  apiVersion: z.literal(API_VERSION),
  kind: z.literal('Task'),
  metadata: metadataSchema,
  spec: declaredTaskSchema.check(checkSelect, checkProgram),
});

export const taskViewSchema = z.strictObject({
  name: z.string(),
  labels: labelsSchema,
  createdAtMs: z.number(),
  updatedAtMs: z.number(),
  /** The last run, if its result is kept. */
  lastRun: z.nullable(
    z.strictObject({ id: z.string(), state: z.enum(TASK_STATES), createdAtMs: z.number() }),
  ),
  spec: declaredTaskSchema,
});
export type TaskView = z.output<typeof taskViewSchema>;
