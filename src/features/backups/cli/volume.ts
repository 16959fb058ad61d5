/** `tendril volume` */
import type { Command } from 'commander';
import type { Shell } from '../../../cli/shell.ts';
import { addDecisionCommands } from '../../../data/cli/decisions.ts';
import { addCopyCommands } from './copies/commands.ts';
import { addFileCommands } from './file-commands.ts';
import { addSnapshotCommands } from './snapshot-commands.ts';

export function register(program: Command, shell: Shell): void {
  const group = program
    .command('volume')
    .description(
      'Backs up, restores and inspects the data of services (docs/how-to/backups.md). To list volumes: tendril get volumes. To delete one: tendril delete volume.',
    );
  addSnapshotCommands(group, shell);
  addCopyCommands(group, shell);
  addFileCommands(group, shell);
  addDecisionCommands(group, shell);
}
