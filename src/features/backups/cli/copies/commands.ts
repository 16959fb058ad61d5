/** `tendril volume key` and `tendril volume forget` */

import type { Command } from 'commander';
import { accept } from '../../../../cli/api/accept.ts';
import { withClient } from '../../../../cli/connect.ts';
import { HintedError } from '../../../../cli/hinted-error.ts';
import { fullNameIn } from '../../../../cli/namespaces.ts';
import { addExamples } from '../../../../cli/options.ts';
import { printable, type Shell } from '../../../../cli/shell.ts';
import { CodedError, withoutTitle } from '../../../../core/model/errors.ts';
import {
  backupKeySchema,
  FORGET_PATH,
  forgottenSchema,
  KEY_PATH,
} from '../../core/copies/schema.ts';
import { forgetLocally } from '../snapshot-commands.ts';
import { withVolumes } from '../volume-client.ts';

export function addCopyCommands(volumeGroup: Command, shell: Shell): void {
  const key = volumeGroup
    .command('key')
    .description(
      "Prints a site's backup key, with which restic and openssl can restore its copies without Tendril.\n\n" +
        'Run it as an administrator at the orchestrator that has the backup store. It is recorded in the audit trail.',
    )
    .option('--on <site>', "the site, such as south/ulm (default: the orchestrator's own nodes)");
  addExamples(key, 'tendril volume key --on ulm').action(
    ({ on = '' }: { readonly on?: string }, called: Command) =>
      withClient(shell, called, async ({ transport }) => {
        const response = await transport.json('POST', KEY_PATH, { body: { site: on } });
        shell.stdout.write(`${printable(accept(backupKeySchema, response).key)}\n`);
      }),
  );

  const forget = volumeGroup
    .command('forget')
    .description(
      "Permanently deletes the copies of a snapshot in this orchestrator's backup store and on its peer nodes.\n\n" +
        'The node that took the snapshot keeps its own. The deletion is recorded in the audit trail.',
    )
    .argument('<name>', 'name of the application, or of a service outside an application')
    .argument('<id>', 'id of the snapshot, or at least its first 8 characters')
    .option('--on <site>', 'the site that took the snapshot, if several have its id')
    .option('--local', 'delete the snapshot on the node that took it, instead of its copies');
  addExamples(forget, 'tendril volume forget shop 4f2a91c7').action(
    (
      name: string,
      id: string,
      { local, on }: { readonly local?: boolean; readonly on?: string },
      called: Command,
    ) =>
      local
        ? withVolumes(shell, called, name, (client) => forgetLocally(shell, client, id))
        : withClient(shell, called, async (client) => {
            const body = { application: fullNameIn(client, 'service', name), id, site: on };
            const forgotten = accept(
              forgottenSchema,
              await client.transport.json('POST', FORGET_PATH, { body }).catch(suggestLocal),
            );
            shell.stdout.write(
              `copies of snapshot ${printable(forgotten.id.slice(0, 8))} deleted\n`,
            );
            for (const problem of forgotten.problems)
              shell.stderr.write(`not searched: ${printable(problem)}\n`);
          }),
  );
}

function suggestLocal(error: unknown): never {
  if (!(error instanceof CodedError && error.code === 'not_found')) throw error;
  const hint = 'If the snapshot is only on the node that took it, add --local.';
  throw new HintedError(error.code, withoutTitle(error.code, error.message), error.details, hint);
}
