/** `tendril secret encrypt` and `tendril secret public-key` */
import { isUtf8 } from 'node:buffer';
import { type Command, InvalidArgumentError } from 'commander';
import { accept } from '../../../cli/api/accept.ts';
import { chooseNamespace, withTransport } from '../../../cli/connect.ts';
import { readBounded } from '../../../cli/manifest/read-manifests.ts';
import { addExamples } from '../../../cli/options.ts';
import { printable, type Shell } from '../../../cli/shell.ts';
import { UploadGuard } from '../../../cli/upload-guard.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { fullName } from '../../../core/base/namespaces.ts';
import { fullNameSchema } from '../../../core/model/names.ts';
import { encryptValue } from '../../../formats/encrypted-values.ts';
import { publicKeyResponseSchema } from '../api/schemas.ts';

export function register(program: Command, shell: Shell): void {
  const secret = program
    .command('secret')
    .description(
      'Encrypts values for secrets. To create or change a secret, apply a Secret or use `tendril set` (docs/how-to/settings.md).',
    );
  const encrypt = secret
    .command('encrypt')
    .summary('encrypt a value from standard input')
    .description(
      'Encrypts standard input, so that only the orchestrator can read it. Use the output as a value of a Secret, or as a variable or secret of a Compose project.\n\n' +
        'The line break at the end of a single line is removed.',
    )
    .argument('<name>', 'the application or secret that may use the value')
    .option('--public-key <key>', 'use this key instead of connecting to the orchestrator');
  addExamples(
    encrypt,
    'openssl rand -hex 16 | tendril secret encrypt shop',
    'tendril secret encrypt shop < tls.key > tls.key.enc',
  ).action(async (name: string, flags: { readonly publicKey?: string }, called: Command) => {
    if (!fullNameSchema.safeParse(name).success)
      throw new InvalidArgumentError('Expected the name of an application or a secret.');
    const owner = fullName(name, await chooseNamespace(shell, called));
    const publicKey = flags.publicKey ?? (await readPublicKey(shell, called));
    shell.stdout.write(`${encryptValue(publicKey, owner, await readValue(shell, called))}\n`);
  });
  const show = secret
    .command('public-key')
    .summary("print the orchestrator's public key")
    .description('Prints the key with which anyone can encrypt values for this orchestrator.');
  addExamples(show, 'tendril secret public-key').action(async (_flags: object, called: Command) => {
    shell.stdout.write(`${printable(await readPublicKey(shell, called))}\n`);
  });
}

async function readPublicKey(shell: Shell, command: Command): Promise<string> {
  const response = await withTransport(shell, command, (api) =>
    api.json('GET', '/v1/encryption-key'),
  );
  return accept(publicKeyResponseSchema, response).publicKey;
}

async function readValue(shell: Shell, command: Command): Promise<string> {
  if (shell.stdin.setRawMode) shell.stderr.write('Enter the value, then press Ctrl-D.\n');
  const bytes = await readBounded(shell.stdin, 'stdin', limits.secretBytes);
  const value = bytes.toString().replace(/^(.*)\r?\n$/, '$1');
  if (value === '' || value.includes('\0') || !isUtf8(bytes))
    throw new InvalidArgumentError('Expected text on standard input.');
  (await UploadGuard.open(shell, command.optsWithGlobals())).refuseTokens('the value', value);
  return value;
}
