/** `tendril volume accept-loss VOLUME` */
import type { Command } from 'commander';
import { withClient } from '../../cli/connect.ts';
import { canAsk, confirmFacts } from '../../cli/manifest/questions.ts';
import { fullNameIn } from '../../cli/namespaces.ts';
import { addExamples } from '../../cli/options.ts';
import type { Shell } from '../../cli/shell.ts';

export function addAcceptLoss(group: Command, shell: Shell): void {
  const command = group
    .command('accept-loss')
    .description(
      "Accepts the loss of a missing volume. Its service then starts with whatever is in the volume's folder, or with an empty volume. No files are deleted.\n\n" +
        'An offline node or site applies this when it reconnects.',
    )
    .argument('<volume>', 'name of the volume, as `tendril get volumes` shows it')
    .option('--on <name>', 'the node or site, if the volume is missing on several')
    .option('-y, --yes', 'do not ask for confirmation');
  addExamples(
    command,
    'tendril volume accept-loss db/data',
    'tendril volume accept-loss db/data --on ulm',
  ).action(
    (volume: string, { on, yes }: { readonly on?: string; readonly yes?: true }, called: Command) =>
      withClient(shell, called, async (client) => {
        const facts = [
          `Services will start without the data of ${volume}.`,
          'If there is a backup, use tendril volume restore instead.',
        ];
        if (!yes && canAsk(shell)) await confirmFacts(shell, facts);
        const { name } = await client.acceptVolumeLoss(fullNameIn(client, 'volume', volume), on);
        shell.stdout.write(`volume/${name} loss accepted: its service starts without that data\n`);
      }),
  );
}
