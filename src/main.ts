/**
 * The entry point of the program. The launcher starts it.
 *
 * The build bundles start.ts twice (ADR 0003). The commands of a node load small modules on first
 * use, which saves memory. All others run from one precompiled script, which saves time.
 */
import { isCalled } from './cli/called-command.ts';
import { loadScript } from './io/load-script.ts';
import { NODE_COMMANDS, runInsteadOfNode } from './server/commands.ts';
import type * as Start from './start.ts';

declare const TENDRIL_VERSION: string;
/** The path of the script, relative to this file. */
declare const TENDRIL_COMMANDS_SCRIPT: string;

/** The time in which the last output can be written. */
const EXIT_GRACE_MS = 1_000;

// Ignore SIGUSR1. By default, Node responds to it by opening a debugger that any local user can
// connect to. Administrators may well send it, because other programs use it to reopen their logs.
process.on('SIGUSR1', () => undefined);

// A top-level `await` would keep the build from merging chunks. A command whose promise never
// settles lets the process end without a result, which must not look like success.
process.exitCode = 1;
void main(process.argv.slice(2));

async function main(words: readonly string[]): Promise<void> {
  const exitCode = await runInsteadOfNode(words, TENDRIL_VERSION);
  if (exitCode !== null) process.exit(exitCode);
  const isNodeCommand = NODE_COMMANDS.some((command) => isCalled(command, words));
  const { start } = isNodeCommand
    ? await import('./start.ts')
    : loadScript<typeof Start>(new URL(TENDRIL_COMMANDS_SCRIPT, import.meta.url)).exports;
  process.exitCode = await start(words, TENDRIL_VERSION);
  // A start that fails halfway may leave a socket or a timer behind. The process must still exit,
  // or its service manager would consider the node active and never restart it.
  if (isNodeCommand) {
    // A pager may take any time to read the output of a command that has succeeded.
    if (process.exitCode === 0 && process.stdout.writableLength > 0)
      await new Promise((resolve) => process.stdout.write('', resolve));
    setTimeout(() => process.exit(), EXIT_GRACE_MS).unref();
  }
}
