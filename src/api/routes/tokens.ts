/** Tokens for users, and for machines that join. */
import { CodedError } from '../../core/model/errors.ts';
import { type Api, type RouteContext, submit } from '../context.ts';
import {
  createdTokenSchema,
  createTokenBodySchema,
  outcomeSchema,
  tokenListSchema,
  tokenParamsSchema,
} from '../schemas.ts';

const tags = ['tokens'];

/** Short, because such a token may remain in a shell history or in an environment. */
const JOIN_TTL_MS = 24 * 3_600_000;

export function tokenRoutes(api: Api, context: RouteContext): void {
  api.get(
    '/v1/tokens',
    {
      schema: {
        operationId: 'listTokens',
        summary: 'Lists all tokens, without their secrets',
        tags,
        response: { 200: tokenListSchema },
      },
      config: { permission: 'system.read' },
    },
    () => ({ items: [...context.backend.tokens()] }),
  );

  api.post(
    '/v1/tokens',
    {
      schema: {
        operationId: 'createToken',
        summary: 'Creates a token, which cannot be read again',
        description:
          'By default, a token for joining is valid for one machine and 24 hours. Tokens of users are valid until they are revoked.',
        tags,
        body: createTokenBodySchema,
        response: { 200: createdTokenSchema },
      },
      config: { permission: 'users.write', errors: ['conflict', 'limit_reached'] },
    },
    async (request) => {
      const { role } = request.body;
      const isForJoining = role !== 'admin' && role !== 'viewer';
      const { ttl = isForJoining ? JOIN_TTL_MS : null, uses = isForJoining ? 1 : null } =
        request.body;
      const { id, secretHash, text } = await context.mintToken();
      const expiresAtMs = ttl === null ? null : context.clock.nowMs() + ttl;
      const outcome = await submit(context, request, {
        type: 'createToken',
        id,
        secretHash,
        role,
        expiresAtMs,
        uses,
      });
      // The first answer was lost. The token exists, but its secret is lost.
      if (outcome.name !== id)
        throw new CodedError(
          'conflict',
          `this request was sent before and created token ${outcome.name}; revoke it and create another one`,
        );
      return { id, token: text };
    },
  );

  api.delete(
    '/v1/tokens/:id',
    {
      schema: {
        operationId: 'revokeToken',
        summary: 'Revokes a token; machines that have joined with it remain members',
        tags,
        params: tokenParamsSchema,
        response: { 200: outcomeSchema },
      },
      config: { permission: 'users.write', errors: ['not_found'] },
    },
    (request) => submit(context, request, { type: 'revokeToken', id: request.params.id }),
  );
}
