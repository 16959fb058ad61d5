/** What the revocation of a token or a user does. */
import * as z from 'zod/mini';
import { tokenViewSchema } from './views.ts';

export const revocationFactsSchema = z.strictObject({
  /** The other tokens that were still usable, and that end too. */
  ended: z.array(tokenViewSchema),
  /** The tokens that stay valid with another issuer, including the caller's own. */
  kept: z.array(tokenViewSchema),
  /** The machines that have joined with a token that ends. They remain members. */
  members: z.array(
    z.strictObject({
      name: z.string(),
      kind: z.enum(['node', 'cluster', 'replica']),
      token: z.string(),
    }),
  ),
});
export type RevocationFacts = z.output<typeof revocationFactsSchema>;

export const revocationResponseSchema = z.strictObject({
  effect: z.enum(['created', 'changed', 'unchanged', 'deleted']),
  /** The id of the token, or the name of the user. */
  name: z.string(),
  /** Absent if the request repeats the idempotency key of an earlier one. */
  revocation: z.optional(revocationFactsSchema),
});
export type RevocationResponse = z.output<typeof revocationResponseSchema>;
