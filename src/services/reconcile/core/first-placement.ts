/**
 * Places a new service while its request is still on the way to the log. The decisions follow the
 * request as an ordinary round, so both entries share one write and one round trip, like the single
 * entry of Messina (section 4.2).
 *
 * Invariants:
 *  - reconcile/follow-sole-request: The round has an effect only if its request has created
 *    the service. No other request is pending, so after a refusal the service does not exist, and
 *    the log skips the decisions.
 *  - reconcile/same-first-choice: The round chooses what a round after the commit would choose on
 *    the same reports. A service whose places depend on more than its spec waits for that round.
 */

import { namespaceOf } from '../../../core/base/namespaces.ts';
import { findNamespace } from '../../../core/kinds/namespace/rules.ts';
import type { ClientRequest, ServiceRequest } from '../../../core/model/requests.ts';
import { hostFoldersOf } from '../../../core/model/spec/host-folders.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import { findRefusal } from '../../../core/orchestrator/requests/requests.ts';
import type { Decision } from '../../../core/orchestrator/state/commands.ts';
import type { ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { isStateful } from '../../../data/core/volumes.ts';
import { currentSpecOf } from '../../applications/core/members.ts';
import { noteVersion } from '../../rollouts/core/versions.ts';
import { checkServices } from './service-requests.ts';
import { addService } from './services.ts';

/** Calls `place` with the service that the request would create, and leaves the state as it was. */
export function placeWithRequest(
  state: OrchestratorState,
  pending: ClientRequest,
  atMs: number,
  place: (service: ServiceRecord) => Decision[],
): Decision[] {
  const [request, ...others] = pending.type === 'applyChange' ? pending.parts : [pending];
  if (request?.type !== 'applyService' || others.length > 0) return [];
  const { labels, name: key, spec } = request;
  if (state.services.has(key) || !dependsOnlyOnSpec(state, request)) return [];
  if (!findNamespace(state, namespaceOf(key))) return [];
  if (findRefusal(state, request) ?? checkServices(state, [request])) return [];
  const service = addService(state, { key, service: key, owner: 'user', labels, spec, atMs });
  noteVersion(service, { declared: service.declared, cause: 'apply', atMs });
  const decisions = place(service);
  state.removeService(key);
  return decisions;
}

/** Releases, data, load and `near` groups have records that only the commit brings up to date. */
function dependsOnlyOnSpec(state: OrchestratorState, { name, spec }: ServiceRequest): boolean {
  if (spec.application || isForEachPlace(spec) || spec.autoscale || spec.selfOrganising)
    return false;
  if (isStateful(state, name, spec) || hostFoldersOf(spec).length > 0) return false;
  const usesIt = (other: ServiceRecord) => listNear(currentSpecOf(other)).includes(name);
  return listNear(spec).length === 0 && !state.services.values().some(usesIt);
}

function listNear({ uses = [] }: ServiceSpec): readonly string[] {
  return uses.flatMap(({ near, service }) => (near === undefined ? [] : service));
}
