/**
 * A scaling group: the instances of an autoscaled service on this orchestrator's own nodes. In a
 * cluster, each of the parent's assignments has its own group.
 */

import type { Autoscale, CountChange } from '../../../core/model/autoscale.ts';
import { isForEachPlace, OWN_NODES } from '../../../core/model/spec/replica-count.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import { mayHaveWork } from '../../../core/orchestrator/children/children.ts';
import type {
  AssignmentRecord,
  InstanceRecord,
  ServiceRecord,
} from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { isNode } from '../../connections/core/site-scope.ts';
import { wantedSpec } from '../../reconcile/core/assignments.ts';
import { placeOfInstance } from '../../reconcile/core/instance-place.ts';
import type { PlacementRequest } from '../../scheduling/core/placer.ts';

export interface ScalingGroup {
  readonly service: ServiceRecord;
  readonly assignment: AssignmentRecord | undefined;
  readonly spec: ServiceSpec;
  readonly rules: Autoscale;
  readonly count: number;
  readonly lastChange: CountChange | undefined;
  /** Without the instances that are stopping. */
  readonly instances: readonly InstanceRecord[];
}

/** How many instances the own nodes should run. It is 1 for a service without `autoscale`. */
export function groupCountOf(service: ServiceRecord, assignment?: AssignmentRecord): number {
  const spec = wantedSpec(service, assignment);
  if (!spec.autoscale) return 1;
  return assignment?.copies ?? (isForEachPlace(spec) ? (service.copies ?? 1) : service.replicas);
}

/** Returns null if the service is not autoscaled, or does not run on the own nodes. */
export function findGroup(
  state: OrchestratorState,
  service: ServiceRecord,
  assignment?: AssignmentRecord,
): ScalingGroup | null {
  const spec = wantedSpec(service, assignment);
  if (!spec.autoscale || spec.application?.isAbsent || service.deleting || assignment?.removal)
    return null;
  const kept = keptInstances(state, service, assignment);
  const instances = isForEachPlace(spec)
    ? kept.filter((one) => placeOfInstance(state, spec, one) === OWN_NODES)
    : kept;
  if (instances.length === 0 || !(isForEachPlace(spec) || staysHere(state, kept))) return null;
  const count = groupCountOf(service, assignment);
  const lastChange = (assignment ?? service).lastCountChange;
  return { service, assignment, spec, rules: spec.autoscale, count, lastChange, instances };
}

/** Whether a service with one group has it here, rather than at a cluster or on its way to one. */
function staysHere(state: OrchestratorState, kept: readonly InstanceRecord[]): boolean {
  if (!hasClusters(state)) return true;
  const children = kept.flatMap(({ child, lost }) => {
    const member = state.children.get(child ?? '');
    return member && !lost && mayHaveWork(member) ? child : [];
  });
  return children.length > 0 && children.every((child) => isNode(state, child));
}

function hasClusters({ children }: OrchestratorState): boolean {
  for (const { record } of children.values()) if (record.kind === 'cluster') return true;
  return false;
}

/**
 * Keeps a group on the own nodes, because a cluster would scale its instance as a second group.
 * The exception is the one instance with which a lost group fails over.
 */
export function keepInGroup(state: OrchestratorState, request: PlacementRequest): PlacementRequest {
  const service = state.services.get(request.service);
  if (request.place !== undefined || !service) return request;
  const assignment = state.assignmentOf({ id: request.instance, service: service.key });
  const isBound = groupCountOf(service, assignment) > 1 && hasClusters(state);
  if (!isBound || mayFailOver(state, keptInstances(state, service, assignment), request.instance))
    return request;
  return { ...request, place: OWN_NODES };
}

/** Whether the whole group is lost, and `id` is the first replacement that no own node took. */
function mayFailOver(
  state: OrchestratorState,
  kept: readonly InstanceRecord[],
  id: string,
): boolean {
  const placed = kept.filter(({ child }) => child !== null);
  const isLost = placed.length > 0 && placed.every((one) => one.lost && isNode(state, one.child));
  return isLost && kept.find(({ child }) => child === null)?.id === id;
}

function keptInstances(
  state: OrchestratorState,
  service: ServiceRecord,
  assignment: AssignmentRecord | undefined,
): InstanceRecord[] {
  const all = assignment
    ? state.instancesOfAssignment(assignment.id)
    : state.instancesOf(service.key);
  return all.filter(({ leaving }) => leaving === null);
}
