/** A Topology: regions with clusters that are formed from free nodes (ADR 0025). */
import * as z from 'zod/mini';
import { labelsSchema } from '../../../../../core/model/labels.ts';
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
 * `FORMING`: its last change is not complete. `CANARY`: some of its clusters wait until the user
 * promotes or reverts them. `FAILED`: the last change was taken back. `ORPHANED`: it was deleted,
 * but its clusters go on.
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
  /** Its name among the clusters of this orchestrator. */
  name: z.string(),
  state: z.enum(['reserved', 'forming', 'ready', 'ending']),
  nodes: z.array(
    z.strictObject({
      /** Its name in the pool. */
      node: z.string(),
      /** Its name in the cluster. */
      name: z.string(),
      isVoter: z.boolean(),
      /** Why it is not there; empty: it is, or nothing is known. */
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
  spec: topologySpecSchema,
});
export type TopologyView = z.output<typeof topologyViewSchema>;
