/**
 * The release that the own nodes of the declaring orchestrator should run. Like a site, they leave
 * the current one if they are pinned, if it has failed there, or to finish an earlier switch.
 */

import { must } from '../../../core/base/assert.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import type { InstanceRecord, ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { type RolloutRecord, rolloutOf, type SitePin } from './records.ts';

export function isOnOwnNodes(state: OrchestratorState, { child, place }: InstanceRecord): boolean {
  return state.children.get(child ?? place ?? '')?.record.kind !== 'cluster';
}

export function ownPinOf(state: OrchestratorState, rollout: RolloutRecord | undefined) {
  return rollout?.pins.find(({ site }) => site === state.name);
}

/** The last generations that have worked on the own nodes, before those of the rollout. */
export function ownFallbackOf({ members, ownFallback }: RolloutRecord): SitePin['members'] {
  return ownFallback ?? members.map(({ key, previous }) => ({ key, generation: previous }));
}

/**
 * The generation that the own nodes should run instead of following the rollout, if there is one.
 * It is 0 if their release does not have the service.
 */
export function ownGenerationOf(state: OrchestratorState, service: ServiceRecord) {
  const rollout = service.owner === 'user' ? rolloutOf(state, service) : undefined;
  const members =
    ownPinOf(state, rollout)?.members ??
    rollout?.ownFinishing ??
    (rollout?.ownVerdict?.failure === undefined ? undefined : ownFallbackOf(rollout));
  if (!members || !isForEachPlace(must(service.specs.get(service.generation), 'current spec')))
    return undefined;
  const { generation = 0 } = members.find(({ key }) => key === service.key) ?? {};
  return service.specs.has(generation) ? generation : 0;
}

/** `ownGenerationOf` for the instance's service, if the instance belongs to the own nodes. */
export function ownGenerationFor(state: OrchestratorState, instance: InstanceRecord) {
  const service = isOnOwnNodes(state, instance) && state.services.get(instance.service);
  return service ? ownGenerationOf(state, service) : undefined;
}

/** Why the own nodes have left the current generation of the service, if they have. */
export function ownFailureOf(state: OrchestratorState, service: ServiceRecord): string | undefined {
  const rollout = rolloutOf(state, service);
  const failure = rollout?.ownVerdict?.failure;
  if (failure === undefined || ownPinOf(state, rollout)) return undefined;
  if (ownGenerationOf(state, service) === service.generation) return undefined;
  return `${state.name} rolled back: ${failure}`;
}

/** The same, unless an operator has resumed the rollout despite that failure. */
export function ownHaltOf(state: OrchestratorState, service: ServiceRecord): string | undefined {
  const { accepted = [], ownVerdict } = rolloutOf(state, service) ?? {};
  if (ownVerdict?.isEarlier || accepted.includes(state.name)) return undefined;
  return ownFailureOf(state, service);
}
