/** `tendril user create | list | delete | grant | revoke` */

import type { Command } from 'commander';
import { describeBinding } from '../../core/access/describe-binding.ts';
import { formatDuration } from '../../core/base/duration.ts';
import type { RoleInScope } from '../../core/kinds/role-binding/grants.ts';
import { userKind } from '../../core/kinds/user/kind.ts';
import type { ApiClient } from '../api/api-client.ts';
import { UserClient } from '../api/user-client.ts';
import { addRevokeOptions, type RevokeFlags, revoke } from '../confirm/revoke.ts';
import { withClient } from '../connect.ts';
import { HintedError } from '../hinted-error.ts';
import { nameOf } from '../kinds.ts';
import { addExamples, addOutputOption, durationOption } from '../options.ts';
import { formatTime } from '../output/age.ts';
import { formatJson } from '../output/json.ts';
import { grantRole, revokeRole } from '../role-bindings.ts';
import type { Shell } from '../shell.ts';
import { type GetFlags, show } from './get.ts';

interface RoleFlags {
  readonly role: string;
  readonly namespace?: string;
  readonly inSite?: string[];
}

interface CreateFlags extends RoleFlags {
  readonly ttl?: number;
  readonly output: 'text' | 'json';
}

export function register(program: Command, shell: Shell): void {
  const group = program
    .command('user')
    .description(
      'Creates, lists and deletes users, and gives them roles. A user of an orchestrator is also a user of all sites below it.',
    );
  registerCreate(group, shell);

  const list = addOutputOption(group.command('list')).description(
    'Lists users with their roles, like `tendril get users`.',
  );
  addExamples(list, 'tendril user list').action((flags: GetFlags, called: Command) =>
    withClient(shell, called, (client) => show(shell, client, 'user', [], flags)),
  );

  const remove = addRevokeOptions(group.command('delete'))
    .description(
      'Deletes users with their roles, their tokens and all tokens that they have issued. Their services keep running.',
    )
    .argument('<names...>', 'names of users, or of issuers from `tendril token list`');
  addExamples(
    remove,
    'tendril user delete alice',
    'tendril user delete alice --keep u71b2d0 --to bob',
  ).action((written: string[], flags: RevokeFlags, called: Command) => {
    const names = written.map((name) => nameOf('user', name));
    return withClient(shell, called, (client) => revoke({ client, shell }, 'user', names, flags));
  });

  registerRoleChanges(group, shell);
}

function registerCreate(group: Command, shell: Shell): void {
  const create = addRoleOptions(group.command('create'))
    .description(
      'Creates a user with a role, and prints a token for the user. The token cannot be shown again.\n\n' +
        'Without --namespace and --in-site, the role applies everywhere.',
    )
    .option('--ttl <duration>', 'time until the token expires (default: 90d)', durationOption);
  addOutputOption(create, ['text', 'json']);
  addExamples(
    create,
    'tendril user create alice --role developer --namespace shop',
    'tendril user create bob --role operator --in-site garching > token',
  ).action((name: string, flags: CreateFlags, called: Command) =>
    withClient(shell, called, async (client) => {
      const role = roleOf(called);
      const created = await createUser(client, name, role, flags.ttl);
      if (flags.output === 'json') {
        shell.stdout.write(formatJson({ user: name, ...created }));
        return;
      }
      const end = formatTime(created.expiresAtMs ?? 0);
      shell.stderr.write(`user/${name} created: ${describeBinding(role)}\n`);
      shell.stderr.write(`The token expires at ${end}, and cannot be shown again:\n\n`);
      shell.stdout.write(`${created.token}\n`);
      shell.stderr.write(`\n${await usageText(client, name, role)}`);
    }),
  );
}

function registerRoleChanges(group: Command, shell: Shell): void {
  const grant = addRoleOptions(group.command('grant')).description(
    'Grants a role to a user. Without --namespace and --in-site, the role applies everywhere.',
  );
  addExamples(grant, 'tendril user grant alice --role viewer --namespace blog').action(
    (name: string, _flags: RoleFlags, called: Command) =>
      withClient(shell, called, async (client) => {
        const role = roleOf(called);
        const when = (await grantRole(client, name, role)) ? 'now' : 'already';
        shell.stdout.write(`user/${name} is ${when} ${describeBinding(role)}\n`);
      }),
  );

  const withdraw = addRoleOptions(group.command('revoke')).description(
    'Revokes a role from a user. Without --namespace and --in-site, revokes it everywhere.',
  );
  addExamples(withdraw, 'tendril user revoke alice --role viewer --namespace blog').action(
    (name: string, _flags: RoleFlags, called: Command) =>
      withClient(shell, called, async (client) => {
        for (const role of await revokeRole(client, name, roleOf(called)))
          shell.stdout.write(`user/${name} is no longer ${describeBinding(role)}\n`);
      }),
  );
}

function addRoleOptions(command: Command): Command {
  const addPath = (path: string, before: readonly string[] = []) => [...before, path];
  return command
    .argument('<name>', 'name of the user')
    .requiredOption(
      '--role <role>',
      'admin, provider, operator, developer, viewer, or another one from `tendril get roles`',
    )
    .option('-n, --namespace <name>', 'limit the role to this namespace')
    .option(
      '--in-site <path>',
      'limit the role to this site, or to this region and its sites; can be repeated',
      addPath,
    );
}

/**
 * Reads the role and its scope from the flags. Ignores the context's namespace, so that a command
 * means the same on every machine.
 */
function roleOf(called: Command): RoleInScope {
  const { inSite = [], namespace, role } = called.optsWithGlobals<RoleFlags>();
  return { role, namespaces: namespace === undefined ? [] : [namespace], clusters: inSite };
}

/**
 * Creates a user with a role and a token. Deletes the user again if the role or the token is
 * refused.
 */
async function createUser(client: ApiClient, user: string, role: RoleInScope, ttlMs?: number) {
  if ((await client.resources(userKind)).some(({ name }) => name === user)) {
    const hint = `Add a role with tendril user grant, or a token with tendril token create --user ${user}.`;
    throw new HintedError('conflict', `user ${user} already exists`, [], hint);
  }
  await new UserClient(client.transport).putUser(user);
  try {
    await grantRole(client, user, role);
    const ttl = ttlMs === undefined ? undefined : formatDuration(ttlMs);
    return await client.createToken({ role: 'user', user, ttl });
  } catch (error) {
    // Ignore a failed cleanup, because the original error is more useful.
    await client.deleteResource(userKind, user).catch(() => undefined);
    throw error;
  }
}

async function usageText(client: ApiClient, user: string, role: RoleInScope): Promise<string> {
  const [namespace] = role.namespaces;
  const [cluster] = role.clusters;
  // Prefer a replica's own URL, because the address that this command uses may be a loopback
  // address or that of a parent.
  const server = (await client.status()).group?.replicas[0]?.url ?? client.transport.server;
  const scope = [
    ...(cluster === undefined ? [] : [`--site ${cluster}`]),
    ...(namespace === undefined ? [] : [`--namespace ${namespace}`]),
  ];
  const lines = [`tendril context add --server ${server} --token TOKEN`];
  if (scope.length > 0) lines.push(scope.join(' '));
  return `To use it, ${user} runs:\n  ${lines.join(' \\\n    ')}\n`;
}
