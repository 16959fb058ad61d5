/** `tendril promote SERVICE` */
import type { Command } from 'commander';
import { checkPrefix, expandMember, nameOf } from '../../../cli/kinds.ts';
import { addExamples, addUpdateWaitOptions, type UpdateWaitFlags } from '../../../cli/options.ts';
import type { Shell } from '../../../cli/shell.ts';
import { updateService } from './update-service.ts';

export function register(program: Command, shell: Shell): void {
  const command = program
    .command('promote')
    .description(
      'Continues a rollout that is paused after its canary instance (`update.strategy: canary`). ' +
        'To abort the rollout instead: tendril rollback SERVICE.',
    )
    .argument('<service>', 'name of the service');
  addUpdateWaitOptions(command, 'all instances have the new version');
  addExamples(command, 'tendril promote web --wait').action(
    (service: string, flags: UpdateWaitFlags, called: Command) =>
      updateService(
        { shell, command: called },
        [asService(service)],
        flags,
        'is updated',
        (client, { name }) => client.promote(name),
      ),
  );
}

function asService(written: string): string {
  const text = expandMember(written);
  checkPrefix(text, ['service']);
  return `service/${nameOf('service', text)}`;
}
