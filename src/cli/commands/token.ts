/** `tendril token create | list | revoke` */

import { type Command, InvalidArgumentError, Option } from 'commander';
import { formatDuration } from '../../core/base/duration.ts';
import { wordForUsers } from '../../core/base/site-word.ts';
import { CodedError } from '../../core/model/errors.ts';
import {
  isSiteToken,
  isTokenOfUser,
  parseToken,
  TOKEN_ROLES,
  type TokenRole,
} from '../../core/model/token.ts';
import { explainToken } from '../../features/cli.ts';
import type { ApiClient } from '../api/api-client.ts';
import { credentialFor } from '../api/credential.ts';
import { addRevokeOptions, type RevokeFlags, revoke } from '../confirm/revoke.ts';
import { withClient, withTransport } from '../connect.ts';
import { chooseTarget } from '../context/target.ts';
import { nameOf, resourceKind } from '../kinds.ts';
import { addExamples, addOutputOption, durationOption, wholeNumber } from '../options.ts';
import { formatJson } from '../output/json.ts';
import type { Shell } from '../shell.ts';
import { type GetFlags, show } from './get.ts';

interface CreateFlags {
  readonly role: TokenRole;
  readonly name?: string;
  readonly user?: string;
  readonly ttl?: number;
  readonly uses?: number;
  readonly output: 'text' | 'json';
}

export function register(program: Command, shell: Shell): void {
  const group = program
    .command('token')
    .description(
      'Creates, lists and revokes tokens. Machines join with a token, and users authenticate with one.',
    );

  const create = group
    .command('create')
    .description(
      'Creates a token and prints it. It cannot be shown again. ' +
        'After `tendril package put`, a join token comes with a command that installs and joins a machine, on standard error.\n\n' +
        "Without flags, creates another token for you. A user's token has that user's roles.\n\n" +
        'Roles: a machine joins as a worker, as a free node, as a site, or as a replica (voter or learner). ' +
        'With the role enrol, any number of machines can ask for approval. ' +
        'Tokens with the roles admin and viewer have no user, and are valid only at this orchestrator.',
    )
    .addOption(
      new Option('--role <role>', 'what the token allows')
        .choices(TOKEN_ROLES.map(wordForUsers))
        .argParser(roleOption)
        .default('user'),
    )
    .option('--name <name>', 'the only site that can join with it; a declared site needs this')
    .option('--user <name>', 'the user who gets the token (default: you)')
    .option(
      '--ttl <duration>',
      'time until it expires (default: 24h to join, 90d for users, otherwise never)',
      durationOption,
    )
    .option('--uses <n>', 'number of machines that can join with it (default: 1)', wholeNumber);
  addOutputOption(create, ['text', 'json']);
  addExamples(
    create,
    'tendril token create --role worker > token',
    'tendril token create --role worker --uses 20 --ttl 7d',
    'tendril token create --role site --name ulm',
    'tendril token create --role site --uses 20',
    'tendril token create --user alice --ttl 30d',
  ).action((flags: CreateFlags, called: Command) =>
    withClient(shell, called, async (client) => {
      const created = await client.createToken({
        role: flags.role,
        name: flags.name,
        user: flags.user,
        ttl: flags.ttl === undefined ? undefined : formatDuration(flags.ttl),
        uses: flags.uses,
      });
      shell.stdout.write(flags.output === 'json' ? formatJson(created) : `${created.token}\n`);
      await explainToken(shell, client.transport, { ...flags, token: created.token });
      if (flags.name !== undefined && (await hasBox(client, flags.name)))
        shell.stderr.write(
          `warning: ${flags.name} already has a box, so no other can join with this token\n  hint: To replace a dead box: ${client.transport.program} site replace ${flags.name}\n`,
        );
    }),
  );

  registerForSite(group, shell);
  registerListAndRevoke(group, shell);
}

async function hasBox(client: ApiClient, name: string): Promise<boolean> {
  if (!(await client.child('cluster', name).catch(() => null))) return false;
  const site = await client.resource(resourceKind('site'), name).catch(() => null);
  return !(site && 'reason' in site && site.reason === 'revoked');
}

function registerListAndRevoke(group: Command, shell: Shell): void {
  const list = addOutputOption(group.command('list')).description(
    'Lists tokens without their secrets, most recently used first, like `tendril get tokens`.',
  );
  addExamples(list, 'tendril token list').action((flags: GetFlags, called: Command) =>
    withClient(shell, called, (client) => show(shell, client, 'token', [], flags)),
  );

  const remove = addRevokeOptions(group.command('revoke'))
    .description(
      'Revokes tokens, and all tokens that were created with them, except the one that you are using. ' +
        'Machines that have joined with them remain members.',
    )
    .argument('<ids...>', 'IDs from `tendril token list`');
  addExamples(
    remove,
    'tendril token revoke 5f3a9c --dry-run',
    'tendril token revoke 5f3a9c --keep u71b2d0',
  ).action((written: string[], flags: RevokeFlags, called: Command) => {
    const ids = written.map((id) => nameOf('token', id));
    return withClient(shell, called, (client) => revoke({ client, shell }, 'token', ids, flags));
  });
}

function roleOption(text: string): TokenRole {
  const role = TOKEN_ROLES.find((one) => one === text || wordForUsers(one) === text);
  if (role) return role;
  throw new InvalidArgumentError(
    `Allowed choices are ${TOKEN_ROLES.map(wordForUsers).join(', ')}.`,
  );
}

function registerForSite(group: Command, shell: Shell): void {
  const forSite = group
    .command('for-site')
    .description(
      'Prints a token that has your roles at one site and is valid nowhere else, for its dashboard or for curl. ' +
        'It expires and is revoked together with your token. Select the site with --site, or with --server and --server-site.',
    );
  addExamples(forSite, 'tendril token for-site --site garching').action(
    async (_flags: unknown, called: Command) => {
      const {
        cluster = [],
        site = [],
        token,
      } = await chooseTarget(shell, called.optsWithGlobals());
      const path = [...site, ...cluster];
      const parsed = parseToken(token);
      if (!parsed.ok || !isTokenOfUser(token) || isSiteToken(token) || path.length === 0)
        throw new CodedError(
          'invalid_request',
          "for-site needs a user's own token, and --site or --server-site",
        );
      const answer = await withTransport(shell, called, (api) => api.json('GET', '/v1/ca'));
      // Without this check, a site could present another site's CA and then receive that site's
      // token.
      const { caOfToken } = await import('../api/ca-of-token.ts');
      const caPem = caOfToken({ site: path, token }, parsed.value.caFingerprint, answer);
      const credential = caPem === null ? null : credentialFor(token, caPem);
      if (credential === null)
        throw new CodedError(
          'wrong_ca',
          `site ${path.join('/')} presented a CA that the token does not trust`,
        );
      shell.stdout.write(`${credential.token}\n`);
    },
  );
}
