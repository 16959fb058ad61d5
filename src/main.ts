/**
 * The entry point of the program. The launcher starts it.
 *
 * The build bundles start.ts twice (ADR 0073). The commands of a node load small modules on first
 * use, which saves memory. All others run from one precompiled script, which saves time.
 */
import { isCalled } from './cli/called-command.ts';
import { loadScript } from './io/load-script.ts';
import { NODE_COMMANDS } from './server/commands.ts';
import type * as Start from './start.ts';

declare const TENDRIL_VERSION: string;
/** The path of the script, relative to this file. */
declare const TENDRIL_COMMANDS_SCRIPT: string;

// Ignore SIGUSR1. By default, Node responds to it by opening a debugger that any local user can
// connect to. Administrators may well send it, because other programs use it to reopen their logs.
process.on('SIGUSR1', () => undefined);

const words = process.argv.slice(2);
const { start } = NODE_COMMANDS.some((command) => isCalled(command, words))
  ? await import('./start.ts')
  : loadScript<typeof Start>(new URL(TENDRIL_COMMANDS_SCRIPT, import.meta.url)).exports;
process.exitCode = await start(words, TENDRIL_VERSION);
