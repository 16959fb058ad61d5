/** `tendril namespace create | list | use` */
import type { Command } from 'commander';
import { namespaceKind } from '../../core/kinds/namespace/kind.ts';
import { namespaceSchema } from '../../core/kinds/namespace/schema.ts';
import { CodedError } from '../../core/model/errors.ts';
import { API_VERSION } from '../../core/model/spec/service.ts';
import { withClient } from '../connect.ts';
import { changeConfig } from '../context/config-file.ts';
import { checkNamespace, chooseTarget } from '../context/target.ts';
import { refuse } from '../manifest/apply-all.ts';
import { addExamples, addOutputOption } from '../options.ts';
import type { Shell } from '../shell.ts';
import { type GetFlags, show } from './get.ts';

export function register(program: Command, shell: Shell): void {
  const group = program
    .command('namespace')
    .description(
      'Creates, lists and selects namespaces. A namespace holds the resources of one team (docs/how-to/access.md).\n\n' +
        'To delete an empty one: tendril delete namespace NAME.',
    );
  registerCreate(group, shell);
  const list = addOutputOption(group.command('list')).description('Lists namespaces.');
  addExamples(list, 'tendril namespace list').action((flags: GetFlags, called: Command) =>
    withClient(shell, called, (client) => show(shell, client, 'namespace', [], flags)),
  );
  registerUse(group, shell);
}

function registerCreate(group: Command, shell: Shell): void {
  const create = group
    .command('create')
    .description('Creates a namespace.')
    .argument('<name>', 'name of the namespace');
  addExamples(create, 'tendril namespace create shop').action(
    (name: string, _flags: unknown, called: Command) =>
      withClient(shell, called, async (client) => {
        checkNamespace(name);
        // Check whether the namespace exists, because applying it again would remove its labels and
        // limits.
        const present = await client.resources(namespaceKind);
        if (present.some((one) => one.name === name))
          throw new CodedError('conflict', `namespace ${name} already exists`);
        const manifest = { apiVersion: API_VERSION, kind: 'Namespace', metadata: { name } };
        refuse(await client.apply([namespaceSchema.parse(manifest)], { dryRun: false }), []);
        shell.stdout.write(`namespace/${name} created\n`);
      }),
  );
}

function registerUse(group: Command, shell: Shell): void {
  const use = group
    .command('use')
    .description(
      'Sets the default namespace of the current context, used by commands without --namespace.',
    )
    .argument('<name>', 'name of the namespace');
  addExamples(use, 'tendril namespace use shop').action(
    async (name: string, _flags: unknown, called: Command) => {
      const { context } = await chooseTarget(shell, called.optsWithGlobals());
      if (context === undefined)
        throw new CodedError(
          'invalid_request',
          'no context is in use; set TENDRIL_NAMESPACE instead',
        );
      await withClient(shell, called, (client) => client.resource(namespaceKind, name));
      await changeConfig(shell, (config) => ({
        ...config,
        contexts: config.contexts.map((one) =>
          one.name === context ? { ...one, namespace: name } : one,
        ),
      }));
      shell.stdout.write(`context ${context} now uses the namespace ${name}\n`);
    },
  );
}
