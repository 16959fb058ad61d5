/**
 * The headers that identify the user of a request that is forwarded to a cluster. The cluster
 * trusts them only on a connection that it has opened to its parent.
 *
 *  - access/local-grants: A cluster computes the grants of a forwarded user from its own copy of
 *    the bindings.
 */

import type { IncomingHttpHeaders } from 'node:http';
import * as z from 'zod/mini';
import { BUILT_IN_ROLES } from '../../core/access/permissions.ts';
import { isAllowed, type Principal, principalOfRole } from '../../core/access/principal.ts';
import { parseJson } from '../../core/base/parse-json.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { Backend } from '../backend.ts';

/** The identity of the user as URL-encoded JSON. Takes precedence over the other two headers. */
const USER_HEADER = 'tendril-user';
/** `admin` or `viewer`. Without this header, the parent makes the request on its own behalf. */
const ROLE_HEADER = 'tendril-role';
/** The name of the sender. */
const ACTOR_HEADER = 'tendril-actor';
const ACTOR_PATTERN = /^[ -~]{1,200}$/;

const identitySchema = z.object({
  name: z.string(),
  level: z.int().check(z.minimum(0)),
  groups: z.optional(z.array(z.string())),
  email: z.optional(z.string()),
  subject: z.optional(z.string()),
});

/**
 * Builds the headers that identify the principal to a cluster. Throws `forbidden` if the principal
 * has neither a user identity nor at least the viewer role in all namespaces.
 */
export function forwardingHeaders(principal: Principal): Record<string, string> {
  const { identity, name } = principal;
  const actor = ACTOR_PATTERN.test(name) ? { [ACTOR_HEADER]: name } : {};
  if (identity) {
    const user = encodeURIComponent(JSON.stringify(identity));
    return { ...actor, [USER_HEADER]: user, [ROLE_HEADER]: 'viewer' };
  }
  const role = (['admin', 'viewer'] as const).find((wanted) =>
    BUILT_IN_ROLES[wanted].every((permission) => isAllowed(principal, permission)),
  );
  if (role) return { ...actor, [ROLE_HEADER]: role };
  throw new CodedError(
    'forbidden',
    `${name} needs the viewer role in all namespaces to reach a site`,
  );
}

/** The sender of a request that arrives over a connection with the parent. Throws `forbidden`. */
export function principalFromParent(
  backend: Pick<Backend, 'principalOf'>,
  headers: IncomingHttpHeaders,
): Principal {
  const { [ACTOR_HEADER]: actor, [ROLE_HEADER]: role = 'admin', [USER_HEADER]: user } = headers;
  if (user !== undefined) {
    const identity = parseIdentity(String(user));
    if (!identity)
      throw new CodedError('forbidden', 'the parent identified its user in an unsupported format');
    return backend.principalOf({ ...identity, level: identity.level + 1 }); // access/local-grants
  }
  const isNamed = typeof actor === 'string' && ACTOR_PATTERN.test(actor);
  const name = isNamed ? `${actor} of the parent` : 'the parent';
  return principalOfRole(name, role === 'admin' ? 'admin' : 'viewer');
}

function parseIdentity(header: string): z.output<typeof identitySchema> | undefined {
  try {
    return identitySchema.safeParse(parseJson(decodeURIComponent(header))).data;
  } catch {
    return undefined; // not URL-encoded
  }
}
