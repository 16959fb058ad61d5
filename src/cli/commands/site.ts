/** `tendril site list | cordon | uncordon | drain | label | revoke | replace | remove` */
import type { Command } from 'commander';
import { registerChildCommands } from '../child-commands.ts';
import type { Shell } from '../shell.ts';

export function register(program: Command, shell: Shell): void {
  registerChildCommands(program, shell, {
    kind: 'cluster',
    word: 'site',
    description:
      'Manages the sites of this orchestrator. To add a site, create a token with ' +
      '`tendril token create --role site --name NAME`, and run `tendril up --name NAME --parent URL` there.',
    example: 'garching',
  });
}
