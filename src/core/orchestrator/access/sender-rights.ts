/**
 * The checks of a sender that depend on the state (ADR 0018).
 *
 *  - access/checked-when-applied: These checks hold for the state to which a request is applied,
 *    whatever has entered the log since the API checked the request.
 */

import type { Principal } from '../../access/principal.ts';
import type { ClientRequest, RequestRefusal } from '../../model/requests.ts';
import type { OrchestratorState } from '../state/state.ts';
import { refuseEscalation } from './escalation.ts';
import { refuseHostAccess } from './host-requests.ts';

export function refuseBeyondRights(
  state: OrchestratorState,
  principal: Principal,
  request: ClientRequest,
): RequestRefusal | null {
  return refuseEscalation(state, principal, request) ?? refuseHostAccess(state, principal, request);
}
