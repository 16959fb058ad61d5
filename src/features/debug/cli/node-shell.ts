/** `tendril node shell NODE [-- COMMAND]` */
import type { Command } from 'commander';
import { inCluster } from '../../../cli/api/in-cluster.ts';
import { withClient } from '../../../cli/connect.ts';
import { Exit } from '../../../cli/exit-codes.ts';
import { nameOf } from '../../../cli/kinds.ts';
import { addExamples } from '../../../cli/options.ts';
import type { Shell } from '../../../cli/shell.ts';
import { DebugClient } from './debug-client.ts';
import { attach, type ExecFlags, queryOf } from './exec.ts';

export function register(group: Command, shell: Shell): void {
  const command = group
    .command('shell')
    .description(
      'Opens a shell or runs a command on the node, as the user of tendril. Needs the permission nodes.shell, and is audited. The command is killed when the connection closes (docs/how-to/os-updates.md).',
    )
    .usage('[options] <name> [-- <command...>]')
    .argument('<name>', 'name of the node')
    .argument('[command...]', 'the program and its arguments (default: a login shell)')
    .option('-i, --stdin', 'pass standard input to the command')
    .option('-t, --tty', 'allocate a terminal for the command');
  addExamples(command, 'tendril node shell ulm/ulm', 'tendril node shell ulm/ulm -- df -h').action(
    async (written: string, words: string[], given: ExecFlags, called: Command) => {
      const flags =
        words.length > 0
          ? given
          : { stdin: true, tty: given.tty ?? shell.stdin.setRawMode !== undefined };
      const exitCode = await withClient(shell, called, (client) => {
        const cluster = [...client.transport.cluster, ...nameOf('node', written).split('/')];
        const node = cluster.pop() ?? written;
        const query = queryOf(shell, words, flags);
        return inCluster(client, cluster, async ({ transport }) =>
          attach(shell, await DebugClient.open(transport, node, 'shell', query), flags),
        );
      });
      if (exitCode !== 0) throw new Exit(exitCode);
    },
  );
}
