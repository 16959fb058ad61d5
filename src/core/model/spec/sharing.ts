/**
 * Who may use a service, an artifact or an object (ADR 0017).
 *
 *  - namespaces/owner-shares: Another namespace can use it only while its owner lists that
 *    namespace in `sharedWith`.
 */
export interface Shared {
  readonly sharedWith?: readonly string[] | undefined;
}

/** Whether the namespace `user` may use a resource that belongs to the namespace `owner`. */
export function mayUse(user: string, owner: string, shared: Shared | undefined): boolean {
  return user === owner || shared?.sharedWith?.includes(user) === true;
}

/**
 * In `sharedWith`, stands for all clusters below the owner (ADR 0016). No namespace has this name.
 */
export const SITES = 'sites';

export function isSharedWithSites(shared: Shared | undefined): boolean {
  return shared?.sharedWith?.includes(SITES) === true;
}
