/** `tendril restart SERVICE | APPLICATION` */
import type { Command } from 'commander';
import {
  addExamples,
  addNowOption,
  addUpdateWaitOptions,
  type UpdateWaitFlags,
} from '../../../cli/options.ts';
import type { Shell } from '../../../cli/shell.ts';
import { changeApplication } from '../../applications/cli/application-client.ts';
import { addTargetArgument } from '../../applications/cli/find-target.ts';
import { updateService } from './update-service.ts';

export function register(program: Command, shell: Shell): void {
  const command = addTargetArgument(program.command('restart')).description(
    'Replaces all instances of a service or an application one at a time, as in a rolling update. ' +
      'If a new instance does not become ready, the remaining old ones keep running. With --site, only that site restarts.',
  );
  addUpdateWaitOptions(addNowOption(command), 'all instances are new');
  addExamples(command, 'tendril restart web', 'tendril restart pos --site ulm --wait').action(
    (words: string[], flags: UpdateWaitFlags, called: Command) =>
      updateService(
        { shell, command: called },
        words,
        flags,
        'restarting',
        (client, { kind, name }) =>
          kind === 'service' ? client.restart(name) : changeApplication(client, name, 'restart'),
      ),
  );
}
