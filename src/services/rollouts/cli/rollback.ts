/** `tendril rollback SERVICE | APPLICATION [--to VERSION]` */
import type { Command } from 'commander';
import type { ApiClient } from '../../../cli/api/api-client.ts';
import type { Reference } from '../../../cli/kinds.ts';
import { addExamples, addWaitOptions, type WaitFlags, wholeNumber } from '../../../cli/options.ts';
import type { Shell } from '../../../cli/shell.ts';
import { changeApplication, readApplication } from '../../applications/cli/application-client.ts';
import { addTargetArgument } from '../../applications/cli/find-target.ts';
import { updateService } from './update-service.ts';

interface RollbackFlags extends WaitFlags {
  readonly to?: number;
}

/**
 * Builds the message that names the version being restored, because the user may not have specified
 * one.
 */
async function returnMessage(client: ApiClient, { kind, name }: Reference): Promise<string> {
  if (kind === 'application') {
    const { sameAs } = (await readApplication(client, name)).versions.at(-1) ?? {};
    return `rolling back to ${sameAs === undefined ? 'an earlier version' : `version ${sameAs}`}`;
  }
  const present = (await client.versions(name)).find(({ isPresent }) => isPresent);
  return `rolling back to ${present?.change.replace(/^as /, '') ?? 'an earlier version'}`;
}

export function register(program: Command, shell: Shell): void {
  const command = addTargetArgument(program.command('rollback'))
    .description(
      'Rolls a service or a whole application back to an earlier version, or aborts a rollout in progress. ' +
        'Instances that already run that version are not replaced.',
    )
    .option(
      '--to <version>',
      'VERSION from `tendril history` (default: the last version that worked)',
      wholeNumber,
    );
  addWaitOptions(command, 'all instances have that version');
  addExamples(
    command,
    'tendril rollback web',
    'tendril rollback web --to 3 --wait',
    'tendril rollback app/shop --site ulm',
  ).action((words: string[], flags: RollbackFlags, called: Command) => {
    const send = (client: ApiClient, { kind, name }: Reference) =>
      kind === 'service'
        ? client.rollback(name, flags.to)
        : changeApplication(client, name, 'rollback', flags.to);
    return updateService({ shell, command: called }, words, flags, returnMessage, send);
  });
}
