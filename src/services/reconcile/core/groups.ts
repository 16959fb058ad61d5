/** Divides the instances of a service into the groups that the reconciler converges separately. */

import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import type { ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { currentSpecOf, type StateContext } from '../../applications/core/members.ts';
import { isPending } from '../../maintenance/core/switches.ts';
import { isOnOwnNodes, ownGenerationOf } from '../../waves/core/own-release.ts';
import {
  activeAssignments,
  type InstanceGroup,
  wantedCopies,
  wantedGeneration,
} from './assignments.ts';

/** Groups a service's instances by the generation that they should run. */
export function groupsOf(service: ServiceRecord, state: OrchestratorState): InstanceGroup[] {
  if (service.owner === 'user') return groupsOfDeclared(service, state);
  const active = activeAssignments(service);
  const generations = new Set(active.map((one) => wantedGeneration(service, one)));
  return [...generations].map((generation) => {
    const assignments = active.filter((one) => wantedGeneration(service, one) === generation);
    const replicas = assignments.reduce((sum, one) => sum + wantedCopies(service, one), 0);
    const instances = assignments.flatMap(({ id }) => state.instancesOfAssignment(id));
    return { generation, replicas, instances, assignments };
  });
}

function groupsOfDeclared(service: ServiceRecord, state: OrchestratorState): InstanceGroup[] {
  const { generation, key, replicas } = service;
  const [instances, wanted] = [state.instancesOf(key), ownGenerationOf(state, service)];
  const isWaiting = isPending(service) && isForEachPlace(currentSpecOf(service));
  if (wanted === undefined && !isWaiting) return [{ generation, replicas, instances }];
  const own = instances.filter((one) => isOnOwnNodes(state, one));
  const sites = instances.filter((one) => !isOnOwnNodes(state, one));
  return [
    { generation, replicas, instances: sites, places: 'sites' },
    { generation: wanted ?? generation, replicas, instances: own, places: 'own' },
  ];
}

/** The group with the service's current version, if any assignment wants that version. */
export function currentGroupsOf({ state }: StateContext, service: ServiceRecord): InstanceGroup[] {
  return groupsOf(service, state).filter(
    ({ generation, places }) => generation === service.generation && places !== 'own',
  );
}

export function hasCurrentGroup(context: StateContext, service: ServiceRecord): boolean {
  return currentGroupsOf(context, service).length > 0;
}
