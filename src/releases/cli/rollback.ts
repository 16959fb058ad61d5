/** `tendril rollback SERVICE | APPLICATION [--to VERSION]` */

import { type Command, InvalidArgumentError } from 'commander';
import type { ApplyOutcome } from '../../api/schemas.ts';
import type { ApiClient } from '../../cli/api/api-client.ts';
import { unlessForbidden } from '../../cli/api/unless-forbidden.ts';
import type { Reference } from '../../cli/kinds.ts';
import {
  addExamples,
  addUpdateWaitOptions,
  addYesOption,
  type UpdateWaitFlags,
} from '../../cli/options.ts';
import type { Shell } from '../../cli/shell.ts';
import {
  changeApplication,
  readApplication,
} from '../../services/applications/cli/application-client.ts';
import { addTargetArgument } from '../../services/applications/cli/find-target.ts';
import { updateService } from '../../services/rollouts/cli/update-service.ts';
import { parseReleaseChoice, RELEASE_CHOICE_HINT } from '../core/release-choice.ts';
import { readHistory } from './history.ts';

interface RollbackFlags extends UpdateWaitFlags {
  readonly to?: number | string;
}

/** The orchestrator chooses the release, so the command asks which one it has restored. */
async function describeResult(
  client: ApiClient,
  { kind, name }: Reference,
  effect: ApplyOutcome['effect'],
  to: RollbackFlags['to'],
): Promise<string> {
  const describe = (version?: number) => (version ? `version ${version}` : 'an earlier version');
  if (effect !== 'unchanged' && typeof to === 'number') return `rolling back to ${describe(to)}`;
  if (effect !== 'unchanged') {
    // A site that holds a later release shows the one that it leaves until the switch begins.
    const rows = await unlessForbidden(readHistory(client, { kind, name }), []);
    return `rolling back to ${describe(rows.findLast(({ sameAs }) => sameAs)?.sameAs)}`;
  }
  const reading =
    kind === 'service'
      ? client.service(name).then(({ generation }) => generation)
      : readApplication(client, name).then(({ version }) => version);
  const current = describe(await unlessForbidden(reading, 0));
  return to === undefined
    ? `unchanged: it has already been rolled back to ${current}; to go back further, add --to`
    : `unchanged: it is already on ${current}`;
}

/** The orchestrator does not know the user's time zone, so a date is sent as an instant. */
function readChoice(text: string): number | string {
  const choice = parseReleaseChoice(text, Temporal.Now.timeZoneId());
  if (choice === undefined) throw new InvalidArgumentError(RELEASE_CHOICE_HINT);
  if (typeof choice === 'number') return choice;
  return 'atMs' in choice ? new Date(choice.atMs).toISOString() : choice.commit;
}

export function register(program: Command, shell: Shell): void {
  const command = addTargetArgument(program.command('rollback'))
    .description(
      'Rolls a service or a whole application back to an earlier version, or aborts a rollout in progress. ' +
        'Instances that already run that version are not replaced. ' +
        'Repeating a rollback changes nothing; to go back further, add --to.',
    )
    .option(
      '--to <version>',
      'a VERSION, a commit or a date from `tendril history` (default: the last release that worked)',
      readChoice,
    );
  addUpdateWaitOptions(addYesOption(command), 'all instances have that version');
  addExamples(
    command,
    'tendril rollback web',
    'tendril rollback web --to 3 --wait',
    'tendril rollback app/shop --to 2027-01-04',
    'tendril rollback app/shop --site ulm',
  ).action((words: string[], flags: RollbackFlags, called: Command) => {
    const send = (client: ApiClient, { kind, name }: Reference) =>
      kind === 'service'
        ? client.rollback(name, flags.to)
        : changeApplication(client, name, 'rollback', flags.to);
    return updateService(
      { shell, command: called },
      words,
      { ...flags, isRollback: true },
      (client, target, effect) => describeResult(client, target, effect, flags.to),
      send,
    );
  });
}
