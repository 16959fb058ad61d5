/** `tendril events` */
import type { Command } from 'commander';
import { withClient } from '../connect.ts';
import { addExamples, addOutputOption } from '../options.ts';
import type { Shell } from '../shell.ts';
import { type GetFlags, show } from './get.ts';

export function register(program: Command, shell: Shell): void {
  const command = addOutputOption(program.command('events'), ['table', 'json', 'yaml'])
    .description(
      'Shows recent events, oldest first, including events from before the orchestrator restarted.',
    )
    .option('-A, --all-namespaces', 'show the events of all namespaces')
    .option('-f, --follow', 'print new events until Ctrl-C');
  addExamples(
    command,
    'tendril events -f',
    'tendril events -o json | jq \'.items[] | select(.level == "warning")\'',
  ).action((flags: GetFlags & { readonly follow?: boolean }, called: Command) =>
    withClient(shell, called, (client) =>
      show(shell, client, 'event', [], { ...flags, watch: flags.follow === true }),
    ),
  );
}
