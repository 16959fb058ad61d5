/**
 * The CleanupPolicy resource, which sets how long an orchestrator and its nodes keep data that is
 * no longer needed.
 */
import * as z from 'zod/mini';
import { DURATION_PATTERN, parseDurationMs } from '../../base/duration.ts';
import { limits } from '../../base/limits/limits.ts';
import { labelsSchema } from '../../model/labels.ts';
import { quantity } from '../../model/spec/fields.ts';
import { API_VERSION } from '../../model/spec/service.ts';

/** The only allowed name, so that two policies cannot contradict each other. */
export const POLICY_NAME = 'default';

const keptFor = (hint: string, maxMs: number) =>
  z.optional(
    quantity(parseDurationMs, DURATION_PATTERN, `a duration such as ${hint}`, 60_000, maxMs),
  );

const cleanupSpecSchema = z.strictObject({
  /** How long finished operations are kept. */
  operations: keptFor('30d, at least 1m', limits.cleanupMs),
  /** How long clusters are kept after their topology was deleted without them. */
  orphans: keptFor('24h, at least 1m', limits.cleanupMs),
  /** How long images that tendril has pulled are kept after an instance last used them. */
  images: keptFor('7d, at least 1m', limits.cleanupMs),
  /** How long the CPU, memory and disk usage of nodes is kept. */
  metrics: keptFor('24h, at least 1m and at most 30d', limits.retentionMs),
});
export type CleanupSpec = z.output<typeof cleanupSpecSchema>;

export const cleanupSchema = z.strictObject({
  apiVersion: z.literal(API_VERSION),
  kind: z.literal('CleanupPolicy'),
  metadata: z.strictObject({
    name: z.literal(POLICY_NAME, `an orchestrator has one cleanup policy, called ${POLICY_NAME}`),
    labels: z._default(labelsSchema, {}),
  }),
  spec: cleanupSpecSchema,
});

export const cleanupViewSchema = z.strictObject({
  name: z.string(),
  labels: labelsSchema,
  createdAtMs: z.number(),
  updatedAtMs: z.number(),
  /** The spec as it is written in a manifest. */
  spec: z.record(z.string(), z.string()),
});
export type CleanupView = z.output<typeof cleanupViewSchema>;
