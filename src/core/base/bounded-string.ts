/** The schema for every string with a length limit (ADR 0049). */
import * as z from 'zod/mini';

/**
 * A string of at most `maxLength` characters. A longer string fails with this one issue: no later
 * check sees it, neither its own nor a check of the object around it. With a plain `z.maxLength`,
 * zod would run them all on the oversized input.
 */
export function boundedString(maxLength: number, message?: string) {
  const params = message === undefined ? { abort: true } : { abort: true, error: message };
  return z.string().check(z.maxLength(maxLength, params));
}
