/** `tendril restart SERVICE` */
import type { Command } from 'commander';
import { addExamples, addWaitOptions, type WaitFlags } from '../../../cli/options.ts';
import type { Shell } from '../../../cli/shell.ts';
import { updateService } from './update-service.ts';

export function register(program: Command, shell: Shell): void {
  const command = program
    .command('restart')
    .description(
      'Replaces all instances of a service one at a time, as in a rolling update. ' +
        'If a new instance does not become ready, the remaining old ones keep running. With --site, only that site restarts.',
    )
    .argument('<service>', 'name of the service');
  addWaitOptions(command, 'all instances are new');
  addExamples(command, 'tendril restart web', 'tendril restart pos --site ulm --wait').action(
    (service: string, flags: WaitFlags, called: Command) =>
      updateService({ shell, command: called }, service, flags, 'restarting', (client, name) =>
        client.restart(name),
      ),
  );
}
