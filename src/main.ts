/** The entry point of the program. The launcher starts it. */
import { chooseDataDirectory } from './adapters/file-store/choose-directory.ts';
import { runProgram } from './cli/program.ts';
import { processShell } from './cli/shell.ts';
import { NODE_COMMANDS } from './server/commands.ts';

declare const TENDRIL_VERSION: string;

// Ignore SIGUSR1. By default, Node responds to it by opening a debugger that any local user can
// connect to. Administrators may well send it, because other programs use it to reopen their logs.
process.on('SIGUSR1', () => undefined);

process.exitCode = await runProgram(
  process.argv.slice(2),
  processShell({
    software: TENDRIL_VERSION,
    storedDecisions: async (directory) =>
      (await import('./services/scheduling/node/stored-decisions.ts')).readStoredDecisions(
        directory,
      ),
    isolation: async () =>
      (await import('./adapters/native/linux/isolation.ts')).detectProtection(),
    python: async () => (await import('./adapters/native/python.ts')).detectPython(),
    containers: async (env) =>
      (await import('./adapters/docker/engine/diagnose-engine.ts')).diagnoseEngine(env),
    virtualMachines: async () =>
      (await import('./adapters/native/vm/diagnose-qemu.ts')).diagnoseQemu(),
    latency: async () =>
      (await import('./services/self-organising/node/latency-probe.ts')).detectLatencyProbe(),
    dataDirectory: (option) => chooseDataDirectory({ option, environment: process.env }),
  }),
  { more: NODE_COMMANDS },
);
