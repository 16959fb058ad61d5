/**
 * The signed-in user, and their permissions at the orchestrator that the page shows. The page only
 * uses these to hide what would be refused, and the API enforces them.
 */
import { signal } from '@preact/signals';
import type { Permission } from '../../../src/core/access/permissions.ts';
import type { Whoami } from '../../../src/core/model/views/whoami.ts';
import { request } from '../api/client.ts';
import { toRequestError } from '../api/error.ts';

/**
 * The signed-in user. Null if not loaded yet, or if the cluster runs a release that does not
 * support users.
 */
export const user = signal<Whoami | null>(null);

/** Fetches the signed-in user from the API. Throws a `RequestError`. */
export function readUser(
  clusters: readonly string[],
  stopped: AbortSignal,
): Promise<Whoami | null> {
  return request<Whoami>('/v1/whoami', { clusters, signal: stopped }).catch((error: unknown) => {
    if (toRequestError(error).code === 'not_found') return null;
    throw error;
  });
}

/**
 * Whether the user has the permission in `namespace` or, if that is omitted, in at least one
 * namespace.
 */
export function may(permission: Permission, namespace?: string): boolean {
  return (
    user.value?.grants.some(
      ({ namespaces, permissions }) =>
        permissions.includes(permission) &&
        (namespace === undefined || namespaces === null || namespaces.includes(namespace)),
    ) ?? true
  );
}
