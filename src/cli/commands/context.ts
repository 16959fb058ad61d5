/** `tendril context list | use | add | delete` */

import { type Command, InvalidArgumentError } from 'commander';
import { CodedError } from '../../core/model/errors.ts';
import { parseToken } from '../../core/model/token.ts';
import { withClient } from '../connect.ts';
import {
  type ConfigFile,
  type Context,
  changeConfig,
  configPath,
  loadConfig,
  saveContext,
} from '../context/config-file.ts';
import { type ConnectionFlags, checkNamespace, chooseTarget } from '../context/target.ts';
import { HintedError } from '../hinted-error.ts';
import { addExamples, addOutputOption } from '../options.ts';
import { formatJson } from '../output/json.ts';
import { formatTable } from '../output/table.ts';
import { lineWidthOf } from '../output/wrap-text.ts';
import type { Shell } from '../shell.ts';

export function register(program: Command, shell: Shell): void {
  const group = program
    .command('context')
    .description(
      'Lists, adds and selects contexts. A context is the address, the token and the CA of an orchestrator.\n\n' +
        'Contexts are stored in ~/.config/tendril/config.yaml. `tendril up` adds one for the orchestrator that it starts. ' +
        'Flags such as --server override the environment, and the environment overrides the context.',
    );

  const list = group.command('list').description('Lists contexts. A star marks the current one.');
  addOutputOption(list, ['table', 'json', 'name']);
  addExamples(list, 'tendril context list').action(async ({ output }: { output: string }) => {
    const { currentContext, contexts } = await loadConfig(shell);
    const rows = contexts.map(({ name, cluster, namespace, server, servers = [server] }) => ({
      name,
      cluster,
      namespace,
      server,
      servers,
      current: name === currentContext,
    }));
    if (output === 'json') shell.stdout.write(formatJson({ items: rows }));
    else if (output === 'name') shell.stdout.write(rows.map(({ name }) => `${name}\n`).join(''));
    else if (rows.length > 0) {
      const head = ['CURRENT', 'NAME', 'SERVER'];
      const cells = rows.map((row) => [
        row.current ? '*' : ' ',
        row.name,
        whereIs(row) + inNamespace(row.namespace),
      ]);
      shell.stdout.write(formatTable({ head, rows: cells }, lineWidthOf(shell)));
    } else shell.stderr.write(`There are no contexts in ${configPath(shell)}.\n`);
  });

  const use = group
    .command('use')
    .description(
      "Selects the default context, used by commands without --context. With --namespace, also sets the context's namespace.",
    )
    .argument('<name>', 'name of the context');
  addExamples(use, 'tendril context use garching', 'tendril context use hq -n shop').action(
    async (name: string, _flags: unknown, called: Command) => {
      const namespace = checkNamespace(called.optsWithGlobals<ConnectionFlags>().namespace);
      await changeConfig(shell, (config) => ({
        contexts: requireContext(shell, config, name).contexts.map((context) =>
          context.name === name && namespace !== undefined ? { ...context, namespace } : context,
        ),
        currentContext: name,
      }));
      shell.stdout.write(`now using context ${name}${inNamespace(namespace)}\n`);
    },
  );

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
      'Adds a context, and checks that it works.\n\n' +
        'With --server and --token: for this orchestrator.\n\n' +
        'With --site: for a site of the current orchestrator. If the site is reachable at its own address, ' +
        'the context uses that address and keeps working while the current orchestrator is down. ' +
        'Its token is valid only at that site. ' +
        'Otherwise its commands go through the current orchestrator.',
    )
    .argument('[name]', 'name of the context (default: the name of the orchestrator)')
    .option('--viewer', 'create a read-only token for the context');
  addExamples(
    add,
    'tendril context add hq --server https://hq.example.org:7443 --token "$(cat token)"',
    'tendril context add --site garching',
    'tendril --context garching get nodes',
  ).action(async (given: string | undefined, { viewer }: { viewer?: true }, called: Command) => {
    const target = await chooseTarget(shell, called.optsWithGlobals());
    if (target.context !== undefined && target.cluster?.length === 0)
      throw new InvalidArgumentError('specify --server and --token, or --site');
    // Check the token first: if it has no hash, the error would wrongly blame the orchestrator's
    // certificate.
    if (target.caPem === null && !parseToken(target.token).ok)
      throw new CodedError('token_malformed');
    const { newContext } = await import('../context/new-context.ts');
    const context = await withClient(shell, called, (client) =>
      newContext(shell, client, target, { name: given, isViewer: viewer === true }),
    );
    const { namespace } = called.optsWithGlobals<ConnectionFlags>();
    await saveContext(
      { ...context, ...(namespace && { namespace }) },
      { makeCurrent: false },
      shell,
    );
    shell.stdout.write(`context ${context.name} added: ${whereIs(context)}\n`);
    if ((await loadConfig(shell)).currentContext !== context.name)
      shell.stdout.write(`to select it: tendril context use ${context.name}\n`);
  });
}

function whereIs({
  cluster,
  server,
  servers = [server],
}: Pick<Context, 'cluster' | 'server' | 'servers'>): string {
  return `${cluster === undefined ? '' : `${cluster} through `}${servers.join(', ')}`;
}

function inNamespace(namespace: string | undefined): string {
  return namespace === undefined ? '' : `, namespace ${namespace}`;
}

function requireContext(shell: Shell, config: ConfigFile, name: string): ConfigFile {
  if (config.contexts.some((context) => context.name === name)) return config;
  const what = `context ${name} in ${configPath(shell)}`;
  throw new HintedError('not_found', what, [], 'List them: tendril context list');
}
