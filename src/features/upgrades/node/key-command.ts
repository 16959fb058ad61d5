/** `tendril upgrade-key create | rotate | show` */
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import type { Command } from 'commander';
import { HintedError } from '../../../cli/hinted-error.ts';
import { addExamples } from '../../../cli/options.ts';
import type { Shell } from '../../../cli/shell.ts';
import { parseJson } from '../../../core/base/parse-json.ts';
import { extensible } from '../../../core/model/compatibility.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { replaceFile } from '../../../io/replace-file.ts';
import { systemCode } from '../../../io/system-code.ts';
import {
  createSigningKey,
  publicKeyOf,
  type SigningKey,
  signingKeySchema,
} from './upgrade-keys.ts';

export function register(program: Command, shell: Shell): void {
  const group = program
    .command('upgrade-key')
    .description(
      'Manages the key with which you sign upgrades. Each command prints its public half, for `tendril up --upgrade-key`. No orchestrator gets the file.',
    );
  const add = (name: string, text: string, act: (path: string) => Promise<SigningKey>) =>
    addExamples(
      group.command(name).description(text).argument('<file>', 'the private key'),
      `tendril upgrade-key ${name} upgrade.key`,
    ).action(async (file: string) => {
      shell.stdout.write(`${publicKeyOf(await act(resolve(shell.cwd, file)))}\n`);
    });
  add(
    'create',
    'Creates a key. Keep a copy: no node that pins it can be upgraded without it.',
    (path) => {
      if (!existsSync(path)) return saveKey(path, createSigningKey());
      throw new HintedError('conflict', `${path} exists`, [], 'To replace a key, rotate it.');
    },
  );
  add(
    'rotate',
    'Replaces the key in the file. Each node switches to the new key when `tendril upgrade --key` next reaches it, even if it already has the version.',
    async (path) => saveKey(path, createSigningKey(await readSigningKey(path))),
  );
  add('show', 'Prints the public half of a key.', readSigningKey);
}

export async function readSigningKey(path: string): Promise<SigningKey> {
  const text = await readFile(path, 'utf8').catch((error) => refuseFile('read', path, error));
  const key = extensible(signingKeySchema).safeParse(parseJson(text)).data;
  if (key) return key;
  const hint = 'Use the file from `tendril upgrade-key create`.';
  throw new HintedError('invalid_request', `${path} is not an upgrade key`, [], hint);
}

async function saveKey(path: string, key: SigningKey): Promise<SigningKey> {
  await replaceFile(path, `${JSON.stringify(key, null, 2)}\n`, { isSharedFolder: true }).catch(
    (error) => refuseFile('write', path, error),
  );
  return key;
}

function refuseFile(verb: string, path: string, error: unknown): never {
  throw new CodedError('invalid_request', `cannot ${verb} ${path} (${systemCode(error)})`);
}
