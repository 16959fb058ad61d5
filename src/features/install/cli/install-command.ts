/** Prints the command that installs and joins a machine. */

import { accept } from '../../../cli/api/accept.ts';
import { ApiClient } from '../../../cli/api/api-client.ts';
import type { ApiTransport } from '../../../cli/api/transport.ts';
import { printable, type Shell } from '../../../cli/shell.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { TokenRole } from '../../../core/model/token.ts';
import {
  chooseJoinUrl,
  formatInstallCommand,
  isAtLearner,
  quoteWords,
} from '../core/join-command.ts';
import { installerSchema } from '../core/schema.ts';

export interface TokenToInstall {
  readonly token: string;
  readonly role: TokenRole;
  readonly name?: string | undefined;
}

/** The flags of `tendril up` for each role. The URL follows the first flag. */
const JOIN_FLAGS: Readonly<Record<TokenRole, readonly string[]>> = {
  worker: ['--join'],
  free: ['--join'],
  cluster: ['--parent'],
  voter: ['--join', '--role', 'voter'],
  learner: ['--join', '--role', 'learner'],
  enrol: [], // goes into an image, in which Tendril must not be started
  admin: [],
  viewer: [],
  user: [],
};

export async function readInstaller(transport: ApiTransport) {
  return accept(installerSchema, await transport.json('GET', '/v1/install'));
}

/** Writes to standard error, and only warns about a failure, because the token already exists. */
export async function printInstallCommand(
  { stderr }: Shell,
  transport: ApiTransport,
  { name, role, token }: TokenToInstall,
): Promise<void> {
  const [flag, ...more] = JOIN_FLAGS[role];
  if (flag === undefined) return;
  try {
    const { packages, scriptSha256, urls } = await readInstaller(transport);
    if (packages.length === 0 && !stderr.isTTY) return;
    const isUsable = await canJoinAtServer(transport, role, urls);
    const url = chooseJoinUrl(isUsable ? new URL(transport.server).origin : null, urls);
    if (url === null) throw new CodedError('unavailable', 'the site advertises no address');
    const words = [flag, url, ...more, ...(name === undefined ? [] : ['--name', name])];
    if (packages.length === 0) {
      stderr.write(
        '\nSave the token in a file on the new machine, and run:\n' +
          `  tendril up ${requireSafe(quoteWords(words))} --token-file FILE\n` +
          `For a command that also installs Tendril, first run ${transport.program} package put.\n`,
      );
      return;
    }
    const offered = packages
      .map(({ platform, version }) => `${version} for ${platform}`)
      .join(', ');
    stderr.write(
      `\nTo install Tendril (${printable(offered)}) and join, run:\n${requireSafe(formatInstallCommand({ scriptSha256, token, url }, words))}\n`,
    );
  } catch (error) {
    if (!(error instanceof CodedError)) throw error;
    stderr.write(`warning: no install command: ${printable(error.message)}\n`);
  }
}

async function canJoinAtServer(transport: ApiTransport, role: TokenRole, voterUrls: string[]) {
  if (transport.cluster.length > 0) return false;
  if (role === 'learner' || voterUrls.includes(transport.server)) return true;
  return !isAtLearner(await new ApiClient(transport).group());
}

function requireSafe(line: string | null): string {
  if (line === null) throw new CodedError('invalid_request', 'the response contains shell syntax');
  return line;
}
