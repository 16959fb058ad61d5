/**
 * Keeps namespaces apart on a node that cannot isolate processes. On such a node a process runs as
 * tendril's user, so it can read the files and secrets of all instances and tasks, including
 * containers.
 *
 *  - host-access/single-tenant-node: While such a node runs a process of one namespace, it accepts
 *    nothing from another namespace.
 */
import { DEFAULT_NAMESPACE } from '../base/namespaces.ts';
import type { RuntimeName } from '../model/spec/service.ts';
import type { Scope } from './principal.ts';

/** An instance or a task on a node. */
export interface Tenant {
  readonly scope: Scope;
  readonly runtime: RuntimeName;
}

/** The message does not name the other namespace, which the reader may not be allowed to see. */
export const OTHER_TENANT = 'the node cannot isolate processes, and another namespace uses it';

export function hasOtherTenant(tenant: Tenant, present: readonly Tenant[]): boolean {
  return present.some(
    ({ runtime, scope }) =>
      !isSameNamespace(scope, tenant.scope) &&
      (runtime !== 'container' || tenant.runtime !== 'container'),
  );
}

/**
 * Whether two scopes are the same namespace. The `default` namespaces of all levels count as one,
 * because they shared nodes before namespaces were introduced.
 */
function isSameNamespace(a: Scope, b: Scope): boolean {
  return a.namespace === b.namespace && (a.level === b.level || a.namespace === DEFAULT_NAMESPACE);
}
