/** `tendril stop SERVICE | APPLICATION` */
import type { Command } from 'commander';
import type { ApiClient } from '../../../cli/api/api-client.ts';
import { followFor } from '../../../cli/api/follow.ts';
import { confirmStopsAtAllSites } from '../../../cli/confirm/confirm-deletion.ts';
import { announceSite, withClient } from '../../../cli/connect.ts';
import { HintedError } from '../../../cli/hinted-error.ts';
import { addExamples, timeoutOption } from '../../../cli/options.ts';
import { printable, type Shell } from '../../../cli/shell.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { ServiceView } from '../../../core/model/views/views.ts';
import { changeApplication, listServices } from '../../applications/cli/application-client.ts';
import { addTargetArgument, findTarget } from '../../applications/cli/find-target.ts';

export function register(program: Command, shell: Shell): void {
  const command = addTargetArgument(program.command('stop'))
    .description(
      'Stops a service or an application until `tendril start`, and waits for its programs to exit. ' +
        'The instances keep their nodes, volumes and logs. With --site, only that site stops. ' +
        'An offline site stops when it returns (docs/how-to/applications.md).',
    )
    .option('-y, --yes', 'do not ask before stopping every site')
    .addOption(timeoutOption('stop waiting after this time'));
  addExamples(command, 'tendril stop web', 'tendril stop db --site ulm').action(
    (
      words: string[],
      flags: { readonly timeout: number; readonly yes?: boolean },
      called: Command,
    ) =>
      withClient(shell, called, async (client) => {
        const { kind, name } = await findTarget(client, words);
        await confirmStopsAtAllSites({ client, shell }, [{ kind, name }], flags);
        announceSite(shell, client.transport);
        await (kind === 'service' ? client.stop(name) : changeApplication(client, name, 'stop'));
        const names = kind === 'service' ? [name] : await listServices(client, name);
        const views = await untilStopped(client, names, flags.timeout);
        shell.stdout.write(`${kind}/${name} stopped\n`);
        for (const reason of new Set(views.flatMap(({ skipped }) => skipped?.reasons ?? [])))
          shell.stdout.write(`  ${printable(reason)}; it stops when it returns\n`);
      }),
  );
}

async function untilStopped(
  client: ApiClient,
  names: readonly string[],
  timeoutMs: number,
): Promise<ServiceView[]> {
  const stopped: ServiceView[] = [];
  const open = new Set(names);
  if (open.size === 0) return stopped;
  for await (const message of followFor(client, ['service'], timeoutMs)) {
    if (message.kind !== 'service' || !open.has(message.name)) continue;
    if (message.view === null) throw new CodedError('not_found', `service ${message.name}`);
    if (message.view.phase !== 'STOPPED') continue;
    stopped.push(message.view);
    open.delete(message.name);
    if (open.size === 0) return stopped;
  }
  const [name] = open;
  const hint = `See what still runs: ${client.transport.program} get instances --service ${name}`;
  throw new HintedError(
    'timed_out',
    `${name} has not stopped after ${timeoutMs / 1000} s`,
    [],
    hint,
  );
}
