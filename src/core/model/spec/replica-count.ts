/** What the field `replicas` of a service means: a number, or one instance for each place. */
import type { SelfOrganising } from './self-organising.ts';
import type { ServiceSpec } from './service.ts';

export function isForEachPlace(spec: ServiceSpec): boolean {
  return typeof spec.replicas === 'string';
}

/** The number of replicas, or 0 if the service has one instance per place instead of a number. */
export function replicasOf({ replicas }: ServiceSpec): number {
  return typeof replicas === 'number' ? replicas : 0;
}

/** Stands for all nodes of this orchestrator. No child has this name. */
export const OWN_NODES = '';

/** Clamps `replicas` to the range from `min` to `max`. */
export function clampReplicas({ max, min }: SelfOrganising, replicas: number): number {
  return Math.min(Math.max(replicas, min), max);
}
