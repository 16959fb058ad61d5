/** `tendril rollback SERVICE | APPLICATION [--to VERSION]` */
import type { Command } from 'commander';
import type { ApiClient } from '../../../cli/api/api-client.ts';
import { unlessForbidden } from '../../../cli/api/unless-forbidden.ts';
import { HintedError } from '../../../cli/hinted-error.ts';
import type { Reference } from '../../../cli/kinds.ts';
import {
  addExamples,
  addUpdateWaitOptions,
  type UpdateWaitFlags,
  wholeNumber,
} from '../../../cli/options.ts';
import type { Shell } from '../../../cli/shell.ts';
import { changeApplication, readApplication } from '../../applications/cli/application-client.ts';
import { addTargetArgument } from '../../applications/cli/find-target.ts';
import { updateService } from './update-service.ts';

interface RollbackFlags extends UpdateWaitFlags {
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

/**
 * A user who has seen an update fail may not know that it has been undone. Another rollback would
 * then also undo the release before it, which has worked.
 */
async function refuseSecondRollback(client: ApiClient, { kind, name }: Reference): Promise<void> {
  const failed = await unlessForbidden(findUndoneUpdate(client, { kind, name }), null);
  if (!failed) return;
  const target = `${kind}/${name}`;
  const { program } = client.transport;
  throw new HintedError(
    'conflict',
    `${target} has already been rolled back automatically`,
    [{ field: '', message: `its last update failed: ${failed.reason}` }],
    `To go back further, add --to with a version from: ${program} history ${target}`,
  );
}

async function findUndoneUpdate(client: ApiClient, { kind, name }: Reference) {
  if (kind === 'service') return (await client.service(name)).failedUpdate;
  const { failedUpdate, owner, services, versions } = await readApplication(client, name);
  if (owner === 'user') return versions.at(-1)?.cause === 'failure' ? failedUpdate : null;
  // The history at a site has only the versions that have worked there.
  const members = await Promise.all(services.map((one) => client.service(one.name)));
  return members.find((one) => one.failedUpdate)?.failedUpdate ?? null;
}

export function register(program: Command, shell: Shell): void {
  const command = addTargetArgument(program.command('rollback'))
    .description(
      'Rolls a service or a whole application back to an earlier version, or aborts a rollout in progress. ' +
        'Instances that already run that version are not replaced. ' +
        'After an automatic rollback, going back further needs --to.',
    )
    .option(
      '--to <version>',
      'VERSION from `tendril history` (default: the last different version that worked)',
      wholeNumber,
    );
  addUpdateWaitOptions(command, 'all instances have that version');
  addExamples(
    command,
    'tendril rollback web',
    'tendril rollback web --to 3 --wait',
    'tendril rollback app/shop --site ulm',
  ).action((words: string[], flags: RollbackFlags, called: Command) => {
    const send = async (client: ApiClient, { kind, name }: Reference) => {
      if (flags.to === undefined) await refuseSecondRollback(client, { kind, name });
      return kind === 'service'
        ? client.rollback(name, flags.to)
        : changeApplication(client, name, 'rollback', flags.to);
    };
    return updateService(
      { shell, command: called },
      words,
      { ...flags, isRollback: true },
      returnMessage,
      send,
    );
  });
}
