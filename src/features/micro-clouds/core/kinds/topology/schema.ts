/** A Topology: regions with clusters that are formed from free nodes (ADR 0048). */
import * as z from 'zod/mini';
import { labelsSchema } from '../../../../../core/model/labels.ts';
import { resourceVectorSchema } from '../../../../../core/model/messages/resource-vector.ts';
import { metadataSchema } from '../../../../../core/model/names.ts';
import { parseSelector } from '../../../../../core/model/selector.ts';
import { API_VERSION } from '../../../../../core/model/spec/service.ts';
import { clustersOf, topologySpecSchema } from '../../topology.ts';

export const topologySchema = z.strictObject({
  apiVersion: z.literal(API_VERSION),
  kind: z.literal('Topology'),
  metadata: metadataSchema,
  spec: topologySpecSchema.check((context) => {
    for (const { cluster, region, spec } of clustersOf(context.value)) {
      const selector = parseSelector(spec.select ?? '');
      if (selector.ok) continue;
      const path = ['regions', region, cluster, 'select'];
      context.issues.push({ code: 'custom', path, message: selector.error, input: spec.select });
    }
  }),
});

/**
 * `FORMING`: the topology's last change is not complete. `CANARY`: some of its clusters are waiting
 * for the user to promote or revert them. `FAILED`: the last change was rolled back. `ORPHANED`:
 * the topology was deleted, but its clusters keep running.
 */
export const TOPOLOGY_PHASES = [
  'FORMING',
  'READY',
  'CANARY',
  'FAILED',
  'ORPHANED',
  'ENDING',
] as const;

const clusterViewSchema = z.strictObject({
  region: z.string(),
  cluster: z.string(),
  /** The cluster's name among the clusters of this orchestrator. */
  name: z.string(),
  state: z.enum(['reserved', 'forming', 'ready', 'ending']),
  nodes: z.array(
    z.strictObject({
      /** The node's name in the pool. */
      node: z.string(),
      /** The node's name in the cluster. */
      name: z.string(),
      isVoter: z.boolean(),
      /**
       * Why the node is missing from the cluster. Empty if it is not missing or the reason is
       * unknown.
       */
      problem: z.string(),
    }),
  ),
});

export const topologyViewSchema = z.strictObject({
  name: z.string(),
  labels: labelsSchema,
  createdAtMs: z.number(),
  updatedAtMs: z.number(),
  phase: z.enum(TOPOLOGY_PHASES),
  /** Why the last change has failed, or what it waits for. */
  reason: z.string(),
  /** The last operation. */
  operation: z.string(),
  clusters: z.array(clusterViewSchema),
  /** The resources and the mean load of the connected clusters. Absent if none is connected. */
  usage: z.optional(
    z.strictObject({ total: resourceVectorSchema, free: resourceVectorSchema, load: z.number() }),
  ),
  spec: topologySpecSchema,
});
export type TopologyView = z.output<typeof topologyViewSchema>;
