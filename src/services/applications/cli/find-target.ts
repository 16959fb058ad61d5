/** Decides whether the arguments of a command name a service or an application. */
import { type Command, InvalidArgumentError } from 'commander';
import type { ApiClient } from '../../../cli/api/api-client.ts';
import { withClient } from '../../../cli/connect.ts';
import {
  expandMember,
  isKindWord,
  KINDS,
  parseReferences,
  pluralOf,
  type Reference,
} from '../../../cli/kinds.ts';
import { fullNameIn } from '../../../cli/namespaces.ts';
import { shownServiceName } from '../../../cli/own-service.ts';
import type { Shell } from '../../../cli/shell.ts';
import { FULL_NAME_PATTERN } from '../../../core/base/namespaces.ts';
import { nearest } from '../../../core/base/nearest.ts';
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
  return { kind, name: kind === 'service' ? await shownServiceName(client, name) : name };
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

/** For commands that take `KIND NAME`: adds the kind if the only word names an application. */
export async function withApplicationKind(
  shell: Shell,
  command: Command,
  words: readonly string[],
): Promise<readonly string[]> {
  const [word = ''] = words;
  const isName = words.length === 1 && FULL_NAME_PATTERN.test(word) && !isKindWord(word);
  // A misspelt kind gets its error without a connection.
  if (!isName || nearest(word, KINDS.map(pluralOf)) !== undefined) return words;
  const isFound = await withClient(shell, command, (client) =>
    isApplication(client, fullNameIn(client, 'application', word)),
  ).catch((error: unknown) => {
    if (error instanceof CodedError) return false;
    throw error;
  });
  return isFound ? ['application', word] : words;
}
