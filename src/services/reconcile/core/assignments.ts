/**
 * A cluster runs each service of its parent as one service, with one assignment for each instance
 * that the parent has placed there (ADR 0006). These functions say what an assignment asks for.
 */

import { must } from '../../../core/base/assert.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import type { SelfOrganising } from '../../../core/model/spec/self-organising.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type {
  AssignmentRecord,
  InstanceRecord,
  ServiceRecord,
} from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';

/** The assignments that the parent has not removed. Empty for a service that was declared here. */
export function activeAssignments({ assignments }: ServiceRecord): AssignmentRecord[] {
  return [...(assignments?.values() ?? [])].filter(({ removal }) => removal === undefined);
}

/** The generation that the instances of the assignment should run. */
export function wantedGeneration(service: ServiceRecord, assignment?: AssignmentRecord): number {
  return assignment?.generation ?? service.generation;
}

export function wantedSpec(service: ServiceRecord, assignment?: AssignmentRecord): ServiceSpec {
  return must(service.specs.get(wantedGeneration(service, assignment)), `spec of ${service.key}`);
}

/**
 * How many instances should run the assignment. As with `replicasOf`, 0 means one for each place.
 */
export function wantedCopies(service: ServiceRecord, assignment: AssignmentRecord): number {
  const spec = wantedSpec(service, assignment);
  if (spec.selfOrganising) return assignment.copies;
  if (isForEachPlace(spec)) return 0;
  return spec.autoscale ? assignment.copies : 1;
}

/** Derives the instance count of a parent's service from its assignments. */
export function recountReplicas(service: ServiceRecord): void {
  service.replicas = activeAssignments(service).reduce(
    (sum, one) => sum + wantedCopies(service, one),
    0,
  );
}

/**
 * The rules of a self-organising service. In a cluster each assignment scales on its own, between
 * one copy and its share of `max`.
 */
export function selfOrganisingRules(
  service: ServiceRecord,
  assignment?: AssignmentRecord,
): SelfOrganising | undefined {
  const { selfOrganising } = wantedSpec(service, assignment);
  if (!selfOrganising || !assignment) return selfOrganising;
  return { ...selfOrganising, min: 1, max: assignment.allowedCopies ?? 1 };
}

type PlacementHints = Pick<InstanceRecord, 'target' | 'addition'>;

/** Where the instance has to run: its own hints, or else the hints in its assignment. */
export function placementHintsOf(
  state: OrchestratorState,
  instance: PlacementHints & Pick<InstanceRecord, 'id' | 'service'>,
): PlacementHints {
  const { near, node } = state.assignmentOf(instance) ?? {};
  return {
    target: instance.target ?? (node === undefined ? null : { cluster: null, node }),
    addition: instance.addition ?? (near && { cause: 'demand', near, withinKm: null }),
  };
}

/**
 * The instances of a service that should run the same generation. That is all of them, except in a
 * cluster whose parent has released a version to only some of its assignments, and while the own
 * nodes do not follow the rollout of a service that was declared here.
 */
export interface InstanceGroup {
  readonly generation: number;
  /** How many instances there should be, or 0 if there is one for each place. */
  readonly replicas: number;
  /** Including the instances that are stopping. */
  readonly instances: readonly InstanceRecord[];
  /** Set if the own nodes are a group apart from the sites. */
  readonly places?: 'own' | 'sites';
  /** For a service of the parent: the assignments that the instances run. */
  readonly assignments?: readonly AssignmentRecord[];
}
