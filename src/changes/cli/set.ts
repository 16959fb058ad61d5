/** `tendril set KIND/NAME KEY=VALUE KEY-` */
import { isUtf8 } from 'node:buffer';
import { createReadStream } from 'node:fs';
import { type Command, InvalidArgumentError } from 'commander';
import { applyResponseSchema } from '../../api/schemas.ts';
import { accept } from '../../cli/api/accept.ts';
import { type ApplyFlags, applyAndWait } from '../../cli/commands/apply.ts';
import { withClient } from '../../cli/connect.ts';
import { HintedError } from '../../cli/hinted-error.ts';
import { findKind, parseReferences, pluralOf } from '../../cli/kinds.ts';
import { readBounded } from '../../cli/manifest/read-manifests.ts';
import { fullNameIn } from '../../cli/namespaces.ts';
import {
  addExamples,
  addNowOption,
  addOutputOption,
  addUpdateWaitOptions,
  addYesOption,
} from '../../cli/options.ts';
import type { Shell } from '../../cli/shell.ts';
import { UploadGuard } from '../../cli/upload-guard.ts';
import { KINDS } from '../../core/kinds/registry.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { KeyPatch } from '../core/schema.ts';

const KINDS_WITH_KEYS = KINDS.flatMap(({ keysField, singular }) => (keysField ? singular : []));

interface SetFlags extends ApplyFlags {
  readonly fromFile?: readonly string[];
  readonly create?: true;
}

export function register(program: Command, shell: Shell): void {
  const command = program
    .command('set')
    .description(
      'Sets or removes single keys of a site, a valueset, a config or a secret, and keeps all other keys.\n\n' +
        'The change is checked and rolled out as with apply. A config or secret of an application is changed in the files of that application instead.',
    )
    .argument('<resource>', 'site/NAME, valueset/NAME, config/NAME or secret/NAME')
    .argument('[keys...]', 'KEY=VALUE sets a key, and KEY- removes it')
    .option(
      '--from-file <key=file>',
      'read the value from a file, or from standard input with KEY=-, without the line break after a single line; can be repeated',
      (text: string, before: readonly string[] = []) => [...before, text],
    )
    .option('--create', 'create the resource if it does not exist')
    .option('--dry-run', 'show which sites would restart, and change nothing');
  addUpdateWaitOptions(addNowOption(addYesOption(command)), 'all services are running');
  addExamples(
    addOutputOption(command, ['text', 'json', 'name']),
    'tendril set site/ulm VAT=7 --wait',
    'tendril set valueset/defaults VAT=19 OLD_RATE- --dry-run',
    'tendril set secret/payment --from-file PAYMENT_KEY=- < key.txt',
  ).action(async (written: string, words: string[], flags: SetFlags, called: Command) => {
    const isTwoWords = findKind(written, KINDS_WITH_KEYS) && !words[0]?.includes('=');
    const reference = [written, ...words.splice(0, isTwoWords ? 1 : 0)];
    const [{ kind, name } = refuseResource()] = parseResource(reference);
    const keys = await readKeys(shell, called, words, flags.fromFile ?? []);
    const body: KeyPatch = { keys, ...(flags.create && { create: {} }) };
    await withClient(shell, called, (client) => {
      const full = encodeURIComponent(fullNameIn(client, kind, name));
      const path = `/v1/${pluralOf(kind)}/${full}/keys${flags.dryRun ? '?dryRun=true' : ''}`;
      const send = async () =>
        accept(applyResponseSchema, await client.transport.json('POST', path, { body }));
      return applyAndWait({ client, shell, command: called }, [], flags, () =>
        send().catch((error: unknown) => Promise.reject(withHint(error, `${kind} ${name}`))),
      );
    });
  });
}

function parseResource(words: readonly string[]) {
  const [kind = ''] = words.join('/').split('/');
  return findKind(kind, KINDS_WITH_KEYS) ? parseReferences(words, KINDS_WITH_KEYS) : [];
}

function refuseResource(): never {
  throw new InvalidArgumentError(
    'Expected site/NAME, valueset/NAME, config/NAME or secret/NAME. To change anything else, edit its file and run tendril apply -f FILE.',
  );
}

function withHint(error: unknown, resource: string): unknown {
  const isAbsent = error instanceof CodedError && error.code === 'not_found';
  if (!isAbsent || !error.message.includes(`: ${resource}`)) return error;
  // A site that has merely joined is listed, but has no Site yet.
  const hint = 'Check the name. To declare it with these keys, add --create.';
  return new HintedError('not_found', `${resource} is not declared`, [], hint);
}

/** No error quotes an argument, because it may be a secret. */
async function readKeys(
  shell: Shell,
  called: Command,
  words: readonly string[],
  files: readonly string[],
): Promise<KeyPatch['keys']> {
  const entries = words.map((word): [string, string | null] => {
    const pair = splitPair(word);
    if (pair || /.-$/.test(word)) return pair ?? [word.slice(0, -1), null];
    throw new InvalidArgumentError('Expected KEY=VALUE to set a key, or KEY- to remove one.');
  });
  const guard = await UploadGuard.open(shell, called.optsWithGlobals());
  for (const pair of files.map(splitPair)) {
    if (!pair?.[1]) throw new InvalidArgumentError('Expected --from-file KEY=FILE.');
    entries.push([pair[0], await readValue(shell, guard, ...pair)]);
  }
  if (entries.length === 0)
    throw new InvalidArgumentError('Expected KEY=VALUE, KEY- or --from-file KEY=FILE.');
  if (new Map(entries).size < entries.length)
    throw new InvalidArgumentError('A key is given more than once.');
  for (const [key, value] of entries) guard.refuseTokens(`the value of ${key}`, value ?? '');
  return Object.fromEntries(entries);
}

function splitPair(text: string): [key: string, value: string] | null {
  const at = text.indexOf('=');
  return at > 0 ? [text.slice(0, at), text.slice(at + 1)] : null;
}

async function readValue(shell: Shell, guard: UploadGuard, key: string, file: string) {
  if (file === '-' && shell.stdin.setRawMode)
    shell.stderr.write(`Enter the value of ${key}, then press Ctrl-D.\n`);
  const source = `the ${file === '-' ? 'input' : 'file'} for ${key}`;
  const stream = file === '-' ? shell.stdin : createReadStream(await guard.admitArgument(file));
  const bytes = await readBounded(stream, source).catch((error: unknown) => {
    if (error instanceof CodedError || !(error instanceof Error && 'code' in error)) throw error;
    throw new InvalidArgumentError(`Cannot read ${source} (${error.code}).`);
  });
  // An empty input is usually the output of a command that has failed.
  const value = bytes.toString().replace(/^(.*)\r?\n$/, '$1');
  if (value === '' || !isUtf8(bytes)) throw new InvalidArgumentError(`Expected text in ${source}.`);
  return value;
}
