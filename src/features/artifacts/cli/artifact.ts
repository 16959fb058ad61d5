/** `tendril artifact put | get | list | share | delete` */

import { resolve } from 'node:path';
import type { Command } from 'commander';
import type { ApiClient } from '../../../cli/api/api-client.ts';
import { type GetFlags, show } from '../../../cli/commands/get.ts';
import { withClient } from '../../../cli/connect.ts';
import { describeSharing, fullNameIn } from '../../../cli/namespaces.ts';
import { addExamples, addOutputOption } from '../../../cli/options.ts';
import type { Shell } from '../../../cli/shell.ts';
import { UploadGuard } from '../../../cli/upload-guard.ts';
import { must } from '../../../core/base/assert.ts';
import { shortName } from '../../../core/base/namespaces.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { artifactKind } from '../core/kind/kind.ts';
import type { ArtifactView } from '../core/kind/schema.ts';
import { BlobClient } from './blob-client.ts';
import { fetchContents } from './fetch.ts';
import { sendContents } from './send.ts';
import { originsOf } from './sources.ts';

export function register(program: Command, shell: Shell): void {
  const group = program
    .command('artifact')
    .description(
      'Uploads files and folders to the orchestrator, which distributes them to the nodes of services and tasks.',
    );
  registerPut(group, shell);
  registerGet(group, shell);
  registerList(group, shell);
  registerShare(group, shell);
  registerRemove(group, shell);
}

function registerPut(group: Command, shell: Shell): void {
  const put = group
    .command('put')
    .description('Creates or updates an artifact. Services that use it get new instances.')
    .argument('<name>', 'name of the artifact')
    .argument('<path>', 'file or folder')
    .option('--preserve', 'keep the modes and owners of a folder and its contents');
  addExamples(put, 'tendril artifact put model ./model.bin').action(
    (written: string, path: string, { preserve }: { readonly preserve?: true }, called: Command) =>
      withClient(shell, called, async (client) => {
        const blobs = new BlobClient(client.transport);
        const name = fullNameIn(client, 'artifact', written);
        const guard = await UploadGuard.open(shell, called.optsWithGlobals());
        const origins = await originsOf(guard, path, preserve);
        const { blob } = must(origins.at(-1), 'a blob');
        const spec = { ...blob, sharedWith: await sharedWithOf(client, name) };
        const { effect } = await sendContents(blobs, shell, origins, () => blobs.name(name, spec));
        shell.stdout.write(`artifact/${name} ${effect}\n`);
      }),
  );
}

/**
 * Returns the namespaces with which an existing artifact is shared, so that uploading new contents
 * does not change who may use it.
 */
async function sharedWithOf(client: ApiClient, name: string): Promise<string[] | undefined> {
  try {
    return ((await client.resource(artifactKind, name)) as ArtifactView).spec.sharedWith;
  } catch (error) {
    if (error instanceof CodedError && error.code === 'not_found') return undefined;
    throw error;
  }
}

function registerShare(group: Command, shell: Shell): void {
  const share = group
    .command('share')
    .description('Sets the other namespaces that may use an artifact.')
    .argument('<name>', 'name of the artifact')
    .argument('[namespaces...]', 'the complete list; omit to stop sharing');
  addExamples(share, 'tendril artifact share model shop blog').action(
    (written: string, sharedWith: string[], _flags: unknown, called: Command) =>
      withClient(shell, called, async (client) => {
        const name = fullNameIn(client, 'artifact', written);
        const { labels, spec } = (await client.resource(artifactKind, name)) as ArtifactView;
        await new BlobClient(client.transport).name(name, { ...spec, sharedWith }, labels);
        shell.stdout.write(`artifact/${name} ${describeSharing(sharedWith)}\n`);
      }),
  );
}

function registerGet(group: Command, shell: Shell): void {
  const get = group
    .command('get')
    .description('Writes the contents of an artifact to a new file or folder.')
    .argument('<name>', 'name of the artifact')
    .argument('[path]', "destination (default: the artifact's name in the current folder)");
  addExamples(get, 'tendril artifact get model ./model.bin').action(
    (written: string, path: string | undefined, _flags: unknown, called: Command) =>
      withClient(shell, called, async (client) => {
        const name = fullNameIn(client, 'artifact', written);
        const { spec } = (await client.resource(artifactKind, name)) as ArtifactView;
        await fetchContents(
          new BlobClient(client.transport),
          spec,
          resolve(shell.cwd, path ?? shortName(name)),
        );
      }),
  );
}

function registerList(group: Command, shell: Shell): void {
  const list = addOutputOption(group.command('list')).description('Lists artifacts.');
  addExamples(list, 'tendril artifact list').action((flags: GetFlags, called: Command) =>
    withClient(shell, called, (client) => show(shell, client, 'artifact', [], flags)),
  );
}

function registerRemove(group: Command, shell: Shell): void {
  const remove = group
    .command('delete')
    .description('Deletes artifacts that no service uses.')
    .argument('<names...>', 'names of artifacts');
  addExamples(remove, 'tendril artifact delete model').action(
    (names: string[], _flags: unknown, called: Command) =>
      withClient(shell, called, async (client) => {
        for (const name of names.map((written) => fullNameIn(client, 'artifact', written))) {
          await client.deleteResource(artifactKind, name);
          shell.stdout.write(`artifact/${name} deleted\n`);
        }
      }),
  );
}
