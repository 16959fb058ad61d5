/** Checks a permission, and builds the error message if it is missing (ADR 0017). */

import { isAllowed, type Principal, type Scope } from '../../core/access/principal.ts';
import { scopeOfName } from '../../core/access/scopes.ts';
import type { ResourceKind } from '../../core/kinds/kind.ts';
import { namespaceKind } from '../../core/kinds/namespace/kind.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { RequiredPermission } from '../../core/orchestrator/requests/definition.ts';

/**
 * Throws `forbidden` if the principal lacks the permission. The message depends only on the
 * request, so it does not reveal what exists.
 */
export function checkPermission(
  principal: Principal,
  ...[permission, scope]: RequiredPermission
): void {
  if (isAllowed(principal, permission, scope)) return;
  const hasSome = principal.grants.some(({ permissions }) => permissions.includes(permission));
  const everywhere = hasSome ? ' for all namespaces' : '';
  const place = scope
    ? ` in namespace ${scope.namespace}${' of the parent'.repeat(scope.level)}`
    : everywhere;
  throw new CodedError('forbidden', `${principal.name} lacks the permission ${permission}${place}`);
}

/**
 * Returns the scope of a resource, or undefined if it belongs to the whole orchestrator rather than
 * to a namespace.
 */
export function scopeOfResource(kind: ResourceKind, name: string): Scope | undefined {
  if (kind.kind === namespaceKind.kind) return { namespace: name, level: 0 };
  return kind.isNamespaced ? scopeOfName(name) : undefined;
}
