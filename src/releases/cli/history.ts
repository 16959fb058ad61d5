/** `tendril history SERVICE | APPLICATION` */

import type { Command } from 'commander';
import type { ApiClient } from '../../cli/api/api-client.ts';
import { cellContext } from '../../cli/commands/get.ts';
import { withClient } from '../../cli/connect.ts';
import type { Reference } from '../../cli/kinds.ts';
import { addExamples, addOutputOption, type OutputFormat } from '../../cli/options.ts';
import { formatJson } from '../../cli/output/json.ts';
import type { Shell } from '../../cli/shell.ts';
import { readApplication } from '../../services/applications/cli/application-client.ts';
import { addTargetArgument, findTarget } from '../../services/applications/cli/find-target.ts';
import { formatHistory } from './format-history.ts';

export async function readHistory(client: ApiClient, { kind, name }: Reference) {
  return kind === 'service'
    ? client.versions(name)
    : (await readApplication(client, name)).versions;
}

export function register(program: Command, shell: Shell): void {
  const command = addTargetArgument(program.command('history')).description(
    'Lists the last 100 releases of a service or an application, oldest first, with its rollbacks, restarts and changes of settings. ' +
      'To roll back to one of them: tendril rollback NAME --to VERSION.',
  );
  addOutputOption(command, ['table', 'wide', 'json']);
  addExamples(command, 'tendril history web', 'tendril history app/shop -o wide').action(
    (words: string[], { output }: { readonly output: OutputFormat }, called: Command) =>
      withClient(shell, called, async (client) => {
        const items = await readHistory(client, await findTarget(client, words));
        if (output === 'json') shell.stdout.write(formatJson({ items }));
        else if (items.length === 0) shell.stderr.write('No versions are stored.\n');
        else shell.stdout.write(formatHistory(items, cellContext(shell, output)));
      }),
  );
}
