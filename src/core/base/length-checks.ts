/**
 * Length limits that abort validation (ADR 0020). After a plain `z.maxLength` has failed, zod still
 * runs all other checks on the oversized input, including those of the enclosing objects.
 */
import * as z from 'zod/mini';

/** A string of at most `maxLength` characters. No later check sees a longer one. */
export function boundedString(maxLength: number, message?: string) {
  return z.string().check(abortAbove(maxLength, message));
}

/**
 * Limits an array to `count` items. Put it first among the checks, so that no later check sees a
 * longer array.
 */
export function maxItems(count: number, message?: string): z.core.$ZodCheck<readonly unknown[]> {
  return abortAbove(count, message);
}

function abortAbove(length: number, message: string | undefined) {
  return z.maxLength(length, { abort: true, ...(message !== undefined && { error: message }) });
}
