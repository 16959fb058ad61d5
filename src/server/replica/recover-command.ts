/** `tendril recover` */
import type { Command } from 'commander';
import { Exit } from '../../cli/exit-codes.ts';
import { addExamples } from '../../cli/options.ts';
import type { Shell } from '../../cli/shell.ts';
import { recover } from './recover.ts';

interface Flags {
  readonly dataDir?: string;
  readonly confirm?: string;
}

export function register(program: Command, shell: Shell): void {
  const command = program
    .command('recover')
    .description(
      'Makes one replica the only one, after a majority of the voters is permanently lost. Stop this replica first.\n\n' +
        'Changes that only the other replicas had are lost. The others must never start again with their data: ' +
        'delete their data directories.',
    )
    .option('--data-dir <DIR>', 'data directory of the replica, as with `tendril up`')
    .option('--confirm <NAME>', 'name of the replica; without it, the command only shows its plan');
  addExamples(command, 'tendril recover', 'tendril recover --confirm n2 && tendril up').action(
    async ({ dataDir, confirm }: Flags) => {
      const directory = await shell.dataDirectory(dataDir);
      const plan = await recover(directory, { confirmed: confirm ?? null, nowMs: Date.now() });
      const others = plan.group.filter((name) => name !== plan.name);
      if (plan.isAlone) {
        shell.stdout.write(
          `${plan.name} is the only replica of its orchestrator, so there is nothing to recover from.\n`,
        );
        return;
      }
      if (confirm === undefined) {
        shell.stdout.write(
          `${plan.name} has the log up to entry ${plan.lastIndex}. Its replicas: ${plan.group.join(', ')}.\n` +
            `It would continue alone, without ${others.join(', ')}. Changes that only they have are lost. Instances keep running.\n\n` +
            `Choose the replica with the highest entry. The others must never start again with their data.\n` +
            `Then: tendril recover --confirm ${plan.name}\n`,
        );
        throw new Exit('failed');
      }
      shell.stdout.write(
        `${plan.name} is now the only replica. Start it: tendril up\n` +
          `Delete the data directories of ${others.join(', ')}. Then they can join again as new replicas.\n`,
      );
    },
  );
}
