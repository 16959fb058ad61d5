/** Decides whether the arguments of a command name a service or an application. */

import { type Command, InvalidArgumentError } from 'commander';
import type { ApiClient } from '../../../cli/api/api-client.ts';
import { withClient } from '../../../cli/connect.ts';
import { HintedError } from '../../../cli/hinted-error.ts';
import {
  expandMember,
  isKindWord,
  KINDS,
  parseReferences,
  pluralOf,
  type Reference,
} from '../../../cli/kinds.ts';
import { withCustomKinds } from '../../../cli/names/custom-kinds.ts';
import { resolveName } from '../../../cli/names/resolve-names.ts';
import { fullNameIn } from '../../../cli/namespaces.ts';
import type { Shell } from '../../../cli/shell.ts';
import { FULL_NAME_PATTERN } from '../../../core/base/namespaces.ts';
import { nearest } from '../../../core/base/nearest.ts';
import { splitServiceKey } from '../../../core/base/parent-key.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { readApplication } from './application-client.ts';

/** Adds the argument that `findTarget` reads. */
export function addTargetArgument(command: Command): Command {
  return command
    .usage('[options] <target>')
    .argument('<target...>', 'service or application; if both exist: service/NAME or app/NAME');
}

/**
 * Resolves `NAME`, `KIND/NAME`, `KIND NAME` or `APPLICATION/MEMBER` to a kind and a full name. A
 * bare name means an application only if no service has it.
 */
export async function findTarget(client: ApiClient, words: readonly string[]): Promise<Reference> {
  const [first = '', ...rest] = words.length === 1 ? words.map(expandMember) : words;
  const isBare = rest.length === 0 && !first.includes('/');
  const [written, extra] = isBare
    ? []
    : parseReferences([first, ...rest], ['service', 'application']);
  if (extra) throw new InvalidArgumentError('Expected one service or one application.');
  const name = fullNameIn(client, written?.kind ?? 'service', written?.name ?? first);
  const kind = written?.kind ?? ((await isApplication(client, name)) ? 'application' : 'service');
  return {
    kind,
    name: kind === 'service' ? await resolveName(client, kind, written?.name ?? first) : name,
  };
}

async function isApplication(client: ApiClient, name: string): Promise<boolean> {
  return (
    (await findError(client.service(name))) === 'not_found' &&
    (await findError(readApplication(client, name))) === null
  );
}

/** A user may be allowed to change a service without being allowed to read it. */
async function findError(reading: Promise<unknown>): Promise<string | null> {
  try {
    await reading;
    return null;
  } catch (error) {
    if (error instanceof CodedError && ['not_found', 'forbidden'].includes(error.code))
      return error.code;
    throw error;
  }
}

/**
 * For commands that take `KIND NAME`: adds the kind if the only word is `NAME` or
 * `APPLICATION/MEMBER`, and throws if nothing has that name. Custom kinds get their exact name.
 */
export async function withKind(
  shell: Shell,
  command: Command,
  written: readonly string[],
): Promise<readonly string[]> {
  const words = await withCustomKinds(shell, command, written);
  const [word = ''] = words;
  const [name = ''] = word.split('/');
  const isMember = expandMember(word) !== word;
  const isName = FULL_NAME_PATTERN.test(word) && !isKindWord(word);
  if (words.length > 1 || !(isName || isMember)) return words;
  try {
    return await withClient(shell, command, (client) =>
      isMember ? findMember(client, name, word) : findNamed(client, name),
    );
  } catch (error) {
    // The caller reports a misspelt kind, even without a connection.
    if (error instanceof CodedError && nearest(name, KINDS.map(pluralOf))) return words;
    throw error;
  }
}

async function findNamed(client: ApiClient, written: string): Promise<string[]> {
  const name = fullNameIn(client, 'service', written);
  if (await isApplication(client, name)) return ['application', written];
  if ((await findError(client.service(name))) !== 'not_found') return ['service', written];
  if (
    /-\d+$/.test(written) &&
    (await findError(client.instance(fullNameIn(client, 'instance', written)))) === null
  )
    return ['instance', written];
  const { program } = client.transport;
  throw new HintedError(
    'not_found',
    `no application, service or kind is called ${name}`,
    [],
    `List the applications: ${program} get apps. For the kinds: tendril get --help`,
  );
}

/** Checks the membership, because `db/data` may be meant as a volume, not as `db-data`. */
async function findMember(client: ApiClient, application: string, word: string) {
  const view = await readApplication(client, fullNameIn(client, 'application', application));
  const { name } = await findTarget(client, [word]);
  const isSame = (one: { readonly name: string }) =>
    splitServiceKey(one.name).name === splitServiceKey(name).name;
  if (view.services.some(isSame)) return [expandMember(word)];
  const hint = `List its services: ${client.transport.program} describe app ${application}`;
  throw new HintedError('not_found', `service ${name} in application ${application}`, [], hint);
}
