/** The serial numbers by which Sites recognise their boxes (ADR 0015). */
import * as z from 'zod/mini';

export const MAC_PATTERN = /^[0-9a-f:]{17}$/;

/** Parsed to lower case, because labels and firmware often differ in case. */
export const serialSchema = z
  .string('expected a string; put a number in quotes')
  .check(
    z.regex(/^[!-~][ -~]{0,63}$/, 'expected 1 to 64 printable ASCII characters'),
    z.toLowerCase(),
  );

/** The end of the day `until`, in UTC. */
export function deadlineMsOf({ until }: { readonly until: string }): number {
  return Date.parse(until) + 86_400_000;
}
