/**
 * The formed clusters of data format 2. Their entries mean the same today, so today's `apply`
 * replays them, and only newer fields have to be added.
 */
import type { Command } from '../core/orchestrator/state/commands.ts';

type Step = Extract<Command, { type: 'form' }>['steps'][number];

export interface Format2Formations {
  readonly clusters: readonly { readonly formation: object }[];
  readonly operations: readonly { readonly scaled?: object }[];
}

/** A policy could only scale the nodes of a cluster. */
export function convertStep(step: Step): Step {
  return step.do === 'scale' ? { ...step, cluster: { ...step.cluster, unit: 'nodes' } } : step;
}

/** No cluster was ever closed to data, although a replayed founding closes it. */
export function convertFormations(stored: Format2Formations): Format2Formations {
  return {
    ...stored,
    clusters: stored.clusters.map((one) => {
      return { ...one, wasNeverOpen: false, formation: { ...one.formation, closed: undefined } };
    }),
    operations: stored.operations.map(({ scaled, ...one }) => {
      return { labels: {}, ...one, ...(scaled && { scaled: { ...scaled, unit: 'nodes' } }) };
    }),
  };
}
