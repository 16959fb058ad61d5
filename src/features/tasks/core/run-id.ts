/** The ids of the runs that clients submit. */
import { trimHyphens } from '../../../core/base/ids.ts';

/** A task can run many times, so its name gets a suffix. `random` is from 0 up to 1. */
export function newRunId(name: string, random: number): string {
  const suffix = Math.floor(random * 36 ** 6).toString(36);
  return `${trimHyphens(name.slice(0, 56))}-${suffix.padStart(6, '0')}`;
}
