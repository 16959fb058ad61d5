/** The bodies of the routes of a paired site, and of its witness. */
import * as z from 'zod/mini';
import { boundedString } from '../../../core/base/length-checks.ts';
import { pairStatusSchema } from '../../../core/model/sites/pair.ts';
import { isHostAddress } from './addresses.ts';

export const OFFLINE_MODES = ['manual', 'router'] as const;

export const pairOrderSchema = z.strictObject({
  /** The floating address with its prefix length. Needed unless the site is paired already. */
  address: z.optional(
    boundedString(64).check(
      z.refine(
        isHostAddress,
        "expected one host's IPv4 address with a prefix length, as in 192.168.1.10/24",
      ),
    ),
  ),
  /** The size of a file for the mirror. */
  bytes: z.optional(z.int().check(z.minimum(1))),
  /** An empty partition for the mirror, instead of a file. */
  device: z.optional(boundedString(256).check(z.regex(/^\/dev\/[\w./:@+-]+$/, 'expected /dev/…'))),
  /** The interface, on both boxes, of a direct cable that carries the mirror unencrypted. */
  cable: z.optional(z.string().check(z.regex(/^\w[\w.-]{0,14}$/, 'expected an interface name'))),
  /** Who lets the standby take over while the parent is unreachable. */
  offline: z.optional(z.enum(OFFLINE_MODES)),
});
export type PairOrder = z.output<typeof pairOrderSchema>;

const pairViewSchema = z.extend(z.omit(pairStatusSchema, { sinceMs: true }), {
  address: z.string(),
  bytes: z.int(),
  offline: z.enum(OFFLINE_MODES),
  /** The progress of a resync. */
  percent: z.optional(z.number()),
  /** Set while the site is about to stop, or has stopped, for one of these. */
  operation: z.optional(z.enum(['pairing', 'switching', 'unpairing'])),
});
export type PairView = z.output<typeof pairViewSchema>;

export const pairResponseSchema = z.strictObject({
  /** Null unless the site is paired. */
  pair: z.nullable(pairViewSchema),
  /** Changes when the other box takes over. */
  box: z.optional(z.int()),
  /** Why the latest pairing, switch or unpairing has failed. */
  failure: z.optional(z.string()),
});
export type PairResponse = z.output<typeof pairResponseSchema>;

export const pairTokenSchema = z.strictObject({ token: z.string() });

export const REGISTER_PATH = '/v1/children/pair';
export const registrationSchema = z.object({ secretHash: boundedString(64) });
export const witnessSchema = z.object({ witness: z.string() });

export const WITNESS_PATH = '/v1/witness';
export const witnessCallSchema = z.object({
  site: boundedString(63),
  secret: boundedString(64),
  box: z.int(),
  name: pairStatusSchema.shape.active,
  /** The open term that the box wants to end. */
  term: z.optional(z.object({ epoch: z.int(), witness: boundedString(128) })),
  /** Set by a box that may not write, and would take over on a person's order. */
  isWaiting: z.optional(z.boolean()),
});
export type WitnessCall = z.output<typeof witnessCallSchema>;

export const verdictSchema = z.object({
  verdict: z.enum(['granted', 'denied', 'forced', 'replaced', 'none']),
});
export type WitnessVerdict = z.output<typeof verdictSchema>['verdict'];
