/**
 * Whether a cluster has room for a successor once the old instance there has ended. Its summary
 * does not say on which node the old one runs.
 */
import { fits, requirementOf, subtract } from '../capacity/vectors.ts';
import type { ServiceSpec } from '../model/service.ts';
import { explain, isLackOfRoom } from './explain.ts';
import { evaluate } from './filter.ts';
import { type Candidate, type Demand, needsNoMore } from './requirement.ts';

export interface Replacement {
  readonly before: ServiceSpec;
  readonly after: ServiceSpec;
  /** Of `after`. */
  readonly demand: Demand;
  /** Whether the cluster has refused the successor for lack of room. */
  readonly wasRefused: boolean;
}

export function fitsInClusterAfterEnd(
  { after, before, demand, wasRefused }: Replacement,
  cluster: Candidate,
): boolean {
  const refusal = explain(demand, cluster);
  if (needsNoMore(after, before)) return wasRefused || (refusal !== null && isLackOfRoom(refusal));
  if (refusal?.kind !== 'devices') return false;
  // Only the old instance can free the device, so the update would wait in vain. It is enough that
  // a node of the right kind has room for the difference.
  const more = subtract(demand.need, requirementOf(before));
  const fit = evaluate({ ...demand, need: more }, cluster);
  return typeof fit !== 'string' && fit.groups.some(({ largest }) => fits(demand.need, largest));
}
