/** Decides which versions of a service keep their images and artifacts on a machine's disk. */
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { isQueued } from '../../../releases/core/site-record.ts';

/** The versions that run or are wanted, and the last two that have worked. */
export function neededSpecsOf(state: OrchestratorState, service: ServiceRecord): ServiceSpec[] {
  const worked = (service.versions ?? []).filter(({ outcome }) => outcome === 'worked').slice(-2);
  const queued = isQueued(state, service) && service.wanted ? [service.wanted] : [];
  return [service, ...worked, ...queued, ...state.instancesOf(service.key)].flatMap(
    ({ generation }) => service.specs.get(generation) ?? [],
  );
}

/** The orchestrator that declares a service also keeps superseded versions, as their source. */
export function keptSpecsOf(state: OrchestratorState, service: ServiceRecord): ServiceSpec[] {
  return service.owner === 'user' ? [...service.specs.values()] : neededSpecsOf(state, service);
}
