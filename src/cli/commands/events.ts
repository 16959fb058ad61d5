/** `tendril events` */
import type { Command } from 'commander';
import { withClient } from '../connect.ts';
import { addExamples, addOutputOption, type OutputFormat } from '../options.ts';
import type { Shell } from '../shell.ts';
import { show } from './get.ts';

export function register(program: Command, shell: Shell): void {
  const command = addOutputOption(program.command('events'), ['table', 'json', 'yaml'])
    .description(
      'Shows recent events, oldest first, also those from before a restart of the orchestrator.',
    )
    .option('-f, --follow', 'print new events until Ctrl-C');
  addExamples(
    command,
    'tendril events -f',
    'tendril events -o json | jq \'.items[] | select(.level == "warning")\'',
  ).action((flags: { output: OutputFormat; follow?: boolean }, called: Command) =>
    withClient(shell, called, (client) =>
      show(shell, client, 'event', [], { output: flags.output, watch: flags.follow === true }),
    ),
  );
}
