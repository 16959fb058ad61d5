/**
 * Who sends a request, and whether its route accepts the sender (ADR 0041). Each route names one of
 * these in its `config`. Otherwise the API does not start.
 *
 *   permission: 'logs.read'  a user with this permission
 *   permission: 'any'        any user; the permission depends on the request
 *   access: 'certificate'    a member; the route checks its certificate
 *   access: 'stranger'       no authentication
 *
 * Unknown routes count as `any`, so that a stranger cannot find out which routes exist.
 */
import type { IncomingHttpHeaders } from 'node:http';
import type { FastifyContextConfig, RouteOptions } from 'fastify';
import { BUILT_IN_ROLES, type Permission } from '../core/access/permissions.ts';
import { isAllowed, type Principal, principalOfRole } from '../core/access/principal.ts';
import { assert } from '../core/base/assert.ts';
import { CodedError, ERRORS } from '../core/model/errors.ts';
import type { UserRole } from '../core/model/token.ts';
import type { Backend } from './backend.ts';
import { refusalError } from './errors.ts';

/** In a request of the parent: the role of its user. */
export const ROLE_HEADER = 'tendril-role';
/** In a request of the parent: the name of its user. */
export const ACTOR_HEADER = 'tendril-actor';
const ACTOR_PATTERN = /^[ -~]{1,200}$/;

export function assertAccessIsNamed({ config, method, url }: RouteOptions): void {
  assert(
    (config?.access === undefined) !== (config?.permission === undefined),
    `the route ${method} ${url} names either its permission or its access`,
  );
}

/** Whether the route reads the body of a request before the client is authenticated. */
export function isBeforeToken({ access }: FastifyContextConfig): boolean {
  return access !== undefined;
}

/** Throws `unauthenticated`, or what the backend refuses with. */
export function authenticateUser(
  backend: Pick<Backend, 'authenticate'>,
  authorization: string | undefined,
  address?: string,
): Principal {
  const tokenText = bearerToken(authorization);
  if (tokenText === undefined)
    throw new CodedError('unauthenticated', 'expected a header "Authorization: Bearer TOKEN"');
  const authenticated = backend.authenticate(tokenText, address);
  if (!authenticated.ok && authenticated.error.code === 'token_malformed')
    throw new CodedError(
      'unauthenticated',
      `the header contains no token. ${ERRORS.token_malformed.hint}`,
    );
  if (!authenticated.ok) throw refusalError(authenticated.error);
  return authenticated.value;
}

/** The sender of a request that arrives over a connection with the parent. */
export function principalFromParent(headers: IncomingHttpHeaders): Principal {
  const { [ACTOR_HEADER]: actor, [ROLE_HEADER]: role = 'admin' } = headers;
  const isNamed = typeof actor === 'string' && ACTOR_PATTERN.test(actor);
  const name = isNamed ? `${actor} of the parent` : 'the parent';
  return principalOfRole(name, role === 'admin' ? 'admin' : 'viewer');
}

/** Throws `forbidden`. */
export function checkPermission(principal: Principal, permission: Permission): void {
  if (!isAllowed(principal, permission))
    throw new CodedError('forbidden', `${principal.name} lacks the permission ${permission}`);
}

/** The role with which a request goes to a cluster. Throws `forbidden`. */
export function roleOf(principal: Principal, isChange: boolean): UserRole {
  if (BUILT_IN_ROLES.admin.every((permission) => isAllowed(principal, permission))) return 'admin';
  for (const permission of BUILT_IN_ROLES[isChange ? 'admin' : 'viewer'])
    checkPermission(principal, permission);
  return 'viewer';
}

/** The token in an Authorization header. */
export function bearerToken(authorization: string | undefined): string | undefined {
  return /^Bearer +(\S+) *$/i.exec(authorization ?? '')?.[1];
}
