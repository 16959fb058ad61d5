/** Options and helpers shared by the commands for runs. */

import { randomInt } from 'node:crypto';
import { InvalidArgumentError } from 'commander';
import { trimHyphens } from '../../../core/base/ids.ts';

/**
 * Generates a run id by adding a random suffix to the task's name, because the same task can run
 * many times.
 */
export function newRunId(name: string): string {
  const suffix = randomInt(36 ** 6)
    .toString(36)
    .padStart(6, '0');
  return `${trimHyphens(name.slice(0, 56))}-${suffix}`;
}

/** Parses a repeatable `NAME=VALUE` option, as in `-e A=1 -e B=2`. */
export function setOption(
  text: string,
  before: Readonly<Record<string, string>> | undefined,
): Readonly<Record<string, string>> {
  const [name = '', ...value] = text.split('=');
  if (value.length === 0) throw new InvalidArgumentError('Expected NAME=VALUE.');
  return { ...before, [name]: value.join('=') };
}
