/** `tendril rollout status | pause | resume | promote | skip | abort | pin | unpin` */

import { type Command, InvalidArgumentError } from 'commander';
import { cellContext } from '../../../cli/commands/get.ts';
import { withClient } from '../../../cli/connect.ts';
import type { NowFlag, OutputFormat, UpdateWaitFlags } from '../../../cli/options.ts';
import {
  addExamples,
  addNowOption,
  addOutputOption,
  addUpdateWaitOptions,
  addYesOption,
  wholeNumber,
} from '../../../cli/options.ts';
import { formatJson } from '../../../cli/output/json.ts';
import type { Shell } from '../../../cli/shell.ts';
import { addTargetArgument, findTarget } from '../../applications/cli/find-target.ts';
import { updateService } from '../../rollouts/cli/update-service.ts';
import { formatRollout, formatRollouts } from './format-rollout.ts';
import { listRollouts, readRollout, steerRollout } from './rollout-client.ts';

const ACTIONS = [
  ['pause', 'paused', 'Holds the version at all sites that have not activated it yet.'],
  ['resume', 'resumed', 'Continues a paused or halted rollout, and accepts the known failures.'],
  [
    'promote',
    'promoted',
    'Approves the next wave, ends the soak time of the current one, or promotes a canary.',
  ],
  [
    'skip',
    'continues',
    'Continues without the sites that went silent during their switch, or else ends the current wave.',
  ],
  [
    'abort',
    'rolling back',
    'Returns all sites to the last version that worked, without waiting for windows.',
  ],
] as const;

export function register(program: Command, shell: Shell): void {
  const rollout = program
    .command('rollout')
    .description(
      'Shows and steers how a version of an application or a service reaches its sites.',
    );
  registerStatus(rollout, shell);
  for (const [action, done, description] of ACTIONS) {
    const command = addTargetArgument(rollout.command(action)).description(description);
    if (action === 'abort') addYesOption(command);
    if (action === 'resume' || action === 'promote')
      addUpdateWaitOptions(addNowOption(command), 'all instances have the new version');
    addExamples(command, `tendril rollout ${action} shop`).action(
      (words: string[], flags: UpdateWaitFlags & NowFlag, called: Command) =>
        updateService({ shell, command: called }, words, flags, done, (client, target) =>
          steerRollout(client, target, action),
        ),
    );
  }
  registerPins(program, rollout, shell);
}

function registerStatus(rollout: Command, shell: Shell): void {
  const command = rollout
    .command('status')
    .description('Lists the rollouts, or shows the waves of one, and why each of its sites waits.')
    .argument('[target...]', 'service or application');
  addOutputOption(command, ['table', 'wide', 'json']);
  addExamples(command, 'tendril rollout status', 'tendril rollout status shop -o json').action(
    (words: string[], { output }: { readonly output: OutputFormat }, called: Command) =>
      withClient(shell, called, async (client) => {
        const context = cellContext(shell, output);
        const view =
          words.length > 0
            ? await readRollout(client, await findTarget(client, words))
            : { items: await listRollouts(client) };
        if (output === 'json') shell.stdout.write(formatJson(view));
        else if (!('items' in view)) shell.stdout.write(formatRollout(view, context));
        else if (view.items.length === 0) shell.stderr.write('There are no rollouts.\n');
        else shell.stdout.write(formatRollouts(view.items, context));
      }),
  );
}

function registerPins(program: Command, rollout: Command, shell: Shell): void {
  const pin = addTargetArgument(rollout.command('pin'))
    .description('Keeps the site named by --site on one version, until it is unpinned.')
    .option('--version <number>', 'from tendril history; by default, the running one', wholeNumber);
  const unpin = addTargetArgument(rollout.command('unpin')).description(
    'Lets the site named by --site follow the rollout again.',
  );
  for (const [command, action] of [
    [pin, 'pin'],
    [unpin, 'unpin'],
  ] as const)
    addExamples(addYesOption(command), `tendril rollout ${action} shop --site ulm`).action(
      (words: string[], { version }: { readonly version?: number }, called: Command) => {
        const { site } = program.opts<{ site?: string }>();
        if (!site) throw new InvalidArgumentError('Name the site with --site.');
        // The pin is stored where the application was applied, so the request is not forwarded.
        program.setOptionValue('site', undefined);
        return updateService(
          { shell, command: called },
          words,
          {},
          `${action}ned at ${site}`,
          (client, target) => steerRollout(client, target, action, { site, version }),
        );
      },
    );
}
