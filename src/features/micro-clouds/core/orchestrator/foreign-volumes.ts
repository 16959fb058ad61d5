/**
 * Services of any namespace may run in a formed cluster, and their volumes are deleted with it. A
 * request that dissolves clusters therefore needs permission to delete those volumes.
 */
import { isAllowed, type Principal } from '../../../../core/access/principal.ts';
import { scopeOfVolume } from '../../../../core/access/scopes.ts';
import { isEqual } from '../../../../core/base/equal.ts';
import type { ClientRequest, RequestRefusal } from '../../../../core/model/requests.ts';
import type { OrchestratorState } from '../../../../core/orchestrator/state/state.ts';
import type { TopologySpec } from '../topology.ts';
import { Formations } from './formations.ts';

const KIND = 'Topology';

/** Returns null if the request may proceed. The refusal does not reveal the other namespace. */
export function refuseForeignVolumes(
  state: OrchestratorState,
  principal: Principal,
  request: ClientRequest,
): RequestRefusal | null {
  const clusters = topologiesEndedBy(state, request).flatMap((name) =>
    state
      .part(Formations)
      .clustersOf(name)
      .map(({ formation }) => formation.cluster),
  );
  if (clusters.length === 0) return null;
  const foreign = state.volumes
    .all()
    .find(
      ({ child, owner }) =>
        clusters.includes(child) && !isAllowed(principal, 'services.write', scopeOfVolume(owner)),
    );
  if (!foreign) return null;
  const what = `${foreign.child} has a volume that ${principal.name} may not delete`;
  return { code: 'forbidden', what, details: [] };
}

function topologiesEndedBy(state: OrchestratorState, request: ClientRequest): string[] {
  const recreates = ({ name, spec }: { readonly name: string; readonly spec: unknown }) =>
    // The spec was already parsed with the schema of its kind.
    (spec as TopologySpec).strategy.type === 'recreate' &&
    !isEqual(state.resource(KIND, name)?.spec, spec);
  switch (request.type) {
    case 'dissolveTopology':
      return [request.name];
    case 'deleteResource':
      return request.kind === KIND ? [request.name] : [];
    case 'applyResource':
      return request.kind === KIND && recreates(request) ? [request.name] : [];
    case 'applyTopologies':
      return request.items.filter(recreates).map(({ name }) => name);
    default:
      return [];
  }
}
