import { isForEachPlace, OWN_NODES } from '../../../core/model/spec/replica-count.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { InstanceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';

/**
 * The only place where the instance may run, or undefined for any child. An instance from when the
 * service had a fixed replica count belongs to the child that runs it.
 */
export function placeOfInstance(
  state: OrchestratorState,
  spec: ServiceSpec,
  { child, place }: InstanceRecord,
): string | undefined {
  if (!isForEachPlace(spec)) return undefined;
  if (place !== undefined) return place;
  const kind = state.children.get(child ?? '')?.record.kind;
  const isOnOwnNodes = spec.replicas === 'per-site' && kind === 'node';
  return child === null || isOnOwnNodes ? OWN_NODES : child;
}
