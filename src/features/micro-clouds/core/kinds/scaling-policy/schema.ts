/** A ScalingPolicy: scales the nodes, clusters or regions of a topology by its load. */

import * as z from 'zod/mini';
import { DURATION_PATTERN, parseDurationMs } from '../../../../../core/base/duration.ts';
import { boundedString } from '../../../../../core/base/length-checks.ts';
import { limits } from '../../../../../core/base/limits/limits.ts';
import { labelsSchema } from '../../../../../core/model/labels.ts';
import { metadataSchema } from '../../../../../core/model/names.ts';
import { parseSelector } from '../../../../../core/model/selector.ts';
import { percentSchema, quantity } from '../../../../../core/model/spec/fields.ts';
import { API_VERSION } from '../../../../../core/model/spec/service.ts';
import { formationLimits } from '../../limits.ts';
import { OPERATION_STATES } from '../../operation.ts';

/** The resources whose load drives scaling. */
export const LOAD_RESOURCES = ['cpu', 'memory'] as const;

const clusterSchema = boundedString(200).check(
  z.regex(/^[^/]+\/[^/]+\/[^/]+$/, 'expected TOPOLOGY/REGION/CLUSTER, for example milan/north/m1'),
);

const regionSchema = boundedString(200).check(
  z.regex(/^[^/]+\/[^/]+$/, 'expected TOPOLOGY/REGION, for example milan/north'),
);

const unitSchema = z.enum(['nodes', 'clusters', 'regions']);
export type ScalingUnit = z.output<typeof unitSchema>;

const countSchema = z.int().check(z.minimum(1), z.maximum(formationLimits.formationMembers));

/**
 * How long the load must stay past a threshold. There is a minimum, so that the policy does not
 * react to every load spike.
 */
const windowSchema = quantity(
  parseDurationMs,
  DURATION_PATTERN,
  'a duration such as 5m, at least 10s',
  10_000,
  formationLimits.scalingWindowMs,
);

function thresholdSchema(cpu: number, memory: number, windowMs: number) {
  return z.prefault(
    z.strictObject({
      cpu: z._default(percentSchema, cpu),
      memory: z._default(percentSchema, memory),
      for: z._default(windowSchema, windowMs),
    }),
    {},
  );
}

const scalingPolicySpecSchema = z
  .strictObject({
    /** What is added and removed: nodes of `cluster`, copies of it, or copies of `region`. */
    unit: z._default(unitSchema, 'nodes'),
    cluster: z.optional(clusterSchema),
    region: z.optional(regionSchema),
    /** The bounds of the number of selected nodes, or of the original and its copies together. */
    min: countSchema,
    max: countSchema,
    /** The cluster grows if any load stays above this threshold for the given time. */
    up: thresholdSchema(75, 80, 120_000),
    /** The cluster shrinks if all loads stay below this threshold for the given time. */
    down: thresholdSchema(30, 40, 900_000),
    /** The most units that one change adds or removes. */
    step: z._default(countSchema, 1),
    /** Nodes with these labels join first and leave last. */
    prefer: z._default(boundedString(limits.selectorLength), ''),
  })
  .check((context) => {
    const { down, max, min, prefer, unit, up } = context.value;
    const refuse = (path: string[], message: string) =>
      context.issues.push({ code: 'custom', path, message, input: context.value });
    const isRegional = unit === 'regions';
    if (context.value[isRegional ? 'cluster' : 'region'] !== undefined)
      refuse(
        ['unit'],
        'unit: regions goes with spec.region, and the other units with spec.cluster',
      );
    else if (context.value[isRegional ? 'region' : 'cluster'] === undefined)
      refuse([isRegional ? 'region' : 'cluster'], `required with unit: ${unit}`);
    if (min > max) refuse(['min'], `must not be above max, which is ${max}`);
    for (const resource of LOAD_RESOURCES)
      if (down[resource] >= up[resource])
        refuse(['down', resource], `must be below up.${resource}, which is ${up[resource]}%`);
    const selector = parseSelector(prefer);
    if (!selector.ok) refuse(['prefer'], selector.error);
  });
export type ScalingPolicySpec = z.output<typeof scalingPolicySpecSchema>;

export const scalingPolicySchema = z.strictObject({
  apiVersion: z.literal(API_VERSION),
  kind: z.literal('ScalingPolicy'),
  metadata: metadataSchema,
  spec: scalingPolicySpecSchema,
});

const percent = z.number();
const writtenThresholdSchema = z.strictObject({
  cpu: z.string(),
  memory: z.string(),
  for: z.string(),
});

export const scalingPolicyViewSchema = z.strictObject({
  name: z.string(),
  labels: labelsSchema,
  createdAtMs: z.number(),
  updatedAtMs: z.number(),
  /** The current number of nodes, clusters or regions, or null if the original does not exist. */
  count: z.nullable(z.int()),
  /** Null if the load is unknown. */
  load: z.nullable(z.strictObject({ cpu: percent, memory: percent })),
  /** Why the count stays as it is, or what would change it. */
  reason: z.string(),
  /** The last operation that changed the count, or null if none is on record. */
  lastChange: z.nullable(
    z.strictObject({
      operation: z.string(),
      state: z.enum(OPERATION_STATES),
      atMs: z.number(),
      message: z.string(),
    }),
  ),
  /** The spec as written in a manifest. */
  spec: z.strictObject({
    unit: unitSchema,
    cluster: z.optional(z.string()),
    region: z.optional(z.string()),
    min: z.int(),
    max: z.int(),
    up: writtenThresholdSchema,
    down: writtenThresholdSchema,
    step: z.int(),
    prefer: z.optional(z.string()),
  }),
});
export type ScalingPolicyView = z.output<typeof scalingPolicyViewSchema>;
