/** `tendril rollback SERVICE [--to VERSION]` */
import type { Command } from 'commander';
import type { ApiClient } from '../../../cli/api/api-client.ts';
import { addExamples, addWaitOptions, type WaitFlags, wholeNumber } from '../../../cli/options.ts';
import type { Shell } from '../../../cli/shell.ts';
import { updateService } from './update-service.ts';

interface RollbackFlags extends WaitFlags {
  readonly to?: number;
}

/**
 * Builds the message that names the version being restored, because the user may not have specified
 * one.
 */
async function returnMessage(client: ApiClient, service: string): Promise<string> {
  const present = (await client.versions(service)).find(({ isPresent }) => isPresent);
  return `rolling back to ${present?.change.replace(/^as /, '') ?? 'an earlier version'}`;
}

export function register(program: Command, shell: Shell): void {
  const command = program
    .command('rollback')
    .description(
      'Rolls a service back to an earlier version, or aborts a rollout in progress. ' +
        'Instances that already run that version are not replaced.',
    )
    .argument('<service>', 'name of the service')
    .option(
      '--to <version>',
      'VERSION from `tendril history` (default: the last version that worked)',
      wholeNumber,
    );
  addWaitOptions(command, 'all instances have that version');
  addExamples(command, 'tendril rollback web', 'tendril rollback web --to 3 --wait').action(
    (service: string, flags: RollbackFlags, called: Command) => {
      const send = (client: ApiClient, name: string) => client.rollback(name, flags.to);
      return updateService({ shell, command: called }, service, flags, returnMessage, send);
    },
  );
}
