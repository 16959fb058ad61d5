/** Refuses a version that would move a pinned site without the user's consent. */
import type { RequestRefusal } from '../../../core/model/requests.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { findRollout } from './records.ts';

export function refuseEndOfPins(
  state: OrchestratorState,
  name: string,
  replicas: ServiceSpec['replicas'],
  rollout = findRollout(state, { kind: 'Service', name }),
): RequestRefusal | null {
  if (typeof replicas === 'string' || replicas === 0) return null;
  const site = rollout?.pins[0]?.site;
  if (!rollout || site === undefined) return null;
  const what =
    `${site} is pinned, so ${name} cannot have a fixed number of replicas; ` +
    `first run tendril rollout unpin ${rollout.name} --site ${site}`;
  return { code: 'conflict', what, details: [] };
}
