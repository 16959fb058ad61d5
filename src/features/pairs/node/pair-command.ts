/** `tendril pair status | take-over`, which talk to the agent on this box. */
import type { Command } from 'commander';
import { HintedError } from '../../../cli/hinted-error.ts';
import { addExamples } from '../../../cli/options.ts';
import type { Shell } from '../../../cli/shell.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { formatPair, TAKEOVER_RISK } from '../cli/format-pair.ts';
import { callAgent } from './agent-client.ts';

export function register(program: Command, shell: Shell): void {
  const group = program
    .command('pair')
    .description(
      'Commands for the box of a pair that you are logged in to. They work while the site is down. From your desk, use tendril site pair (docs/how-to/pairs.md).',
    );
  addExamples(
    group.command('status').description('Shows the pair as this box sees it.'),
    'sudo tendril pair status',
  ).action(async () => {
    const { pair } = await callAgent('status', {}).catch(explainAbsence);
    if (pair) shell.stdout.write(formatPair(pair));
  });
  addExamples(
    group
      .command('take-over')
      .description(`Starts the site on this box when nothing else can decide. ${TAKEOVER_RISK}`)
      .option('--accept-loss', 'confirm that the other box is off, and may have newer data'),
    'sudo tendril pair take-over --accept-loss',
  ).action(async ({ acceptLoss }: { acceptLoss?: boolean }) => {
    if (!acceptLoss)
      throw new HintedError(
        'invalid_request',
        TAKEOVER_RISK,
        [],
        'To continue, add --accept-loss.',
      );
    await callAgent('takeOver', {}).catch(explainAbsence);
    shell.stdout.write('this box is taking over\n');
  });
}

function explainAbsence(error: unknown): never {
  if (!(error instanceof CodedError && error.code === 'unavailable')) throw error;
  const hint = 'Run this command as root, on a box of a pair whose tendril service is running.';
  throw new HintedError('unavailable', "no pair's agent responds on this machine", [], hint);
}
