/** `tendril history SERVICE | APPLICATION` */

import type { Command } from 'commander';
import { cellContext } from '../../cli/commands/get.ts';
import { withClient } from '../../cli/connect.ts';
import { addExamples, addOutputOption, type OutputFormat } from '../../cli/options.ts';
import { formatJson } from '../../cli/output/json.ts';
import type { Shell } from '../../cli/shell.ts';
import { readApplication } from '../../services/applications/cli/application-client.ts';
import { addTargetArgument, findTarget } from '../../services/applications/cli/find-target.ts';
import { formatHistory } from './format-history.ts';

export function register(program: Command, shell: Shell): void {
  const command = addTargetArgument(program.command('history')).description(
    'Lists the last 100 releases of a service or an application, oldest first, with its rollbacks, restarts and changes of settings. ' +
      'To roll back to one of them: tendril rollback NAME --to VERSION.',
  );
  addOutputOption(command, ['table', 'wide', 'json']);
  addExamples(command, 'tendril history web', 'tendril history app/shop -o wide').action(
    (words: string[], { output }: { readonly output: OutputFormat }, called: Command) =>
      withClient(shell, called, async (client) => {
        const { kind, name } = await findTarget(client, words);
        const items =
          kind === 'service'
            ? await client.versions(name)
            : (await readApplication(client, name)).versions;
        if (output === 'json') shell.stdout.write(formatJson({ items }));
        else if (items.length === 0) shell.stderr.write('No versions are stored.\n');
        else shell.stdout.write(formatHistory(items, cellContext(shell, output)));
      }),
  );
}
