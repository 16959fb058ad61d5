/**
 * Decides who may change users, roles, role bindings and tokens.
 *
 *  - access/no-escalation: A request gives, changes or takes away only rights that its sender has.
 *    A token of another user counts as all rights of that user.
 */

import { grantOf } from '../../access/access-index.ts';
import { PERMISSIONS } from '../../access/permissions.ts';
import type { Principal } from '../../access/principal.ts';
import type { RoleSpec } from '../../kinds/role/schema.ts';
import type { RoleBindingSpec } from '../../kinds/role-binding/schema.ts';
import type { TokenRecord } from '../../model/messages/membership.ts';
import type { ClientRequest, RequestRefusal, RevocationRequest } from '../../model/requests.ts';
import type { RequestOf } from '../requests/request-handler.ts';
import { definitionOf } from '../requests/requests.ts';
import type { OrchestratorState } from '../state/state.ts';
import { bindingEntryOf } from './access-state.ts';
import { findTokenOrSuccessor } from './end-tokens.ts';
import { descendantsOf } from './lineage.ts';
import { type Rights, refuseLacking, rightsForToken, rightsOfUser } from './token-rights.ts';

/**
 * Returns a refusal if the request would grant, change or revoke a permission that its sender
 * lacks, and null otherwise.
 */
export function refuseEscalation(
  state: OrchestratorState,
  principal: Principal,
  request: ClientRequest,
): RequestRefusal | null {
  return (
    refuseLacking(principal, rightsFor(state, principal, request)) ??
    definitionOf(request).refuseSender?.(state, principal, request) ??
    null
  );
}

function rightsFor(
  state: OrchestratorState,
  principal: Principal,
  request: ClientRequest,
): readonly Rights[] {
  switch (request.type) {
    case 'createToken':
      return rightsForToken(state, principal, request);
    case 'revokeToken':
    case 'revokeUser':
      return rightsForRevocation(state, principal, request);
    case 'applyResource':
    case 'deleteResource':
      return rightsForResource(state, request);
    default:
      return [];
  }
}

/** The descendants that end need no rights, or a thief could create one that blocks the request. */
function rightsForRevocation(
  state: OrchestratorState,
  principal: Principal,
  request: RevocationRequest,
): readonly Rights[] {
  const forToken = (token?: TokenRecord) => (token ? rightsForToken(state, principal, token) : []);
  const { keep = [], to } = request;
  const handover = [
    ...keep.flatMap((id) => forToken(state.tokens.get(id))),
    ...(to === undefined ? [] : rightsForToken(state, principal, { role: 'user', user: to })),
  ];
  if (request.type === 'revokeToken')
    return [...forToken(findTokenOrSuccessor(state, request.id)), ...handover];
  // The roles of a user who is not declared here are unknown.
  if (!state.resource('User', request.name) && hasIssued(state, request.name))
    return [{ permissions: PERMISSIONS, namespaces: null }];
  return [...rightsOfUser(state, request.name), ...handover];
}

function hasIssued({ tokens }: OrchestratorState, user: string): boolean {
  return descendantsOf(tokens.values(), { user }).length > 0;
}

function rightsForResource(
  state: OrchestratorState,
  request: RequestOf<'applyResource' | 'deleteResource'>,
): readonly Rights[] {
  const { kind, name } = request;
  const next = request.type === 'applyResource' ? request.spec : undefined;
  // The casts below are safe, because both specs were parsed with the schema of their kind.
  const specs = [state.resource(kind, name)?.spec, next].filter((spec) => spec !== undefined);
  if (kind === 'Role') return (specs as RoleSpec[]).map((spec) => ({ ...spec, namespaces: null }));
  if (kind === 'RoleBinding')
    return (specs as RoleBindingSpec[]).map((spec) => grantOf(bindingEntryOf(state, name, spec)));
  return kind === 'User' ? rightsOfUser(state, name) : [];
}
