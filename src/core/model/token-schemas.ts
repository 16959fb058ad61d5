/** The request for a new token, and its answer. */
import * as z from 'zod/mini';
import { durationSchema } from './spec/fields.ts';
import { nameSchema } from './spec/service.ts';
import { TOKEN_ROLES } from './token.ts';

export const createTokenBodySchema = z.strictObject({
  role: z._default(z.enum(TOKEN_ROLES), 'user'),
  /** With the role `user`. Default: the caller. */
  user: z.optional(nameSchema),
  /** Time until it expires. Default: 24 hours for machines, 90 days for users, otherwise never. */
  ttl: z.optional(durationSchema),
  /** The number of machines that can join with it. Default: 1. */
  uses: z.optional(z.int().check(z.minimum(1), z.maximum(1_000_000))),
});

export const createdTokenSchema = z.strictObject({
  id: z.string(),
  /** The token. It cannot be read again. */
  token: z.string(),
  /** Null: never. */
  expiresAtMs: z.nullable(z.number()),
});
