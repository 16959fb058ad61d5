/**
 * Summarises the candidates for a decision record: the best few with their scores, and a count of
 * the rejected ones for each reason.
 */
import { busyFraction } from '../capacity/load.ts';
import type { CandidateFacts, RejectionReason } from '../model/views/decisions.ts';
import type { PlacementRefusalKind } from './constraints.ts';
import type { Candidate, Demand } from './requirement.ts';

/** Maps each kind of refusal to the coarser reason that decision records use. */
const REASONS: Readonly<Record<PlacementRefusalKind, RejectionReason>> = {
  not_connected: 'not_connected',
  cordoned: 'cordoned',
  excluded: 'excluded',
  cluster: 'not_named',
  node: 'not_named',
  dedicated: 'unsuitable',
  no_nodes: 'no_nodes',
  software: 'unsuitable',
  host_port: 'host_port',
  architecture: 'unsuitable',
  runtime: 'unsuitable',
  labels: 'unsuitable',
  location: 'unsuitable',
  pending_label: 'unsuitable',
  area: 'unsuitable',
  combination: 'unsuitable',
  devices: 'resources',
  resources: 'resources',
};

export function rejectionReason(kind: PlacementRefusalKind): RejectionReason {
  return REASONS[kind];
}

export function candidateFacts(
  demand: Demand,
  { name, summary }: Candidate,
  score: number,
): CandidateFacts {
  const { cpuMilli, memoryBytes } = summary.free;
  const load = rounded(busyFraction(summary, demand.need));
  return { name, score: rounded(score), load, cpuMilli, memoryBytes };
}

/** Rounds to six digits, which is enough to tell two candidates apart and takes half the space. */
function rounded(value: number): number {
  return Math.round(value * 1e6) / 1e6;
}
