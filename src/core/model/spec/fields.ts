/** Schemas for amounts and commands, which several spec fields share. */

import * as z from 'zod/mini';
import { DURATION_PATTERN, parseDurationMs } from '../../base/duration.ts';
import { boundedString, maxItems } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';
import { BYTES_PATTERN, CORES_PATTERN, parseBytes, parseCores } from '../../base/quantity.ts';
import { forManifests } from '../compatibility.ts';
import { pathSchema } from './paths.ts';

/**
 * Accepts a number, or a string that `parse` converts. `hint` describes valid input in error
 * messages.
 */
export function quantity(
  parse: (text: string) => number | null,
  pattern: RegExp,
  hint: string,
  min: number,
  max: number,
) {
  const number = z
    .number(`expected ${hint}`)
    .check(z.minimum(min, `expected at least ${min}`), z.maximum(max, `expected at most ${max}`));
  const text = z.pipe(
    z.string(),
    z.transform((value: string, context) => {
      const parsed = parse(value);
      if (parsed === null || parsed < min || parsed > max) {
        context.issues.push({ code: 'custom', message: `"${value}" is not ${hint}`, input: value });
        return z.NEVER;
      }
      return parsed;
    }),
  );
  const either = z.union([number, text], `expected ${hint}`);
  // For the OpenAPI document, in which `pattern` applies only to strings.
  z.globalRegistry.add(either, { description: hint, pattern: pattern.source });
  return either;
}

/** Accepts the word `site` for a value that is stored as `cluster`. */
export const siteAsClusterSchema = z.pipe(
  z.literal('site'),
  z.transform(() => 'cluster' as const),
);

export const durationSchema = quantity(
  parseDurationMs,
  DURATION_PATTERN,
  'a duration such as 500ms, 10s, 5m or 1h',
  0,
  365 * 86_400_000,
);
const PERCENT_PATTERN = /^(\d+(?:\.\d+)?)%$/;
export function percentBetween(min: number, max: number) {
  const parse = (text: string) => {
    const amount = PERCENT_PATTERN.exec(text)?.[1];
    return amount === undefined ? null : Number(amount);
  };
  const hint = max === 99 ? 'a percentage such as 90%' : `a percentage from ${min}% to ${max}%`;
  return quantity(parse, PERCENT_PATTERN, hint, min, max);
}
export const percentSchema = percentBetween(1, 99);
export const cpuSchema = quantity(
  parseCores,
  CORES_PATTERN,
  'an amount of CPU such as 0.5 or 250m',
  0,
  1024,
);
export const memorySchema = quantity(
  parseBytes,
  BYTES_PATTERN,
  'an amount of memory such as 64Mi or 1G',
  0,
  2 ** 46,
);

/** A program and its arguments. */
export const words = z
  .array(boundedString(limits.commandWordBytes))
  .check(maxItems(limits.commandWords));

/** The path at which an instance or a task receives a file. */
export const filePathSchema = pathSchema('file', 1024);

const MODE_PATTERN = /^0?[0-7]{3}$/;
const MODE_HINT = 'an octal mode in quotes, such as "0644"';
/** YAML reads an unquoted 0440 as the decimal number 440, which is a valid but different mode. */
const MISREAD_MODES = [400, 440, 444];
const modeSchema = z.union(
  [
    z
      .int()
      .check(
        z.minimum(0, `expected ${MODE_HINT}`),
        z.maximum(0o777, `expected ${MODE_HINT}`),
        forManifests(z.refine((mode) => !MISREAD_MODES.includes(mode), `expected ${MODE_HINT}`)),
      ),
    z.pipe(
      z.string().check(z.regex(MODE_PATTERN, `expected ${MODE_HINT}`)),
      z.transform((text: string) => Number.parseInt(text, 8)),
    ),
  ],
  `expected ${MODE_HINT}`,
);
z.globalRegistry.add(modeSchema, { description: MODE_HINT, pattern: MODE_PATTERN.source });

/** The numeric id of a user or a group. */
export const ownerIdSchema = z.int().check(z.minimum(0), z.maximum(2 ** 31 - 1));

/** The permission bits and the owner of a file. There is no setuid, setgid or sticky bit. */
export const fileAccessFields = {
  mode: z.optional(modeSchema),
  uid: z.optional(ownerIdSchema),
  gid: z.optional(ownerIdSchema),
};

export interface FileAccess {
  readonly mode?: number | undefined;
  readonly uid?: number | undefined;
  readonly gid?: number | undefined;
}

/** Copies the fields that are set, so that the result can override other values. */
export function fileAccessOf({ gid, mode, uid }: FileAccess): FileAccess {
  return {
    ...(mode !== undefined && { mode }),
    ...(uid !== undefined && { uid }),
    ...(gid !== undefined && { gid }),
  };
}

export function hasFileAccess({ gid, mode, uid }: FileAccess): boolean {
  return (mode ?? uid ?? gid) !== undefined;
}

/** The `hostAddress` that closes a container's port to other machines without a firewall. */
export const LOOPBACK_ONLY = '127.0.0.1';

/** Whether the port has a `reach` that the firewall enforces. */
export function isRestricted<Port extends { readonly reach?: string | undefined }>(
  port: Port,
): port is Port & { readonly reach: 'node' | 'services' } {
  return port.reach === 'node' || port.reach === 'services';
}
