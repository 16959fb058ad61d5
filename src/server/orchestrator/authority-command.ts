/** `tendril authority` */

import { join } from 'node:path';
import type { Command } from 'commander';
import { FileStore } from '../../adapters/file-store/store.ts';
import { keysOf } from '../../adapters/tls/key-ring.ts';
import { requireLocal } from '../../cli/context/cli-only.ts';
import { addExamples } from '../../cli/options.ts';
import type { Shell } from '../../cli/shell.ts';
import { CodedError } from '../../core/model/errors.ts';
import { addRotationCommands } from '../../services/authority/cli/authority.ts';
import { readText } from '../documents.ts';
import { CA, readCaKey, readReplicaKey } from '../replica/replica-identity.ts';

export function register(program: Command, shell: Shell): void {
  const group = program
    .command('authority')
    .description(
      "Manages the orchestrator's certificate authority (CA) and the keys of its members.",
    );
  addRotationCommands(group, shell);
  const command = group
    .command('key')
    .description(
      'Prints the private key of the CA (PEM) from the disk of a voter, for example to sign the certificate of your own MQTT broker.\n\n' +
        'Keep it secret: with this key, a program can act as any node, user or orchestrator.',
    )
    .option('--data-dir <DIR>', 'data directory of a voter, as with `tendril up`');
  addExamples(
    command,
    'openssl x509 -req -in broker.csr -CA ca.pem -CAkey <(tendril authority key) ...',
  ).action(async ({ dataDir }: { readonly dataDir?: string }) => {
    requireLocal(shell, command, 'tendril authority key');
    const directory = await shell.dataDirectory(dataDir);
    const store = new FileStore(join(directory, 'documents'));
    const key =
      (await readText(store, CA)) === null
        ? null
        : await readCaKey(store, await readReplicaKey(store));
    if (key === null)
      throw new CodedError('not_found', `${directory} has no CA key; only voters have it`);
    shell.stdout.write(keysOf(key)[0] ?? '');
  });
}
