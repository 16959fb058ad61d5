/**
 * Identifies the sender of a request, and checks whether the route accepts that sender (ADR 0017).
 * Each route must name one of the following in its `config`, or the API does not start.
 *
 *   permission: 'logs.read'  a user with this permission in at least one namespace
 *   permission: 'any'        any user; the permission depends on the request
 *   access: 'certificate'    a member; the route checks its certificate
 *   access: 'unauthenticated'       no authentication
 *
 * Unknown routes count as `any`, so that an unauthenticated client cannot find out which routes
 * exist. `UserBackend` then checks the namespace of everything that the route reads or changes.
 */
import type { FastifyContextConfig, FastifyRequest, RouteOptions } from 'fastify';
import { hasAllRightsOf, isAllowedSomewhere, type Principal } from '../../core/access/principal.ts';
import { assert } from '../../core/base/assert.ts';
import { CodedError, ERRORS } from '../../core/model/errors.ts';
import type { Backend } from '../backend.ts';
import { refusalError } from '../errors.ts';
import { checkPermission } from './needs.ts';

/**
 * The principal that routes use on behalf of a child or replica, once they have checked its
 * certificate.
 */
export const MEMBER: Principal = {
  name: '',
  grants: [
    {
      permissions: ['services.read', 'services.write', 'objects.read', 'objects.write'],
      namespaces: null,
      level: 0,
    },
  ],
};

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

/**
 * Returns the user who sent the request. Throws `unauthenticated`, or the error with which the
 * backend refuses the token.
 */
export function authenticateUser(
  backend: Pick<Backend, 'authenticate'>,
  authorization: string | undefined,
  address?: string,
): Principal {
  const tokenText = bearerToken(authorization);
  if (tokenText === undefined)
    throw new CodedError('unauthenticated', 'expected an "Authorization: Bearer TOKEN" header');
  const authenticated = backend.authenticate(tokenText, address);
  if (!authenticated.ok && authenticated.error.code === 'token_malformed')
    throw new CodedError(
      'unauthenticated',
      `the header contains no token. ${ERRORS.token_malformed.hint}`,
    );
  if (!authenticated.ok) throw refusalError(authenticated.error);
  return authenticated.value;
}

/** Throws `forbidden` unless the principal has the permission that the route requires. */
export function checkRoute(principal: Principal, config: FastifyContextConfig): void {
  const { permission = 'any', reachesClusters } = config;
  if (permission === 'any' || isAllowedSomewhere(principal, permission)) return;
  if (!reachesClusters || !principal.clusters?.length) checkPermission(principal, permission);
}

/** Returns why the sender of a request no longer has the rights that it began with, or null. */
export function refuseLostRights(
  request: FastifyRequest,
  identify: (request: FastifyRequest) => Principal,
): CodedError | null {
  try {
    if (hasAllRightsOf(identify(request), request.principal)) return null;
    return new CodedError('forbidden', 'your roles have changed during the request');
  } catch (error) {
    return error instanceof CodedError ? error : new CodedError('internal', '', [], error);
  }
}

/** The token in an Authorization header. */
export function bearerToken(authorization: string | undefined): string | undefined {
  return /^Bearer +(\S+) *$/i.exec(authorization ?? '')?.[1];
}
