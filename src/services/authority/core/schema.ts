/** The bodies of the routes below `/v1/authority`. */
import * as z from 'zod/mini';
import { boundedString, maxItems } from '../../../core/base/length-checks.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { CHILD_KINDS } from '../../../core/model/messages/membership.ts';
import { nameSchema } from '../../../core/model/spec/service.ts';

export const authorityViewSchema = z.object({
  generation: z.int(),
  fingerprint: z.string(),
  rotatedAtMs: z.nullable(z.number()),
  /** The members that have not confirmed a certificate of the current CA. */
  pending: z.array(
    z.object({
      name: z.string(),
      kind: z.enum([...CHILD_KINDS, 'replica']),
      state: z.enum(['rotating', 'offline', 'held after a restore', 'needs approval']),
    }),
  ),
});
export type AuthorityView = z.output<typeof authorityViewSchema>;

export const rotationOrderSchema = z.strictObject({
  /** The generation to replace, so that a retry does not rotate twice. */
  generation: z.int().check(z.minimum(1)),
  /** Distrusts the old CA at once. */
  now: z.optional(z.boolean()),
  /** With `now`: the id of the only login that stays valid. A root needs an admin token. */
  keptToken: z.optional(boundedString(32)),
});
export type RotationOrder = z.output<typeof rotationOrderSchema>;

export const approvedNamesSchema = z.strictObject({
  names: z.array(nameSchema).check(z.minLength(1), maxItems(limits.children)),
});
