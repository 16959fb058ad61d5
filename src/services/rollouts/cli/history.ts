/** `tendril history SERVICE | APPLICATION` */

import type { Command } from 'commander';
import { cellContext } from '../../../cli/commands/get.ts';
import { withClient } from '../../../cli/connect.ts';
import { addExamples, addOutputOption, type OutputFormat } from '../../../cli/options.ts';
import { gridOf, versionColumns } from '../../../cli/output/columns.ts';
import { formatJson } from '../../../cli/output/json.ts';
import { formatTable } from '../../../cli/output/table.ts';
import type { Shell } from '../../../cli/shell.ts';
import { readApplication } from '../../applications/cli/application-client.ts';
import { addTargetArgument, findTarget } from '../../applications/cli/find-target.ts';
import { formatHistory } from '../../applications/cli/format-application.ts';

export function register(program: Command, shell: Shell): void {
  const command = addTargetArgument(program.command('history')).description(
    'Lists recent versions of a service or an application, oldest first: what changed, and whether it succeeded. ' +
      'To roll back to one of them: tendril rollback NAME --to VERSION.',
  );
  addOutputOption(command, ['table', 'wide', 'json']);
  addExamples(command, 'tendril history web', 'tendril history app/shop -o wide').action(
    (words: string[], { output }: { readonly output: OutputFormat }, called: Command) =>
      withClient(shell, called, async (client) => {
        const { kind, name } = await findTarget(client, words);
        const context = cellContext(shell, output);
        const print = <View>(items: readonly View[], format: (all: readonly View[]) => string) => {
          if (output === 'json') shell.stdout.write(formatJson({ items }));
          else if (items.length === 0) shell.stderr.write('No versions are stored.\n');
          else shell.stdout.write(format(items));
        };
        if (kind === 'service')
          print(await client.versions(name), (all) =>
            formatTable(gridOf(versionColumns, all, context)),
          );
        else
          print((await readApplication(client, name)).versions, (all) =>
            formatHistory(all, context),
          );
      }),
  );
}
