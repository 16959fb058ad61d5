/** Refuses a version that would move a pinned site without the user's consent. */
import type { RequestRefusal, ServiceRequest } from '../../../core/model/requests.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { rolloutOf } from './records.ts';

export function refuseEndOfPins(
  state: OrchestratorState,
  { name, spec }: ServiceRequest,
): RequestRefusal | null {
  const service = state.services.get(name);
  if (!service || service.deleting || isForEachPlace(spec) || spec.replicas === 0) return null;
  const rollout = rolloutOf(state, service);
  const site = rollout?.pins[0]?.site;
  if (!rollout || site === undefined) return null;
  const what =
    `${site} is pinned, so ${name} has to keep running per site; ` +
    `to change that, first run tendril rollout unpin ${rollout.name} --site ${site}`;
  return { code: 'conflict', what, details: [] };
}
