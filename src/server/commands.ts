/** The commands that need the code of a node. src/start.ts adds them to the client commands. */
import type { CommandEntry } from '../cli/command-list.ts';
import { UP_FEATURES } from '../features/up.ts';

export const NODE_COMMANDS: readonly CommandEntry[] = [
  {
    name: 'up',
    group: 'Most used:',
    summary: 'start a node on this machine',
    isLocal: true,
    load: () => import('./up/up-command.ts'),
  },
  ...UP_FEATURES.flatMap(({ commands = [] }) => commands),
  {
    name: 'decisions',
    group: 'Inspect:',
    summary: 'show and verify placement decisions',
    load: () => import('../services/scheduling/node/decisions-command.ts'),
  },
  {
    name: 'recover',
    group: 'Recovery and certificates:',
    summary: 'continue with one replica after losing quorum',
    isLocal: true,
    load: () => import('./replica/recover-command.ts'),
  },
  {
    name: 'authority',
    group: 'Recovery and certificates:',
    summary: 'rotate the CA and the keys of all members',
    load: () => import('./orchestrator/authority-command.ts'),
  },
];

/** Resolves to an exit code if a feature has run `tendril up` in its own way, and else to null. */
export async function runInsteadOfNode(
  words: readonly string[],
  software: string,
): Promise<number | null> {
  for (const feature of words[0] === 'up' ? UP_FEATURES : []) {
    const exitCode = (await feature.runInstead?.(words, software)) ?? null;
    if (exitCode !== null) return exitCode;
  }
  return null;
}
