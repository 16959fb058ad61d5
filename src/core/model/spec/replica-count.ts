/**
 * Interprets the `replicas` field of a service, which is either a number, `per-node` or
 * `per-site`.
 */
import type { SelfOrganising } from './self-organising.ts';
import type { ServiceSpec } from './service.ts';

export function isForEachPlace(spec: ServiceSpec): boolean {
  return typeof spec.replicas === 'string';
}

/** Returns the number of replicas, or 0 for a `per-node` or `per-site` service. */
export function replicasOf({ replicas }: ServiceSpec): number {
  return typeof replicas === 'number' ? replicas : 0;
}

/**
 * A pseudo child name that stands for all nodes directly below this orchestrator. No real child has
 * this name.
 */
export const OWN_NODES = '';

/** Clamps `replicas` to the range from `min` to `max`. */
export function clampReplicas({ max, min }: SelfOrganising, replicas: number): number {
  return Math.min(Math.max(replicas, min), max);
}
