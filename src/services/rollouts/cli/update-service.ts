/**
 * Shared by `restart`, `rollback`, `promote` and `start`, which all change the instances of a
 * service or an application.
 */

import type { Command } from 'commander';
import type { ApplyOutcome } from '../../../api/schemas.ts';
import type { ApiClient } from '../../../cli/api/api-client.ts';
import { announceSite, withClient } from '../../../cli/connect.ts';
import type { Reference } from '../../../cli/kinds.ts';
import type { UpdateWaitFlags } from '../../../cli/options.ts';
import type { Shell } from '../../../cli/shell.ts';
import { readApplication } from '../../applications/cli/application-client.ts';
import { findTarget } from '../../applications/cli/find-target.ts';

/**
 * Sends a request that changes the version of the target in `words`, and reports the outcome.
 * `changed` is the text printed after `service/web` if the request had an effect.
 */
export async function updateService(
  { shell, command }: { readonly shell: Shell; readonly command: Command },
  words: readonly string[],
  flags: UpdateWaitFlags,
  changed: string | ((client: ApiClient, target: Reference) => Promise<string>),
  send: (client: ApiClient, target: Reference) => Promise<ApplyOutcome>,
): Promise<void> {
  await withClient(shell, command, async (client) => {
    const target = await findTarget(client, words);
    const { kind, name } = target;
    const before = kind === 'application' ? await readApplication(client, name) : null;
    announceSite(shell, client.transport);
    const { effect } = await send(client, target);
    const message = typeof changed === 'string' ? changed : await changed(client, target);
    shell.stdout.write(`${kind}/${name} ${effect === 'unchanged' ? effect : message}\n`);
    if (!flags.wait) return;
    if (before) {
      const { waitForApplication } = await import('../../applications/cli/wait-for-application.ts');
      const known = before.failedUpdate?.generation;
      shell.stdout.write(
        `${await waitForApplication(client, shell, name, flags.timeout, known)}\n`,
      );
      return;
    }
    const { runningMessage, waitForServices } = await import('../../../cli/wait-running.ts');
    // At a site, a watch lists a service of the parent under its key.
    const { name: key } = await client.service(name);
    await waitForServices(client, shell, [key], flags.timeout);
    shell.stdout.write(`${await runningMessage(client, name)}\n`);
  });
}
