/**
 * Lists and counts omit what a user may not read. These functions distinguish that from an empty
 * result.
 */
import { findBroaderPermission, type Permission } from '../core/access/permissions.ts';
import { CodedError } from '../core/model/errors.ts';
import type { ApiClient } from './api/api-client.ts';
import { UserClient } from './api/user-client.ts';
import { HintedError } from './hinted-error.ts';
import { findListing, type KindName, pluralOf, resourceKind } from './kinds.ts';

/**
 * Returns the namespaces that the user may read, or null if all are readable or the orchestrator
 * does not report them. Without `permission`, any role in a namespace is enough.
 */
export async function readableNamespaces(
  { transport }: ApiClient,
  permission?: Permission,
): Promise<readonly string[] | null> {
  try {
    const grants = (await new UserClient(transport).whoami()).grants.filter(
      ({ permissions }) =>
        permission === undefined ||
        permissions.some((one) => one === permission || one === findBroaderPermission(permission)),
    );
    if (grants.some(({ namespaces }) => namespaces === null)) return null;
    return [...new Set(grants.flatMap(({ namespaces }) => namespaces ?? []))];
  } catch (error) {
    // Ignore the error: this lookup only improves a message, and the request that follows reports
    // the same failure.
    if (error instanceof CodedError) return null;
    throw error;
  }
}

/** Throws if the user may read this kind only in other namespaces. */
export async function checkReadable(client: ApiClient, kind: KindName, namespace: string) {
  const readable = await readableNamespaces(client, permissionToList(kind));
  // If the user may read no namespace at all, the API refuses the list itself.
  if (!readable?.[0] || readable.includes(namespace)) return;
  const what = `your roles do not allow reading ${pluralOf(kind)} in the namespace ${namespace}`;
  const hint = `Add -n ${readable[0]}. tendril whoami lists your roles.`;
  throw new HintedError('forbidden', what, [], hint);
}

function permissionToList(kind: KindName): Permission | undefined {
  if (kind === 'event') return undefined;
  if (kind === 'instance' || kind === 'volume') return 'services.read';
  return findListing(kind)?.readPermission ?? resourceKind(kind).permissions.read;
}
