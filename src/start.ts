/** Runs a command in this process, with the adapters of this machine. */
import { chooseDataDirectory } from './adapters/file-store/choose-directory.ts';
import { runProgram } from './cli/program.ts';
import { processShell } from './cli/shell.ts';
import { NODE_COMMANDS } from './server/commands.ts';

/** Resolves to the exit code. `software` is the version of the program. */
export function start(words: readonly string[], software: string): Promise<number> {
  const shell = processShell({
    software,
    isolation: async () =>
      (await import('./adapters/native/linux/isolation.ts')).detectProtection(),
    python: async () => (await import('./adapters/native/python.ts')).detectPython(),
    restic: async () => (await import('./adapters/native/linux/restic-version.ts')).detectRestic(),
    containers: async (env, directory) =>
      (await import('./server/up/diagnose-containers.ts')).diagnoseContainers(env, directory),
    virtualMachines: async () =>
      (await import('./adapters/native/vm/diagnose-qemu.ts')).diagnoseQemu(),
    latency: async () =>
      (await import('./services/self-organising/node/latency-probe.ts')).detectLatencyProbe(),
    dataDirectory: (option) => chooseDataDirectory({ option, environment: process.env }),
  });
  return runProgram(words, shell, { more: NODE_COMMANDS });
}
