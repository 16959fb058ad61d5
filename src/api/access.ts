/**
 * The access that each route requires. The default is `viewer`, also for unknown routes, so that an
 * unauthenticated client cannot find out which routes exist.
 *
 *   stranger     no authentication
 *   certificate  the certificate of a member; the route checks it
 *   viewer       a token with the role viewer or admin
 *   admin        a token with the role admin
 *
 * The parent has the rights of an admin, over a connection that this orchestrator has opened. It
 * checks its own users. If it forwards the request of a viewer, it says so in `ROLE_HEADER`.
 */
import type { Result } from '../core/base/result.ts';
import { CodedError, ERRORS } from '../core/model/errors.ts';
import type { RequestRefusal } from '../core/model/requests.ts';
import type { TokenRole, UserRole } from '../core/model/token.ts';
import { refusalError } from './errors.ts';

export type Access = 'stranger' | 'certificate' | 'viewer' | 'admin';

/** In a request of the parent: the role of its user. */
export const ROLE_HEADER = 'tendril-role';

export type Authenticate = (
  tokenText: string,
) => Result<{ readonly role: TokenRole }, RequestRefusal>;

/** Whether the route reads the body of a request before the client is authenticated. */
export function isBeforeToken(access: Access | undefined): boolean {
  return access === 'stranger' || access === 'certificate';
}

/**
 * Returns the role of the user; null: the route needs no token. Throws `unauthenticated`,
 * `forbidden` or what `authenticate` refuses with.
 */
export function checkAccess(
  access: Access,
  authorization: string | undefined,
  authenticate: Authenticate,
): UserRole | null {
  if (isBeforeToken(access)) return null;
  const tokenText = bearerToken(authorization);
  if (tokenText === undefined)
    throw new CodedError('unauthenticated', 'expected a header "Authorization: Bearer TOKEN"');
  const authenticated = authenticate(tokenText);
  if (!authenticated.ok && authenticated.error.code === 'token_malformed')
    throw new CodedError(
      'unauthenticated',
      `the header contains no token. ${ERRORS.token_malformed.hint}`,
    );
  if (!authenticated.ok) throw refusalError(authenticated.error);
  return checkRole(authenticated.value.role, access);
}

/** The same for a request of the parent. `header`: its `ROLE_HEADER`. */
export function checkParentAccess(
  access: Access,
  header: string | string[] | undefined,
): UserRole | null {
  if (isBeforeToken(access)) return null;
  return checkRole(header === undefined || header === 'admin' ? 'admin' : 'viewer', access);
}

export function checkRole(role: TokenRole, access: Access): UserRole {
  if (role === 'admin' || (role === 'viewer' && access === 'viewer')) return role;
  throw new CodedError('forbidden', `the role is ${role}, required is ${access}`);
}

/** The token in an Authorization header. */
export function bearerToken(authorization: string | undefined): string | undefined {
  return /^Bearer +(\S+) *$/i.exec(authorization ?? '')?.[1];
}
