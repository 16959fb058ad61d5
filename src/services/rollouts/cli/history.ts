/** `tendril history SERVICE` */
import type { Command } from 'commander';
import { cellContext } from '../../../cli/commands/get.ts';
import { withClient } from '../../../cli/connect.ts';
import { fullNameIn } from '../../../cli/namespaces.ts';
import { addExamples, addOutputOption, type OutputFormat } from '../../../cli/options.ts';
import { gridOf, versionColumns } from '../../../cli/output/columns.ts';
import { formatTable } from '../../../cli/output/table.ts';
import type { Shell } from '../../../cli/shell.ts';

export function register(program: Command, shell: Shell): void {
  const command = program
    .command('history')
    .description(
      'Lists recent versions of a service, oldest first: what changed, and whether it succeeded. ' +
        'To roll back to one of them: tendril rollback SERVICE --to VERSION.',
    )
    .argument('<service>', 'name of the service');
  addOutputOption(command, ['table', 'wide', 'json']);
  addExamples(command, 'tendril history web', 'tendril history web -o wide').action(
    async (service: string, { output }: { readonly output: OutputFormat }, called: Command) => {
      const versions = await withClient(shell, called, (client) =>
        client.versions(fullNameIn(client, 'service', service)),
      );
      if (output === 'json')
        shell.stdout.write(`${JSON.stringify({ items: versions }, null, 2)}\n`);
      else if (versions.length === 0) shell.stderr.write('No versions are stored.\n');
      else
        shell.stdout.write(
          formatTable(gridOf(versionColumns, versions, cellContext(shell, output))),
        );
    },
  );
}
