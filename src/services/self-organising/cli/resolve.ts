/** `tendril resolve SERVICE --for ADDRESS` */

import type { Command } from 'commander';
import { cellContext } from '../../../cli/commands/get.ts';
import { withClient } from '../../../cli/connect.ts';
import { fullNameIn } from '../../../cli/namespaces.ts';
import { addExamples, addOutputOption, type OutputFormat } from '../../../cli/options.ts';
import { chosenInstanceColumns, gridOf } from '../../../cli/output/columns.ts';
import { formatJson } from '../../../cli/output/json.ts';
import { formatTable } from '../../../cli/output/table.ts';
import { lineWidthOf } from '../../../cli/output/wrap-text.ts';
import type { Shell } from '../../../cli/shell.ts';

interface ResolveFlags {
  readonly for: string;
  readonly output: OutputFormat;
}

export function register(program: Command, shell: Shell): void {
  const command = program
    .command('resolve')
    .description(
      'Shows which instance of a service DNS returns to a user with this address, and why (docs/how-to/self-organising.md).',
    )
    .argument('<service>', 'name of the service')
    .requiredOption('--for <address>', 'address of the user');
  addOutputOption(command, ['table', 'json']);
  addExamples(command, 'tendril resolve web --for 203.0.113.7').action(
    async (service: string, flags: ResolveFlags, called: Command) => {
      const chosen = await withClient(shell, called, (client) =>
        client.resolve(fullNameIn(client, 'service', service), flags.for),
      );
      shell.stdout.write(
        flags.output === 'json'
          ? formatJson(chosen)
          : formatTable(
              gridOf(chosenInstanceColumns, [chosen], cellContext(shell, flags.output)),
              lineWidthOf(shell),
            ),
      );
    },
  );
}
