/** The parameters and bodies of the routes for runs. */
import * as z from 'zod/mini';
import { flag, integerText } from '../../../api/schemas.ts';
import { NAME_HINT, NAME_PATTERN } from '../../../core/base/ids.ts';
import { boundedString, maxItems } from '../../../core/base/length-checks.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { NAMESPACE_SOURCE } from '../../../core/base/namespaces.ts';
import { fullNameSchema } from '../../../core/model/names.ts';
import { checkSelect } from '../../../core/model/selector-schema.ts';
import { taskLimits } from '../core/limits.ts';
import { checkProgram, taskSpecSchema } from '../core/task.ts';
import { attemptIdSchema } from '../core/task-messages.ts';

/** A run id, such as `backup-7`, or `shop_backup-7` in the namespace `shop`. */
const runIdSchema = z
  .string()
  .check(
    z.regex(
      new RegExp(`^(?!default_)(?:${NAMESPACE_SOURCE}_)?${NAME_PATTERN.source.slice(1)}`),
      `expected ${NAME_HINT}`,
    ),
  );
/** A site also has the runs of its parent, whose ids are those of the parent's attempts. */
const listedIdSchema = z.union(
  [runIdSchema, attemptIdSchema.check(z.regex(/\.\d+\.\d+$/))],
  `expected ${NAME_HINT}`,
);
export const runParamsSchema = z.strictObject({ name: runIdSchema });
export const readRunParamsSchema = z.strictObject({ name: listedIdSchema });

export const runSchema = z.strictObject({
  /** The id also determines the namespace of the run. */
  id: runIdSchema,
  /** The name of a declared task. With `spec`, any human-readable name. */
  name: fullNameSchema,
  spec: z.optional(taskSpecSchema.check(checkSelect, checkProgram)),
  /** Values for the parameters of the declared task. */
  parameters: z.optional(z.record(z.string(), boundedString(limits.envValueBytes))),
});
/** A run as a client may write it. */
export type RunSubmission = z.input<typeof runSchema>;
export const submitRunsBodySchema = z.strictObject({
  runs: z.array(runSchema).check(z.minLength(1), maxItems(taskLimits.taskSubmissions)),
});

export const runsQuerySchema = z.strictObject({
  after: z.optional(listedIdSchema),
  limit: z.optional(integerText(1_000)),
  task: z.optional(fullNameSchema),
  newest: z.optional(flag),
});
export const runQuerySchema = z.strictObject({ waitMs: z.optional(integerText(30_000)) });
