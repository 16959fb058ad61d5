/** `tendril cluster list | cordon | uncordon | drain | label | remove` */
import type { Command } from 'commander';
import { registerChildCommands } from '../child-commands.ts';
import type { Shell } from '../shell.ts';

export function register(program: Command, shell: Shell): void {
  registerChildCommands(program, shell, {
    kind: 'cluster',
    word: 'cluster',
    description:
      'Manages regions and micro clouds. Each command works like the one in `tendril site`.',
    example: 'south',
  });
}
