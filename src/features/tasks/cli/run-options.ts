/** Options and helpers shared by the commands for runs. */

import { InvalidArgumentError } from 'commander';

/** Parses a repeatable `NAME=VALUE` option, as in `-e A=1 -e B=2`. */
export function setOption(
  text: string,
  before: Readonly<Record<string, string>> | undefined,
): Readonly<Record<string, string>> {
  const [name = '', ...value] = text.split('=');
  if (value.length === 0) throw new InvalidArgumentError('Expected NAME=VALUE.');
  return { ...before, [name]: value.join('=') };
}
