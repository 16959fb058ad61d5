/** When a site may interrupt its services for an update, and why it has not done so yet. */
import * as z from 'zod/mini';
import { boundedString, maxItems } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';

export const WEEKDAYS = ['mon', 'tue', 'wed', 'thu', 'fri', 'sat', 'sun'] as const;

export function isTimeZone(timeZone: string): boolean {
  try {
    new Intl.DateTimeFormat('en', { timeZone });
    // Newer versions of Node also accept offsets, which would ignore daylight saving time.
    return /^[A-Za-z]/.test(timeZone);
  } catch {
    return false;
  }
}

/** Accepts a zone that only the sender knows, because an invalid message would close the link. */
export const timeZoneNameSchema = boundedString(64).check(z.regex(/^\P{Cc}*$/u));

const timeOfDaySchema = z
  .string()
  .check(z.regex(/^(?:[01]\d|2[0-3]):[0-5]\d$|^24:00$/, 'expected a time of day such as "02:30"'));

const windowSchema = z
  .strictObject({
    /** The days on which the window opens. Every day by default. */
    days: z.optional(
      z
        .array(z.enum(WEEKDAYS))
        .check(
          z.minLength(1, 'is empty, so the window would never open; omit it for every day'),
          maxItems(WEEKDAYS.length),
        ),
    ),
    from: timeOfDaySchema.check(z.refine((time) => time !== '24:00', 'write "00:00" instead')),
    /** A time before `from` is on the next day. */
    to: timeOfDaySchema,
  })
  .check(
    z.refine(({ from, to }) => from !== to, {
      path: ['to'],
      error: 'equals from, so the window would never open; a whole day is "00:00" to "24:00"',
    }),
  );
export type MaintenanceWindow = z.output<typeof windowSchema>;

export const maintenanceWindowsSchema = z
  .array(windowSchema)
  .check(
    z.minLength(1, 'is empty, so no window would ever open; omit it to allow updates at any time'),
    maxItems(limits.maintenanceWindows),
  );

/** Why a site does not activate a version that it has been assigned. */
export const updateHoldSchema = z.strictObject({
  /**
   * `release`: the version has not been released to the site's wave. `parent`: the site has just
   * started or reconnected, and has yet to hear whether the release still stands.
   */
  cause: z.enum(['release', 'parent', 'clock', 'window', 'lock']),
  /** Whether all downloads have finished. */
  isStaged: z.boolean(),
  /** When the next window opens, or the lock expires at the latest. */
  untilMs: z.optional(z.number().check(z.minimum(0), z.maximum(8.64e15))),
  /** For people, such as `till-7.2 holds an update lock: payment`. */
  reason: boundedString(limits.reasonLength).check(
    z.regex(/^\P{Cc}*$/u, 'must not contain control characters'),
  ),
});
export type UpdateHold = z.output<typeof updateHoldSchema>;

/** Why a site allows no upgrade or reboot of its machines now. */
export const machineHoldSchema = z.pick(updateHoldSchema, { reason: true, untilMs: true });
export type MachineHold = z.output<typeof machineHoldSchema>;
