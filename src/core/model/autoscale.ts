/** The `autoscale` field of a service, and what nodes and sites report about it (ADR 0035). */
import * as z from 'zod/mini';
import { DURATION_PATTERN, parseDurationMs } from '../base/duration.ts';
import { boundedString, maxItems } from '../base/length-checks.ts';
import { limits } from '../base/limits/limits.ts';
import { competesForAddresses } from './spec/container-networks.ts';
import { percentBetween, quantity } from './spec/fields.ts';
import type { PlainSpec } from './spec/service.ts';
import { describeStateKind, hasState } from './spec/volume.ts';

const count = z.int().check(z.minimum(1), z.maximum(limits.replicas));
const windowSchema = quantity(
  parseDurationMs,
  DURATION_PATTERN,
  'a duration such as 30s or 5m, at most 1h',
  0,
  limits.autoscaleWindowMs,
);

/** The metrics that a service can scale by. */
export const LOAD_METRICS = ['cpu', 'connections'] as const;
export type LoadMetric = (typeof LOAD_METRICS)[number];

export const autoscaleSchema = z
  .strictObject({
    /** The fewest and the most instances at one site. */
    min: z._default(count, 1),
    max: count,
    /** The target CPU usage of an instance, as a percentage of `resources.cpu`. */
    cpu: z.optional(percentBetween(1, 1_000)),
    /** The target number of open TCP connections to an instance. */
    connections: z.optional(z.int().check(z.minimum(1), z.maximum(limits.reportedLoad))),
    /** A load this close to the target changes nothing. */
    tolerance: z._default(percentBetween(0, 50), 10),
    /** How long the load must stay above the target before instances are added. */
    upAfter: z._default(windowSchema, 30_000),
    /** How long the load must stay below the target before instances are removed. */
    downAfter: z._default(windowSchema, 300_000),
  })
  .check(
    z.refine(({ max, min }) => min <= max, { path: ['min'], error: 'min is larger than max' }),
    z.refine(
      ({ connections, cpu }) => (cpu ?? connections) !== undefined,
      'needs a target; set cpu, such as 70%, or connections',
    ),
  );
export type Autoscale = z.output<typeof autoscaleSchema>;

/** Finds the fields that contradict `autoscale`. */
export function checkAutoscale(spec: PlainSpec): z.core.$ZodRawIssue[] {
  const { autoscale, replicas } = spec;
  const issues: z.core.$ZodRawIssue[] = [];
  if (!autoscale) return issues;
  const refuse = (path: string[], message: string) =>
    issues.push({ code: 'custom', input: spec, path, message });
  if (replicas !== 1 && replicas !== 'per-site')
    refuse(['replicas'], 'with autoscale, omit it or use per-site; autoscale.min sets the minimum');
  if (spec.selfOrganising)
    refuse(['autoscale'], 'a self-organising service already scales itself; remove one of them');
  if (hasState(spec))
    refuse(
      ['autoscale'],
      `each instance would have its own ${describeStateKind(spec)}; keep the data in a separate service`,
    );
  if (spec.runtime === 'container' && (spec.networkOf || competesForAddresses(spec, spec)))
    refuse(['autoscale'], 'several instances cannot share a fixed address or networkOf');
  if (spec.restart.policy !== 'always')
    refuse(['restart', 'policy'], 'an autoscaled service must keep running; use always');
  if (spec.update.strategy === 'canary' && replicas !== 'per-site')
    refuse(['update', 'strategy'], 'with autoscale, a canary needs replicas: per-site');
  if (autoscale.cpu !== undefined && spec.resources.cpu < 0.001)
    refuse(['autoscale', 'cpu'], 'is a percentage of resources.cpu, which must be at least 1m');
  if (autoscale.connections !== undefined && !spec.ports.some(({ protocol }) => protocol === 'tcp'))
    refuse(['autoscale', 'connections'], 'needs a TCP port in spec.ports');
  return issues;
}

const figure = z.optional(z.number().check(z.minimum(0), z.maximum(limits.reportedLoad)));

/** The load of an instance, in the units of the targets. A metric is absent if not measured. */
export const instanceLoadSchema = z.strictObject({ cpu: figure, connections: figure });
export type InstanceLoad = z.output<typeof instanceLoadSchema>;

/** The states of a scaling group, each with its explanation. */
export const SCALING_STATES = {
  steady: 'the count matches the load',
  rising: 'the load is above the target; instances are added if that lasts',
  falling: 'the load is below the target; instances are removed if that lasts',
  oscillating: 'the load rises and falls, so the count does not follow it',
  'at-max': 'the load has needed more instances than autoscale.max allows',
  'no-capacity': 'no node has capacity or a free host port for another instance',
  updating: 'instances are being replaced, so none is removed',
  unmeasured: 'no ready instance has reported its load',
  'has-data': 'the image has a VOLUME, so the count is fixed',
  stopped: 'the service is stopped',
} as const;
export type ScalingState = keyof typeof SCALING_STATES;

const printable = z.regex(/^\P{Cc}*$/u, 'must not contain control characters');
const anyCount = z.int().check(z.minimum(0), z.maximum(limits.replicas));

const countChangeSchema = z.strictObject({
  from: anyCount,
  to: anyCount,
  atMs: z.number(),
  reason: boundedString(200).check(printable),
  /** How many scale-downs in a row had to be undone. Each one doubles `downAfter`. */
  reversals: z.int().check(z.minimum(0), z.maximum(limits.autoscaleReversals)),
});
export type CountChange = z.output<typeof countChangeSchema>;

/** What a site reports about a scaling group. It has no loads, so it rarely changes. */
const groupReportSchema = z.strictObject({
  /** The path from the reporting orchestrator to the site. Empty for its own nodes. */
  site: boundedString(limits.nodePathLength).check(printable),
  count: anyCount,
  state: z.enum(Object.keys(SCALING_STATES) as ScalingState[]),
  lastChange: z.optional(countChangeSchema),
  /** Set if this is the last report of a site that is offline. */
  isOffline: z.optional(z.literal(true)),
});
export const groupReportsSchema = z.array(groupReportSchema).check(maxItems(limits.scalingGroups));
export type GroupReport = z.output<typeof groupReportSchema>;

export const scalingGroupViewSchema = z.extend(groupReportSchema, {
  /** The mean load of the instances. Only the site itself knows it. */
  load: z.optional(instanceLoadSchema),
});
export type ScalingGroupView = z.output<typeof scalingGroupViewSchema>;
