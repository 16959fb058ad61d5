/** `tendril volume accept-loss VOLUME` */
import type { Command } from 'commander';
import { withClient } from '../../../cli/connect.ts';
import { fullNameIn } from '../../../cli/namespaces.ts';
import { addExamples } from '../../../cli/options.ts';
import type { Shell } from '../../../cli/shell.ts';

export function register(program: Command, shell: Shell): void {
  const group = program
    .command('volume')
    .description(
      'Handles volumes that are missing. To list volumes: tendril get volumes. To delete one: tendril delete volume.',
    );
  const command = group
    .command('accept-loss')
    .description(
      'Gives up the data of a missing volume. Its service then starts with what is in the folder of the volume, or with an empty one. No file is deleted.\n\n' +
        'A node or site that is offline follows when it connects.',
    )
    .argument('<volume>', 'name of the volume, as `tendril get volumes` shows it')
    .option('--on <name>', 'the node or site, if the volume is missing on several');
  addExamples(
    command,
    'tendril volume accept-loss db/data',
    'tendril volume accept-loss db/data --on ulm',
  ).action((volume: string, { on }: { readonly on?: string }, called: Command) =>
    withClient(shell, called, async (client) => {
      const { name } = await client.acceptVolumeLoss(fullNameIn(client, 'volume', volume), on);
      shell.stdout.write(`volume/${name} given up: its service starts without that data\n`);
    }),
  );
}
