/** Tells a machine that keeps its time without power from one that only guesses it at boot. */
import { join } from 'node:path';
import { CLOCK_SKEW_MAX_MS } from '../../core/base/clock-history.ts';
import { namesIn, textOf } from './system-files.ts';

/**
 * Whether a real-time clock shows the system's time. One without a battery starts in 1970, and the
 * kernel sets it only after NTP has synchronised (Documentation/ABI/testing/sysfs-class-rtc).
 */
export function hasHardwareClock(nowMs: number, devices = '/sys/class/rtc'): boolean {
  return namesIn(devices)
    .map((name) => Number(textOf(join(devices, name, 'since_epoch'))) * 1000)
    .some((hardwareMs) => Math.abs(hardwareMs - nowMs) <= CLOCK_SKEW_MAX_MS);
}
