/** `tendril volume accept-loss` and `adopt` */
import type { Command } from 'commander';
import { withClient } from '../../cli/connect.ts';
import { nameOf } from '../../cli/kinds.ts';
import { canAsk, confirmFacts } from '../../cli/manifest/questions.ts';
import { resolveName } from '../../cli/names/resolve-names.ts';
import { fullNameIn } from '../../cli/namespaces.ts';
import { addExamples } from '../../cli/options.ts';
import type { Shell } from '../../cli/shell.ts';
import { scopeOfVolume } from '../../core/access/scopes.ts';

export function addDecisionCommands(group: Command, shell: Shell): void {
  addAcceptLoss(group, shell);
  const adopt = group
    .command('adopt')
    .description(
      'Gives the data of a volume that is no longer mounted to another volume, for example after you have renamed the volume or its service. A rollback takes the data back.\n\n' +
        'An offline node or site applies this when it reconnects.',
    )
    .argument('<old>', 'the volume that has the data')
    .argument('<new>', 'the volume that gets it')
    .option('--on <name>', 'only at this node or site');
  addExamples(adopt, 'tendril volume adopt db/data postgres/data').action(
    (old: string, volume: string, { on }: { readonly on?: string }, called: Command) =>
      withClient(shell, called, async (client) => {
        const from = await resolveName(client, 'volume', old);
        // The new volume may not be listed yet. It comes from the same level as the old one.
        const level =
          from === fullNameIn(client, 'volume', old) ? '' : `.${scopeOfVolume(from).level}`;
        const to = fullNameIn(client, 'volume', volume).replace(/\/(?<!\.\d+\/)/, `${level}/`);
        await client.adoptVolume(to, { from, child: on });
        shell.stdout.write(
          `volume/${nameOf('volume', volume)} gets the data of ${nameOf('volume', old)}\n`,
        );
      }),
  );
}

function addAcceptLoss(group: Command, shell: Shell): void {
  const command = group
    .command('accept-loss')
    .description(
      "Lets services start without a volume that is missing, or that is no longer mounted. They get whatever is in their volume's folder, or an empty volume. No files are deleted.\n\n" +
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
        await client.acceptVolumeLoss(await resolveName(client, 'volume', volume), on);
        shell.stdout.write(
          `volume/${nameOf('volume', volume)} loss accepted: its service starts without that data\n`,
        );
      }),
  );
}
