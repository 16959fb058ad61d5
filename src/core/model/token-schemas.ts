/** The request for a new token, and its response. */

import * as z from 'zod/mini';
import { wordForUsers } from '../base/site-word.ts';
import { durationSchema, siteAsClusterSchema } from './spec/fields.ts';
import { nameSchema } from './spec/service.ts';
import { TOKEN_ROLES } from './token.ts';

const ROLE_HINT = `expected one of ${TOKEN_ROLES.map(wordForUsers).join(', ')}`;

export const createTokenBodySchema = z.strictObject({
  role: z._default(z.union([z.enum(TOKEN_ROLES), siteAsClusterSchema], ROLE_HINT), 'user'),
  /** The user of a token with the role `user`. Defaults to the caller. */
  user: z.optional(nameSchema),
  /** For the role `site`: the only name under which a site can join with the token. */
  name: z.optional(nameSchema),
  /**
   * The token's lifetime. Defaults to 24 hours for machines and 90 days for users; other tokens
   * never expire by default.
   */
  ttl: z.optional(durationSchema),
  /** The number of machines that can join with the token. Defaults to 1. */
  uses: z.optional(z.int().check(z.minimum(1), z.maximum(1_000_000))),
});

export const createdTokenSchema = z.strictObject({
  id: z.string(),
  /** The token itself, which cannot be retrieved again. */
  token: z.string(),
  /** When the token expires, or null if it never does. */
  expiresAtMs: z.nullable(z.number()),
});
