/** Looks up the definition of a request, and applies requests by their definitions. */

import { VOLUME_REQUESTS } from '../../../data/core/requests.ts';
import { FEATURE_REQUESTS } from '../../../features/requests.ts';
import { refuseMemberRequest } from '../../../services/applications/core/ownership.ts';
import { APPLICATION_REQUESTS } from '../../../services/applications/core/requests.ts';
import { SERVICE_REQUESTS } from '../../../services/reconcile/core/requests.ts';
import { must } from '../../base/assert.ts';
import { splitLevel } from '../../base/ids.ts';
import { refused } from '../../base/result.ts';
import { findNamespace } from '../../kinds/namespace/rules.ts';
import type { ClientRequest, RequestRefusal } from '../../model/requests.ts';
import { AUDIT_REQUESTS } from '../audit/requests.ts';
import { refuseOtherNamespace } from '../children/dedication.ts';
import type { Changes, RequestResult } from '../state/changes.ts';
import type { OrchestratorState } from '../state/state.ts';
import { notAudited, type RequestDefinition, type RequestDefinitions } from './definition.ts';
import { MEMBERSHIP_REQUESTS } from './membership.ts';
import { refuseRequest } from './request-handler.ts';
import { RESOURCE_REQUESTS } from './resources.ts';

const DEFINITIONS: RequestDefinitions<ClientRequest> = {
  // Each part is checked, audited and applied as a request of its own (apply-change.ts).
  applyChange: {
    since: ({ parts }) => Math.max(1, ...parts.map(sinceOfRequest)),
    needs: ({ parts }) => parts.flatMap((part) => definitionOf(part).needs(part)),
    withSpecs: (change, convert) => ({
      ...change,
      parts: change.parts.map((part) => definitionOf(part).withSpecs?.(part, convert) ?? part),
    }),
    audit: notAudited,
    quota: null,
    createsIn: null,
    apply: () => refuseRequest('invalid_request', 'a change cannot be part of another one'),
  },
  ...APPLICATION_REQUESTS,
  ...AUDIT_REQUESTS,
  ...MEMBERSHIP_REQUESTS,
  ...RESOURCE_REQUESTS,
  ...SERVICE_REQUESTS,
  ...VOLUME_REQUESTS,
  ...FEATURE_REQUESTS,
};

export function definitionOf({ type }: ClientRequest): RequestDefinition<ClientRequest> {
  // The cast is safe, but the compiler cannot see that each definition gets only requests of its
  // own type.
  return must(DEFINITIONS[type], `request ${type}`) as RequestDefinition<ClientRequest>;
}

/**
 * Returns the protocol version that the request requires. Throws if it refers to an unregistered
 * resource kind.
 */
export function sinceOfRequest(request: ClientRequest): number {
  const { since } = definitionOf(request);
  return typeof since === 'number' ? since : since(request);
}

/**
 * Returns why the request would break an application's ownership, a dedication, its own rules or
 * a quota, or null.
 */
export function findRefusal(
  state: OrchestratorState,
  request: ClientRequest,
): RequestRefusal | null {
  const { createsIn, quota, refuse } = definitionOf(request);
  return (
    refuseMemberRequest(state, request) ??
    refuseOtherNamespace(state, createsIn?.(request) ?? []) ??
    refuse?.(state, request) ??
    quota?.(state, request) ??
    null
  );
}

/**
 * Checks that the namespaces in which the request creates something exist (namespaces/must-exist).
 * A namespace of the parent, such as `shop.1`, is exempt, because it is declared there.
 */
function findMissingNamespace(
  state: OrchestratorState,
  request: ClientRequest,
): string | undefined {
  const names = definitionOf(request).createsIn?.(request);
  return names?.find((name) => splitLevel(name).level === 0 && !findNamespace(state, name));
}

export function applyRequest(
  state: OrchestratorState,
  request: ClientRequest,
  atMs: number,
  changes: Changes,
): RequestResult {
  const missing = findMissingNamespace(state, request);
  if (missing !== undefined) return refuseRequest('namespace_missing', missing);
  const refusal = findRefusal(state, request);
  return refusal ? refused(refusal) : definitionOf(request).apply(state, request, changes, atMs);
}
