/** `tendril node list | cordon | uncordon | drain | promote | demote | remove` */
import type { Command } from 'commander';
import { registerChildCommands } from '../child-commands.ts';
import type { Shell } from '../shell.ts';

export function register(program: Command, shell: Shell): void {
  registerChildCommands(program, shell, {
    kind: 'node',
    word: 'node',
    description: 'Manages the nodes of this orchestrator. A node at a site is SITE/NODE.',
    example: 'garching/n2',
  });
}
