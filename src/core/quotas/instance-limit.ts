/**
 * Limits the instances that arise without a request: one for each site or node, and those that a
 * service adds when it scales itself (ADR 0021).
 *
 * Invariant:
 *  - state/bounded-instances: A namespace with `limits.instances` instances only gets instances
 *    that replace others. The round that reaches the limit may exceed it.
 */
import { explainNoRoomForVolumes } from '../../data/core/volume-counts.ts';
import { limits } from '../base/limits/limits.ts';
import { namespaceOfService } from '../base/parent-key.ts';
import { isForEachPlace } from '../model/spec/replica-count.ts';
import type { ServiceRecord } from '../orchestrator/state/records.ts';
import type { OrchestratorState } from '../orchestrator/state/state.ts';

/**
 * Says why the service may not get another instance, or returns null if it may. The limits apply to
 * each namespace, so that one team cannot stop the updates of another.
 */
export function explainNoRoom(state: OrchestratorState, service: ServiceRecord): string | null {
  return state.countInNamespaceOf(service.key) >= limits.instances
    ? `the namespace ${namespaceOfService(service.key)} has reached the limit of ${limits.instances} instances; delete unused services`
    : explainNoRoomForVolumes(state, service);
}

/** Returns an empty string unless a limit may be withholding instances from the service. */
export function explainFullNamespace(state: OrchestratorState, service: ServiceRecord): string {
  const { deleting, generation, key, specs } = service;
  const spec = specs.get(generation);
  const isWithheld =
    spec && isForEachPlace(spec) ? state.countOf(key) === 0 : state.missingOf(key) > 0;
  return isWithheld && !deleting ? (explainNoRoom(state, service) ?? '') : '';
}
