/** `tendril context list | use | add | delete` */
import { type Command, InvalidArgumentError } from 'commander';
import { withClient } from '../connect.ts';
import {
  type ConfigFile,
  changeConfig,
  configPath,
  loadConfig,
  saveContext,
} from '../context/config-file.ts';
import { HintedError } from '../hinted-error.ts';
import { addExamples, addOutputOption } from '../options.ts';
import { formatTable } from '../output/table.ts';
import type { Shell } from '../shell.ts';

export function register(program: Command, shell: Shell): void {
  const group = program
    .command('context')
    .description(
      'Lists and selects contexts. A context is the address, the token and the CA of an orchestrator.\n\n' +
        'Contexts are in ~/.config/tendril/config.yaml. `tendril up` adds one for the orchestrator that it starts. ' +
        'Flags such as --server override the environment, and the environment overrides the context.',
    );

  const list = group.command('list').description('Lists contexts. A star marks the current one.');
  addOutputOption(list, ['table', 'json', 'name']);
  addExamples(list, 'tendril context list').action(async ({ output }: { output: string }) => {
    const { currentContext, contexts } = await loadConfig(shell);
    const rows = contexts.map(({ name, server, servers = [server] }) => ({
      name,
      server,
      servers,
      current: name === currentContext,
    }));
    if (output === 'json') shell.stdout.write(`${JSON.stringify({ items: rows }, null, 2)}\n`);
    else if (output === 'name') shell.stdout.write(rows.map(({ name }) => `${name}\n`).join(''));
    else if (rows.length > 0)
      shell.stdout.write(
        formatTable({
          head: ['CURRENT', 'NAME', 'SERVER'],
          rows: rows.map(({ name, servers, current }) => [
            current ? '*' : ' ',
            name,
            servers.join(', '),
          ]),
        }),
      );
    else shell.stderr.write(`There are no contexts in ${configPath(shell)}.\n`);
  });

  const use = group
    .command('use')
    .description('Selects the context for all commands without --context.')
    .argument('<name>', 'name of the context');
  addExamples(use, 'tendril context use garching').action(async (name: string) => {
    await changeConfig(shell, (config) => ({
      ...requireContext(shell, config, name),
      currentContext: name,
    }));
    shell.stdout.write(`now using context ${name}\n`);
  });

  registerAdd(group, shell);

  const remove = group
    .command('delete')
    .description('Deletes a context from this machine. The orchestrator does not change.')
    .argument('<name>', 'name of the context');
  addExamples(remove, 'tendril context delete garching').action(async (name: string) => {
    await changeConfig(shell, (config) => ({
      contexts: requireContext(shell, config, name).contexts.filter(
        (context) => context.name !== name,
      ),
      currentContext: config.currentContext === name ? '' : config.currentContext,
    }));
    shell.stdout.write(`context ${name} deleted\n`);
  });
}

function registerAdd(group: Command, shell: Shell): void {
  const add = group
    .command('add')
    .description(
      'Adds a context for a child cluster of the present orchestrator. Its users then reach the cluster directly, ' +
        'also while the present orchestrator is down.',
    )
    .option('--viewer', 'the new context can only read');
  addExamples(
    add,
    'tendril context add --cluster milan-north-m1',
    'tendril --context milan-north-m1 get nodes',
  ).action(async (flags: { viewer?: true }, called: Command) => {
    await withClient(shell, called, async (client) => {
      const name = client.transport.cluster.at(-1);
      if (name === undefined) throw new InvalidArgumentError('name the cluster: --cluster NAME');
      const access = await client.createAccess(flags.viewer ? 'viewer' : 'admin');
      const [server = ''] = access.servers;
      const context = { ...access, name, server, servers: [...access.servers] };
      await saveContext(context, { makeCurrent: false }, shell);
      shell.stdout.write(`context ${name} added: ${access.servers.join(', ')}\n`);
    });
  });
}

function requireContext(shell: Shell, config: ConfigFile, name: string): ConfigFile {
  if (config.contexts.some((context) => context.name === name)) return config;
  const what = `context ${name} in ${configPath(shell)}`;
  throw new HintedError('not_found', what, [], 'List them: tendril context list');
}
