/**
 * Devices as resources: how specs ask for them, and how nodes report them
 * (docs/how-to/host-access.md).
 */
import * as z from 'zod/mini';
import { boundedString } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';

/**
 * The device kinds that nodes detect automatically. Operators declare other kinds with `tendril up
 * --device`.
 */
export const DETECTED_KINDS: readonly string[] = ['gpu', 'camera', 'serial', 'usb'];

/**
 * Matches the name of a device kind. `constructor` is excluded, because kinds are used as object
 * keys, and every object inherits that one.
 */
export const DEVICE_KIND_PATTERN = /^(?!constructor$)[a-z][a-z0-9-]{0,31}$/;
export const DEVICE_KIND_HINT = 'up to 32 lower-case letters, digits and "-", such as camera';

const kindSchema = z
  .string()
  .check(z.regex(DEVICE_KIND_PATTERN, `expected a device kind of ${DEVICE_KIND_HINT}`));

/** A number of devices for each kind, from 1 to `most`. */
export function deviceCountsSchema(most: number) {
  return z
    .record(kindSchema, z.int().check(z.minimum(1), z.maximum(most)))
    .check(
      z.refine(
        (counts) => Object.keys(counts).length <= limits.deviceKinds,
        `expected at most ${limits.deviceKinds} kinds of devices`,
      ),
    );
}
export type DeviceCounts = Readonly<Record<string, number>>;

export const DEVICE_TEXT_LENGTH = 256;
const text = boundedString(DEVICE_TEXT_LENGTH).check(z.regex(/^\P{Cc}*$/u));

/** One device of a node. */
export const deviceReportSchema = z.strictObject({
  kind: kindSchema,
  path: text,
  /** The model name that the kernel reports. May be empty. */
  model: text,
  /** The instance or task that holds the device. Absent if the device is free. */
  user: z.optional(text),
});
export type DeviceReport = z.output<typeof deviceReportSchema>;

/** The environment variable with the paths of an instance's devices of this kind. */
export function deviceVariable(kind: string): string {
  return `DEVICE_${kind.toUpperCase().replaceAll('-', '_')}`;
}
