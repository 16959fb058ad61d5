/**
 * Who is signed in, and what this user may do at the orchestrator that the page shows. The page
 * only leaves out what would be refused. The API decides.
 */
import { signal } from '@preact/signals';
import type { Permission } from '../../../src/core/access/permissions.ts';
import type { Whoami } from '../../../src/core/model/views/whoami.ts';
import { request } from '../api/client.ts';
import { toRequestError } from '../api/error.ts';

/** Null if not known yet, or if the cluster's release has no users. */
export const user = signal<Whoami | null>(null);

/** Throws a `RequestError`. */
export function readUser(
  clusters: readonly string[],
  stopped: AbortSignal,
): Promise<Whoami | null> {
  return request<Whoami>('/v1/whoami', { clusters, signal: stopped }).catch((error: unknown) => {
    if (toRequestError(error).code === 'not_found') return null;
    throw error;
  });
}

/** Without `namespace`, checks for the permission in at least one namespace. */
export function may(permission: Permission, namespace?: string): boolean {
  return (
    user.value?.grants.some(
      ({ namespaces, permissions }) =>
        permissions.includes(permission) &&
        (namespace === undefined || namespaces === null || namespaces.includes(namespace)),
    ) ?? true
  );
}
