/**
 * The versions of other programs that work with Tendril. The table is JSON, so that the scripts
 * that build the packages can read it too. The bounds come from crun's NEWS, and from the
 * CHANGELOG.md of runc and restic.
 */
import { isNewer } from '../versions.ts';
import OLDEST from './oldest-versions.json' with { type: 'json' };

export type ProgramName = keyof typeof OLDEST;

/** For example, `crun 1.4 or newer`. */
export function describeRequirement(name: ProgramName): string {
  return `${name} ${OLDEST[name].version} or newer`;
}

/**
 * Says why a program is too old, or returns null. `output` is what the program prints as its
 * version. A build that does not know its version is accepted.
 */
export function explainTooOld(name: ProgramName, output: string): string | null {
  const { reason, version: oldest } = OLDEST[name];
  const found = findVersion(output);
  if (found === undefined || !isNewer(oldest, found)) return null;
  return `${describeRequirement(name)} (found ${found}; ${reason})`;
}

/** Skips the versions of the compiler and the libraries, which follow the program's own. */
export function findVersion(output: string): string | undefined {
  return /^(?:\w+ (?:version )?)?v?(\d+(?:\.\d+)+)/.exec(output)?.[1];
}
