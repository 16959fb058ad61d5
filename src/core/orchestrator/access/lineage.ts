/**
 * Which tokens end with which (ADR 0017). Tokens form a forest, in which the parent of a token is
 * the token that issued it. A token that leaves without ending its children passes them to its own
 * issuer, so no link points to a missing token of this orchestrator.
 *
 *  - access/ends-with-issuer: A revocation of a token or user removes all tokens that descend from
 *    it, in the same log entry. The expiry of a token ends no other token.
 */
import { nameOfUser } from '../../access/access-index.ts';
import type { Principal } from '../../access/principal.ts';
import { addTo } from '../../base/collections/set-index.ts';
import type { Issuer, TokenRecord } from '../../model/messages/membership.ts';
import type { Sender } from '../../model/views/audit.ts';

/** A token by its id, or a user by the result of `nameOfUser`. */
export type Ancestor = { readonly token: string } | { readonly user: string };

/** The issuer of the tokens that a request creates. `sender` names the token that a parent saw. */
export function issuerOf({ identity, token }: Principal, sender?: Sender): Issuer {
  const level = identity?.level ?? 0;
  const suffix = identity?.subject === undefined ? '' : ` (${identity.subject})`;
  const users = identity ? [{ name: identity.name + suffix, level }] : [];
  // A login has no token that could be revoked.
  const id = identity?.groups ? undefined : (token?.id ?? sender?.token);
  if (id === undefined) return { users };
  return token && level === 0 ? { token: id, users } : { token: id, isAbove: true, users };
}

/** The tokens that end with the ancestor, parents first. A user's own tokens are among them. */
export function descendantsOf(tokens: Iterable<TokenRecord>, ancestor: Ancestor): TokenRecord[] {
  const children = new Map<string, Set<TokenRecord>>();
  const found = new Set<TokenRecord>();
  for (const token of tokens) {
    if (token.issuer?.token !== undefined) addTo(children, token.issuer.token, token);
    if (isChildOf(token, ancestor)) found.add(token);
  }
  for (const { id } of found) for (const child of children.get(id) ?? []) found.add(child);
  return [...found];
}

export function isChildOf({ issuer, user }: TokenRecord, ancestor: Ancestor): boolean {
  if ('token' in ancestor) return issuer?.token === ancestor.token;
  return user === ancestor.user || !!issuer?.users.some((one) => nameOfUser(one) === ancestor.user);
}

/** Returns the token without its link to `parent`, but with all other ancestors. */
export function skipParent(token: TokenRecord, parent: TokenRecord): TokenRecord {
  const users = [...(token.issuer?.users ?? []), ...(parent.issuer?.users ?? [])];
  return withIssuer(token, { ...parent.issuer, users });
}

export function withIssuer(token: TokenRecord, issuer: Issuer): TokenRecord {
  const users = new Map(issuer.users.map((user) => [nameOfUser(user), user]));
  return { ...token, issuer: { ...issuer, users: [...users.values()] } };
}
