import * as z from 'zod/mini';
import { commitSchema } from '../../../core/model/rollouts/commit.ts';

/** Shorter than the time for which a replica waits for a forwarded request. */
export const SYNC_WAIT_MS = 25_000;

export const syncBodySchema = z.strictObject({
  /** Applies the commit even if it is unchanged or was rolled back. */
  force: z.optional(z.boolean()),
  /** Accepts a force-push, if the branch is at this commit. */
  accept: z.optional(commitSchema.shape.id),
});
export type SyncOptions = z.output<typeof syncBodySchema>;
export const syncResponseSchema = z.strictObject({ isFinished: z.boolean() });
export const publicKeyResponseSchema = z.strictObject({ publicKey: z.string() });
