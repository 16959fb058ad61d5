/** What the members of a formed cluster need for their gossip (ADR 0048). */

import * as z from 'zod/mini';
import { boundedString, maxItems } from '../../../core/base/length-checks.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { nameSchema } from '../../../core/model/spec/service.ts';
import { formationLimits } from './limits.ts';

/** A member's UDP address, such as `192.0.2.7:7443` or `[2001:db8::7]:7443`. */
export const gossipAddressSchema = boundedString(limits.addressLength).check(
  z.regex(/^[^\s/?#@]+:\d{1,5}$/),
);

export const gossipSettingsSchema = z.strictObject({
  /** The key's sequence number. A higher number means a newer key. */
  keyNumber: z.int().check(z.minimum(1), z.maximum(2 ** 32 - 1)),
  /**
   * The gossip key, sealed to the receiver's public key. The orchestrator adds it when it sends the
   * message.
   */
  sealedKey: z.optional(boundedString(limits.pemBytes)),
  /** An empty list tells the members to stop gossiping. */
  members: z
    .array(z.strictObject({ name: nameSchema, address: z.nullable(gossipAddressSchema) }))
    .check(maxItems(formationLimits.formationMembers)),
});
export type GossipSettings = z.output<typeof gossipSettingsSchema>;
