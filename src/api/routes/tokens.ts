/**
 * Tokens for users, and for machines that join. src/core/orchestrator/access/escalation.ts decides
 * who may create and revoke which token.
 */
import * as z from 'zod/mini';
import { isAllowed, ownUserOf, type Principal } from '../../core/access/principal.ts';
import { formatDuration } from '../../core/base/duration.ts';
import { boundedString } from '../../core/base/length-checks.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError } from '../../core/model/errors.ts';
import { nameSchema } from '../../core/model/spec/service.ts';
import { idPrefixOfToken } from '../../core/model/token.ts';
import { createdTokenSchema, createTokenBodySchema } from '../../core/model/token-schemas.ts';
import { revocationResponseSchema } from '../../core/model/views/revocation.ts';
import { type Api, idempotencyKey, type RouteContext, submit } from '../context.ts';
import { invalid } from '../errors.ts';
import { tokenListSchema, tokenParamsSchema } from '../schemas.ts';

const tags = ['tokens'];

/** Short, because such a token may remain in a shell history or in an environment. */
const JOIN_TTL_MS = 24 * 3_600_000;
const USER_TTL_MS = 90 * 86_400_000;

const handoverFields = {
  /** The ids of descendants that stay valid, with commas. The caller becomes their issuer. */
  keep: z.optional(boundedString(limits.tokens * 16)),
  /** A user who could have issued the kept tokens, and whose deletion will end them too. */
  to: z.optional(nameSchema),
};

type TokenBody = z.output<typeof createTokenBodySchema>;

export function tokenRoutes(api: Api, context: RouteContext): void {
  api.get(
    '/v1/tokens',
    {
      schema: {
        operationId: 'listTokens',
        summary: 'Lists the tokens that the caller may see, most recently used first',
        tags,
        response: { 200: tokenListSchema },
      },
      config: { permission: 'any' },
    },
    ({ backend }) => ({ items: backend.tokens() }),
  );

  api.post(
    '/v1/tokens',
    {
      schema: {
        operationId: 'createToken',
        summary: 'Creates a token, which cannot be read again',
        description:
          'By default, a join token is valid for one machine and 24 hours. A user token is valid for 90 days. Tokens with the roles admin, viewer and enrol are valid until they are revoked.',
        tags,
        body: createTokenBodySchema,
        response: { 200: createdTokenSchema },
      },
      config: { permission: 'any', errors: ['conflict', 'limit_reached', 'not_found'] },
    },
    async (request) => {
      const idPrefix = idPrefixOfToken(request.body.role);
      const { id, secretHash, siteKey, text } = await context.mintToken(idPrefix);
      const terms = termsOf(request.principal, request.body, context.clock.nowMs());
      const write = { type: 'createToken', id, secretHash, siteKey, ...terms } as const;
      const outcome = await submit(request, write);
      // This is a retry after the first response was lost. The token exists, but its secret cannot
      // be recovered.
      if (outcome.name !== id)
        throw new CodedError(
          'conflict',
          `this request was already processed and created token ${outcome.name}; revoke it and create a new one`,
        );
      return { id, token: text, expiresAtMs: terms.expiresAtMs };
    },
  );

  revocationRoutes(api);
}

/** The previews have paths of their own, because a site of 0.1.0 would ignore a query. */
function revocationRoutes(api: Api): void {
  const common = {
    description:
      'The tokens that it has issued end too, and so do theirs, except for the token of this request. Machines that have joined with them remain members.',
    response: { 200: revocationResponseSchema },
  };
  const errors = ['not_found', 'conflict', 'last_administrator'] as const;
  for (const isDryRun of [false, true]) {
    const method = isDryRun ? 'GET' : 'DELETE';
    api.route({
      method,
      url: isDryRun ? '/v1/tokens/:id/revocation' : '/v1/tokens/:id',
      schema: {
        ...common,
        operationId: isDryRun ? 'previewTokenRevocation' : 'revokeToken',
        summary: isDryRun ? 'Lists what would end with a token' : 'Revokes a token',
        tags,
        params: tokenParamsSchema,
        querystring: z.strictObject({
          ...handoverFields,
          /** The caller's token, which this one has issued, takes over its other children. */
          rotate: z.optional(z.literal('true')),
        }),
      },
      config: { permission: 'any', errors },
      handler(request) {
        const { keep, rotate, to } = request.query;
        const terms = { keep: keep?.split(','), to, ...(rotate && { isRotation: true }) };
        const write = { type: 'revokeToken', id: request.params.id, ...terms } as const;
        return request.backend.revoke(write, isDryRun, idempotencyKey(request));
      },
    });
    api.route({
      method,
      url: isDryRun ? '/v1/users/:name/revocation' : '/v1/users/:name',
      schema: {
        ...common,
        operationId: isDryRun ? 'previewUserDeletion' : 'deleteUser',
        summary: isDryRun ? 'Lists what would end with a user' : 'Deletes a user',
        tags: ['users'],
        // Also the name of a user of OpenID Connect.
        params: z.strictObject({ name: boundedString(2 * limits.bindingNameLength) }),
        querystring: z.strictObject(handoverFields),
      },
      config: { permission: 'users.write', errors },
      handler(request) {
        const { keep, to } = request.query;
        const { name } = request.params;
        const write = { type: 'revokeUser', name, keep: keep?.split(','), to } as const;
        return request.backend.revoke(write, isDryRun, idempotencyKey(request));
      },
    });
  }
}

/**
 * Determines the role, expiry and number of uses of a new token. Throws `invalid_request` or
 * `forbidden`.
 */
function termsOf(principal: Principal, body: TokenBody, nowMs: number) {
  const { name, role, ttl, user, uses } = body;
  if (name !== undefined && role !== 'cluster')
    throw invalid('name', 'only a token with the role site has a name');
  // With a second use, a stolen site could join again after its removal.
  if (name !== undefined && (uses ?? 1) !== 1)
    throw invalid('uses', 'a token with a name is valid once; create one for each site');
  if (role === 'user') return termsForUser(principal, body, nowMs);
  if (user !== undefined) throw invalid('user', `a token with the role ${role} has no user`);
  if (role === 'enrol' && uses !== undefined)
    throw invalid('uses', 'an enrolment token serves any number of machines; remove it');
  if (role === 'admin' || role === 'viewer' || role === 'enrol')
    return { role, expiresAtMs: ttl === undefined ? null : nowMs + ttl, uses: uses ?? null };
  return { role, name, expiresAtMs: nowMs + (ttl ?? JOIN_TTL_MS), uses: uses ?? 1 };
}

function termsForUser(principal: Principal, body: TokenBody, nowMs: number) {
  const { role, ttl, user = ownUserOf(principal), uses } = body;
  if (user === undefined)
    throw invalid(
      'user',
      `${principal.name} is not a user of this orchestrator; specify a user or a role`,
    );
  if (uses !== undefined) throw invalid('uses', 'only join tokens have a limited number of uses');
  if (ttl !== undefined && ttl > limits.userTokenLifeMs)
    throw invalid(
      'ttl',
      `must be at most ${formatDuration(limits.userTokenLifeMs)} for a user's token`,
    );
  const wantedMs = nowMs + (ttl ?? USER_TTL_MS);
  // Unless the caller manages users, a new token must not outlive the caller's own, or a stolen
  // token could be renewed forever.
  const latestMs = isAllowed(principal, 'users.write') ? null : principal.token?.expiresAtMs;
  const expiresAtMs = Math.min(wantedMs, latestMs ?? wantedMs);
  if (ttl !== undefined && expiresAtMs < wantedMs)
    throw new CodedError(
      'forbidden',
      `the new token would outlive yours, which expires at ${new Date(expiresAtMs).toISOString()}`,
    );
  return { role, user, expiresAtMs, uses: null };
}
