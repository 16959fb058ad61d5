/** How a parent and a child agree on the child's new key. Every worker loads this file. */
import * as z from 'zod/mini';

/** A member posts to this path with its new certificate, once that is on disk. */
export const CONFIRM_KEY_PATH = '/v1/renew/confirm';

export const authorityFields = {
  /** Repeated until the child has confirmed a certificate of the current CA. */
  desired: { rotateKey: z.optional(z.boolean()) },
};

export const confirmationSchema = z.object({
  /** The fingerprint of the CA from which the member still needs a certificate, or null. */
  pendingCa: z.nullable(z.string()),
});
export type Confirmation = z.output<typeof confirmationSchema>;
