/** `tendril dashboard` */
import { once } from 'node:events';
import { type Command, InvalidArgumentError } from 'commander';
import { withTransport } from '../connect.ts';
import { DashboardProxy } from '../dashboard/dashboard-proxy.ts';
import { Exit } from '../exit-codes.ts';
import { addExamples } from '../options.ts';
import type { Shell } from '../shell.ts';

export function register(program: Command, shell: Shell): void {
  const command = program
    .command('dashboard')
    .description(
      'Serves the dashboard on 127.0.0.1 until Ctrl-C, and prints a link to it. ' +
        'The page has the permissions of your token (docs/how-to/dashboard.md).',
    )
    .option('--port <port>', 'local port (default: any free port)', parsePort);
  addExamples(command, 'tendril dashboard', 'tendril dashboard --site garching --port 8001');
  command.action(({ port = 0 }: { readonly port?: number }, called: Command) =>
    withTransport(shell, called, async (transport) => {
      // Make a request first, so that a wrong address, token or cluster fails the command instead
      // of showing up in the page.
      await transport.json('GET', '/v1/status');
      shell.stderr.write(
        `Dashboard of ${transport.destination}, until Ctrl-C.\n` +
          'Open this link. Each link works once; a new one is printed after each use.\n',
      );
      const proxy = new DashboardProxy(transport, (link) => shell.stdout.write(`${link}\n`));
      await proxy.open(port);
      if (!transport.ended.aborted) await once(transport.ended, 'abort');
      proxy.close();
      throw new Exit('interrupted');
    }),
  );
}

function parsePort(text: string): number {
  if (/^\d{1,5}$/.test(text) && Number(text) <= 65_535) return Number(text);
  throw new InvalidArgumentError('expected a number from 0 to 65535');
}
