/**
 * Shared by `restart`, `rollback`, `promote` and `start`, which all change a service's instances.
 */

import type { Command } from 'commander';
import type { ApplyOutcome } from '../../../api/schemas.ts';
import type { ApiClient } from '../../../cli/api/api-client.ts';
import { announceSite, withClient } from '../../../cli/connect.ts';
import type { WaitFlags } from '../../../cli/options.ts';
import { ownService } from '../../../cli/own-service.ts';
import type { Shell } from '../../../cli/shell.ts';

/**
 * Sends a request that changes the service's version, and reports the outcome. `changed` is the
 * text printed after `service/web` if the request had an effect.
 */
export async function updateService(
  { shell, command }: { readonly shell: Shell; readonly command: Command },
  service: string,
  flags: WaitFlags,
  changed: string | ((client: ApiClient, name: string) => Promise<string>),
  send: (client: ApiClient, name: string) => Promise<ApplyOutcome>,
): Promise<void> {
  await withClient(shell, command, async (client) => {
    const name = await ownService(client, service);
    announceSite(shell, client.transport);
    const { effect } = await send(client, name);
    const message = typeof changed === 'string' ? changed : await changed(client, name);
    shell.stdout.write(`service/${name} ${effect === 'unchanged' ? effect : message}\n`);
    if (!flags.wait) return;
    const { runningMessage, waitForServices } = await import('../../../cli/wait-running.ts');
    // At a site, a watch lists a service of the parent under its key.
    const { name: key } = await client.service(name);
    await waitForServices(client, shell, [key], flags.timeout);
    shell.stdout.write(`${await runningMessage(client, name)}\n`);
  });
}
