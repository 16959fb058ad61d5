import * as z from 'zod/mini';

/** Shorter than the time for which a replica waits for a forwarded request. */
export const SYNC_WAIT_MS = 25_000;

export const syncBodySchema = z.strictObject({ force: z._default(z.boolean(), false) });
export const syncResponseSchema = z.strictObject({ isFinished: z.boolean() });
export const publicKeyResponseSchema = z.strictObject({ publicKey: z.string() });
