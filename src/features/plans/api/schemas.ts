/** The bodies of `POST /v1/plan`. */
import * as z from 'zod/mini';
import { applyBodySchema, applyResultSchema } from '../../../api/schemas.ts';
import { sitePathSchema } from '../../../core/model/sites/site-path.ts';
import { hashSchema } from '../../../core/model/spec/artifact.ts';
import { planSchema } from '../core/schema.ts';

export const planBodySchema = z.extend(applyBodySchema, {
  /** A node or a site that fails, such as `n1`, `ulm` or `ulm/n1`. */
  lose: z.optional(sitePathSchema),
  /** Ignores maintenance windows, as `apply --now` does. */
  now: z.optional(z.boolean()),
  /** The size of each folder Artifact that has not been uploaded, by its hash. */
  folderBytes: z.optional(z.record(hashSchema, z.int().check(z.minimum(0)))),
});

export const planResponseSchema = z.extend(planSchema, { resources: z.array(applyResultSchema) });
export type PlanResponse = z.output<typeof planResponseSchema>;
