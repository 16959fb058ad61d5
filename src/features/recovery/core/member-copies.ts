/** How a backup gets to a member, and back to `tendril restore` (ADR 0033). */
import * as z from 'zod/mini';
import { boundedString } from '../../../core/base/length-checks.ts';
import type { NodeCall } from '../../../core/model/messages/node-call.ts';
import { nameSchema } from '../../../core/model/spec/service.ts';
import { recoveryLimits } from './limits.ts';
import { recipientSchema } from './schema.ts';

export const backupChunkSchema = z.object({
  /** The hash of the whole file. */
  sha256: z.string().check(z.regex(/^[0-9a-f]{64}$/)),
  /** Absent if the parent only asks whether this file is still the member's latest. */
  part: z.optional(
    z.object({
      recipient: recipientSchema,
      fileBytes: z.int().check(z.minimum(1), z.maximum(recoveryLimits.memberBackupBytes)),
      offset: z.int().check(z.minimum(0)),
      base64: z.string(),
    }),
  ),
});
export type BackupChunk = z.output<typeof backupChunkSchema>;
export const keptBackupSchema = z.object({ isKept: z.boolean() });

/** A node serves this as a call, and a site as a route of its API. */
export const CALL_KEEP_BACKUP: NodeCall<BackupChunk, { isKept: boolean }> = {
  method: 'POST',
  path: '/v1/parent-backups',
  input: backupChunkSchema,
  output: keptBackupSchema,
  timeoutMs: 120_000,
};

/** `tendril restore member:NAME` serves this path: POST for the offer, then PUT for the file. */
export const OFFER_PATH = '/v1/restore/offer';
/** `challenge` is a random string, encrypted to the recovery key, in base64. */
export const backupOfferSchema = z.object({ member: nameSchema, challenge: boundedString(1_024) });
/** `proof` is the hash of that string. The plaintext would let anyone have a backup decrypted. */
export const offerResponseSchema = z.object({ proof: z.string() });
