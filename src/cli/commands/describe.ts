/** `tendril describe KIND NAME` */

import type { Command } from 'commander';
import { CodedError } from '../../core/model/errors.ts';
import { withKind } from '../../services/applications/cli/find-target.ts';
import { ApiClient } from '../api/api-client.ts';
import { announceSite, withClient } from '../connect.ts';
import { describeChild, describeInstance, describeResource, describeService } from '../describe.ts';
import {
  DESCRIBABLE,
  findListing,
  kindNames,
  loadHooks,
  parseReferences,
  type Reference,
  resourceKind,
} from '../kinds.ts';
import { withInstance } from '../names/with-instance.ts';
import { fullNameIn } from '../namespaces.ts';
import { addExamples } from '../options.ts';
import type { CellContext } from '../output/columns.ts';
import type { Shell } from '../shell.ts';
import { cellContext } from './get.ts';

export function register(program: Command, shell: Shell): void {
  const command = program
    .command('describe')
    .description(
      'Shows the details of a resource, an instance, a node or a site, with its recent events. ' +
        `For an instance without a node, it shows why each candidate was rejected.\n\nKinds: ${kindNames(DESCRIBABLE)}.`,
    )
    .argument('<kind>', 'kind, or KIND/NAME')
    .argument('[names...]', 'names; a node at a site is SITE/NODE');
  addExamples(command, 'tendril describe service web', 'tendril describe node garching/n2').action(
    async (kind: string, names: string[], _flags: unknown, called: Command) => {
      const references = parseReferences(
        await withKind(shell, called, [kind, ...names]),
        DESCRIBABLE,
      );
      if (references.length === 0)
        throw new CodedError('invalid_request', `a name is missing: tendril describe ${kind} NAME`);
      await withClient(shell, called, async (client) => {
        announceSite(shell, client.transport);
        const context = cellContext(shell, 'wide', client.transport.namespace);
        for (const [index, reference] of references.entries()) {
          if (index > 0) shell.stdout.write('\n');
          shell.stdout.write(await describeOne(client, reference, context));
        }
      });
    },
  );
}

async function describeOne(
  client: ApiClient,
  { kind, name: written }: Reference,
  context: CellContext,
): Promise<string> {
  const name = fullNameIn(client, kind, written);
  if (kind === 'service') return describeService(client, name, context);
  if (kind === 'instance')
    return withInstance(client.transport, written, (transport, one) =>
      describeInstance(new ApiClient(transport), fullNameIn(client, kind, one), context),
    );
  if (kind === 'node' || kind === 'cluster') return describeChild(client, kind, name, context);
  const entry = findListing(kind);
  if (entry) {
    const { listing } = await entry.load();
    return listing.describe(await listing.one(client, name), context);
  }
  const hooks = await loadHooks(kind);
  return (
    hooks.describe?.(client, name, context) ??
    describeResource(client, resourceKind(kind), name, context)
  );
}
