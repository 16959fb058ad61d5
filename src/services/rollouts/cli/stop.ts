/** `tendril stop SERVICE` */
import type { Command } from 'commander';
import type { ApiClient } from '../../../cli/api/api-client.ts';
import { followFor } from '../../../cli/api/follow.ts';
import { announceSite, withClient } from '../../../cli/connect.ts';
import { HintedError } from '../../../cli/hinted-error.ts';
import { addExamples, timeoutOption } from '../../../cli/options.ts';
import { ownService } from '../../../cli/own-service.ts';
import { printable, type Shell } from '../../../cli/shell.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { ServiceView } from '../../../core/model/views/views.ts';

export function register(program: Command, shell: Shell): void {
  const command = program
    .command('stop')
    .description(
      'Stops a service until `tendril start`, and waits for its programs to exit. ' +
        'The instances keep their nodes, volumes and logs. With --site, only that site stops. ' +
        'An offline site stops when it returns (docs/how-to/stop-and-start.md).',
    )
    .argument('<service>', 'name of the service')
    .addOption(timeoutOption('stop waiting after this time'));
  addExamples(command, 'tendril stop web', 'tendril stop db --site ulm').action(
    (service: string, { timeout }: { readonly timeout: number }, called: Command) =>
      withClient(shell, called, async (client) => {
        const name = await ownService(client, service);
        announceSite(shell, client.transport);
        await client.stop(name);
        const { skipped } = await untilStopped(client, name, timeout);
        shell.stdout.write(`service/${name} stopped\n`);
        for (const reason of skipped?.reasons ?? [])
          shell.stdout.write(`  ${printable(reason)}; it stops when it returns\n`);
      }),
  );
}

async function untilStopped(
  client: ApiClient,
  name: string,
  timeoutMs: number,
): Promise<ServiceView> {
  const { name: key } = await client.service(name);
  for await (const message of followFor(client, ['service'], timeoutMs)) {
    if (message.kind !== 'service' || message.name !== key) continue;
    if (message.view === null) throw new CodedError('not_found', `service ${name}`);
    if (message.view.phase === 'STOPPED') return message.view;
  }
  const hint = `See what still runs: ${client.transport.program} get instances --service ${name}`;
  throw new HintedError(
    'timed_out',
    `${name} has not stopped after ${timeoutMs / 1000} s`,
    [],
    hint,
  );
}
