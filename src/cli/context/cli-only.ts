/** The `tendril-cli` package has no native modules, so it cannot act as a node (ADR 0015). */
import { type Command, InvalidArgumentError } from 'commander';
import { HintedError } from '../hinted-error.ts';
import type { Shell } from '../shell.ts';

export function isCliOnly({ env }: Pick<Shell, 'env'>): boolean {
  return env.TENDRIL_CLI_ONLY === '1';
}

export function requireFullPackage(shell: Pick<Shell, 'env'>, what: string): void {
  if (!isCliOnly(shell)) return;
  const hint = 'This is only the command line. See docs/how-to/installing.md.';
  throw new HintedError('invalid_request', `${what} needs a full installation on Linux`, [], hint);
}

/** For a command that acts on the files of this machine. */
export function requireLocal(shell: Pick<Shell, 'env'>, command: Command, what: string): void {
  requireFullPackage(shell, what);
  if (command.optsWithGlobals().site !== undefined)
    throw new InvalidArgumentError(`${command.name()} acts only on this machine; omit --site`);
}
