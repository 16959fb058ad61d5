/**
 * The spec of a Topology: regions with clusters, which are formed from free nodes (ADR 0048). The
 * nodes of a cluster are named, or selected by their labels.
 */

import * as z from 'zod/mini';
import { DURATION_PATTERN, parseDurationMs } from '../../../core/base/duration.ts';
import { boundedString } from '../../../core/base/length-checks.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { labelsSchema } from '../../../core/model/labels.ts';
import { fullNameSchema } from '../../../core/model/names.ts';
import { DEFAULT_QUEUE } from '../../../core/model/operation-limits.ts';
import { quantity } from '../../../core/model/spec/fields.ts';
import { nameSchema } from '../../../core/model/spec/service.ts';
import { LEADERSHIP_MODES } from '../../../core/model/views/replicas.ts';
import { formationLimits } from './limits.ts';

/** Each node also gets the labels `topology`, `region` and `cluster`. */
const LABELS_MAX = limits.labels - 3;
const nodeLabelsSchema = labelsSchema.check(
  z.refine((labels) => Object.keys(labels).length <= LABELS_MAX, `at most ${LABELS_MAX} labels`),
);

const namedNodeSchema = z.strictObject({
  /** The node's name in the cluster. Defaults to its name in the pool. */
  name: z.optional(nameSchema),
  /** Replaces the labels of the whole cluster for this node. */
  labels: z.optional(nodeLabelsSchema),
});

const retentionSchema = quantity(
  parseDurationMs,
  DURATION_PATTERN,
  'a duration such as 24h, at most 30d',
  60_000,
  limits.retentionMs,
);

const clusterSchema = z
  .strictObject({
    /** The explicitly named nodes, keyed by their names in the pool. */
    nodes: z._default(z.record(nameSchema, namedNodeSchema), {}),
    /**
     * A label selector for additional nodes, such as `arch=arm64,memory>=1GB`. The selected nodes
     * are near each other.
     */
    select: z.optional(boundedString(limits.selectorLength).check(z.minLength(1))),
    /** How many nodes are selected. */
    count: z.optional(z.int().check(z.minimum(1), z.maximum(formationLimits.formationMembers))),
    /** Labels to give to the cluster's nodes. */
    labels: z._default(nodeLabelsSchema, {}),
    /**
     * How many nodes are voting replicas of the cluster's orchestrator. Defaults to three if the
     * cluster has three nodes.
     */
    voters: z.optional(z.int().check(z.minimum(1), z.maximum(limits.orchestratorVoters))),
    leadership: z._default(z.enum(LEADERSHIP_MODES), 'standing'),
    /**
     * How long the cluster keeps the CPU, memory and disk usage history of its nodes. Defaults to
     * 24 hours.
     */
    retention: z.optional(retentionSchema),
  })
  .check(
    z.refine(({ count, select }) => (count === undefined) === (select === undefined), {
      path: ['count'],
      error: 'select and count must be used together',
    }),
    z.refine(({ nodes, select }) => select !== undefined || Object.keys(nodes).length > 0, {
      path: ['nodes'],
      error: 'a cluster needs nodes: list them here, or use select and count',
    }),
  );
export type ClusterSpec = z.output<typeof clusterSchema>;

const hasAny = (record: Readonly<Record<string, unknown>>) => Object.keys(record).length > 0;

/**
 * How a changed topology replaces the one before. `rolling` changes one cluster after the other,
 * `recreate` all at once. `canary` first forms some of the new clusters from free nodes, beside the
 * old ones, until the user promotes or reverts them.
 */
const TOPOLOGY_STRATEGIES = ['rolling', 'recreate', 'canary'] as const;

export const topologySpecSchema = z
  .strictObject({
    /** The queue in which changes of this topology wait. */
    queue: z._default(fullNameSchema, DEFAULT_QUEUE),
    /** Whether the clusters run only the services and tasks of the topology's namespace. */
    dedicated: z.optional(z.boolean()),
    strategy: z.prefault(
      z
        .strictObject({
          type: z._default(z.enum(TOPOLOGY_STRATEGIES), 'rolling'),
          /** The share of the clusters that are canaries, in percent. Default: one cluster. */
          share: z.optional(z.int().check(z.minimum(1), z.maximum(100))),
        })
        .check(
          z.refine(({ share, type }) => share === undefined || type === 'canary', {
            path: ['share'],
            error: 'applies only to the canary strategy',
          }),
        ),
      {},
    ),
    regions: z
      .record(
        nameSchema,
        z.record(nameSchema, clusterSchema).check(z.refine(hasAny, 'a region needs a cluster')),
      )
      .check(z.refine(hasAny, 'a topology needs a region')),
  })
  .check((context) => {
    if (countNodes(context.value) > limits.children) {
      const message = `a topology can have at most ${limits.children} nodes`;
      context.issues.push({ code: 'custom', path: ['regions'], message, input: context.value });
      return;
    }
    for (const { path, message } of findRepeatedNodes(context.value))
      context.issues.push({ code: 'custom', path, message, input: context.value });
  });
export type TopologySpec = z.output<typeof topologySpecSchema>;

/** A cluster's spec, together with its region and its name in the topology. */
export interface PlacedCluster {
  readonly region: string;
  readonly cluster: string;
  readonly spec: ClusterSpec;
}

export function clustersOf({ regions }: Pick<TopologySpec, 'regions'>): PlacedCluster[] {
  return Object.entries(regions).flatMap(([region, clusters]) =>
    Object.entries(clusters).map(([cluster, spec]) => ({ region, cluster, spec })),
  );
}

function countNodes(topology: Pick<TopologySpec, 'regions'>): number {
  return clustersOf(topology).reduce(
    (sum, { spec }) => sum + Object.keys(spec.nodes).length + (spec.count ?? 0),
    0,
  );
}

function findRepeatedNodes(topology: Pick<TopologySpec, 'regions'>) {
  const places = new Map<string, string>();
  return clustersOf(topology).flatMap(({ cluster, region, spec }) =>
    Object.keys(spec.nodes).flatMap((node) => {
      const first = places.get(node);
      if (first === undefined) places.set(node, `${region}/${cluster}`);
      const path = ['regions', region, cluster, 'nodes', node];
      return first === undefined ? [] : [{ path, message: `${node} is already in ${first}` }];
    }),
  );
}
