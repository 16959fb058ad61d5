/** `tendril object set | get | list | share | delete | snapshot | restore` */

import { resolve } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { type Command, InvalidArgumentError } from 'commander';
import type { ApiClient } from '../../../cli/api/api-client.ts';
import { withClient } from '../../../cli/connect.ts';
import { describeSharing, fullNameIn } from '../../../cli/namespaces.ts';
import { addExamples, addOutputOption, wholeNumber } from '../../../cli/options.ts';
import { formatAge } from '../../../cli/output/age.ts';
import { readableBytes } from '../../../cli/output/amounts.ts';
import { formatJson } from '../../../cli/output/json.ts';
import { formatTable } from '../../../cli/output/table.ts';
import { lineWidthOf } from '../../../cli/output/wrap-text.ts';
import type { Shell } from '../../../cli/shell.ts';
import { UploadGuard } from '../../../cli/upload-guard.ts';
import { fullKey, relativeKey, shortKey } from '../../../core/base/namespaces.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { ttlSchema } from '../../../core/model/object.ts';
import { withoutFolders } from '../../../core/model/spec/artifact.ts';
import { artifactKind } from '../core/kind/kind.ts';
import type { ArtifactView } from '../core/kind/schema.ts';
import { artifactLimits } from '../core/limits.ts';
import { BlobClient } from './blob-client.ts';
import { fetchContents, filesOf } from './fetch.ts';
import { ObjectClient } from './object-client.ts';
import { sendContents } from './send.ts';
import { folderOrigin, originsOf } from './sources.ts';

const PATTERN = 'pattern of keys, in which * stands for any characters';

export function register(program: Command, shell: Shell): void {
  const group = program
    .command('object')
    .description('Stores named values that change, such as results and trained models.');
  registerSet(group, shell);
  registerGet(group, shell);
  registerList(group, shell);
  registerShare(group, shell);
  registerRemove(group, shell);
  registerSnapshot(group, shell);
  registerRestore(group, shell);
}

function registerSet(group: Command, shell: Shell): void {
  const set = group
    .command('set')
    .description('Sets an object to the contents of a file.')
    .argument('<key>', 'for example models/latest')
    .argument('<file>', 'file with the new contents')
    .option(
      '--if-version <n>',
      'only if the object currently has this version; 0: only if it does not exist',
      wholeNumber,
    )
    .option('--ttl <duration>', 'delete the object and its copies after this time', ttlOption);
  addExamples(
    set,
    'tendril object set models/latest ./weights.bin',
    'tendril object set models/latest ./weights.bin --if-version 7',
    'tendril object set offers/today ./offers.json --ttl 12h',
  ).action(
    (
      written: string,
      path: string,
      { ifVersion, ttl }: { readonly ifVersion?: number; readonly ttl?: number },
      called: Command,
    ) =>
      withObjects(shell, called, async ({ blobs, objects, transport }) => {
        const key = fullKey(written, transport.namespace);
        const guard = await UploadGuard.open(shell, called.optsWithGlobals());
        const origins = await originsOf(guard, path);
        const [{ blob } = { blob: null }] = origins;
        if (!blob || blob.folder || origins.length > 1)
          throw new CodedError(
            'invalid_request',
            `${path} is a folder, but an object must be a single file`,
          );
        const { bytes, sha256 } = blob;
        const name = () => objects.set([{ key, sha256, bytes, ifVersion, ttl }]);
        const { effect } = await sendContents(blobs, shell, origins, name);
        shell.stdout.write(`${key} ${effect}\n`);
      }),
  );
}

function ttlOption(text: string): number {
  const ttl = ttlSchema.safeParse(text);
  if (ttl.success) return ttl.data;
  throw new InvalidArgumentError('Expected a duration from 1s to 3650d, for example 90s or 12h.');
}

function registerGet(group: Command, shell: Shell): void {
  const get = group
    .command('get')
    .description('Writes the contents of an object to a new file.')
    .argument('<key>', 'key of the object')
    .argument('<file>', 'file to write, or - for standard output');
  addExamples(get, 'tendril object get models/latest ./weights.bin').action(
    (written: string, path: string, _flags: unknown, called: Command) =>
      withObjects(shell, called, async ({ blobs, objects, transport }) => {
        const key = fullKey(written, transport.namespace);
        const { bytes, expiresInMs, readAtMs, sha256, version } = await objects.get(key);
        const blob = { sha256, bytes, folder: false };
        const isPiped = path === '-';
        if (isPiped) await pipeline(blobs.read(blob, 0), shell.stdout, { end: false });
        else await fetchContents(blobs, blob, resolve(shell.cwd, path));
        const readAt =
          readAtMs === undefined ? '' : ` (${formatAge(shell.nowMs() - readAtMs)} ago)`;
        const expiry = expiresInMs === undefined ? '' : ` and expires in ${formatAge(expiresInMs)}`;
        const output = isPiped ? shell.stderr : shell.stdout;
        output.write(`${key} has version ${version}${readAt}${expiry}\n`);
      }),
  );
}

function registerList(group: Command, shell: Shell): void {
  const list = addOutputOption(group.command('list'), ['table', 'json'])
    .description('Lists objects.')
    .argument('[pattern]', PATTERN, '*');
  addExamples(list, "tendril object list 'models/*'").action(
    (pattern: string, { output }: { readonly output: string }, called: Command) =>
      withObjects(shell, called, async ({ objects, transport }) => {
        const items = await objects.list(fullKey(pattern, transport.namespace));
        const isAnyShared = items.some(({ sharedWith }) => sharedWith !== undefined);
        const isAnyExpiring = items.some(({ expiresInMs }) => expiresInMs !== undefined);
        const head = [
          'KEY',
          'VERSION',
          'SIZE',
          'CHANGED',
          ...(isAnyExpiring ? ['EXPIRES IN'] : []),
          ...(isAnyShared ? ['SHARED WITH'] : []),
        ];
        const rows = items.map(
          ({ bytes, expiresInMs, key, sharedWith = [], updatedAtMs, version }) => [
            relativeKey(key, transport.namespace),
            String(version),
            readableBytes(bytes),
            formatAge(shell.nowMs() - updatedAtMs),
            ...(isAnyExpiring ? [expiresInMs === undefined ? '-' : formatAge(expiresInMs)] : []),
            ...(isAnyShared ? [sharedWith.join(',')] : []),
          ],
        );
        if (output === 'json') shell.stdout.write(formatJson({ items }));
        else if (rows.length === 0) shell.stderr.write('There are no objects.\n');
        else shell.stdout.write(formatTable({ head, rows }, lineWidthOf(shell)));
      }),
  );
}

function registerShare(group: Command, shell: Shell): void {
  const share = group
    .command('share')
    .description(
      'Sets the other namespaces that may read an object, including later versions. `sites` stands for all sites below.',
    )
    .argument('<key>', 'key of the object')
    .argument('[namespaces...]', 'the complete list; omit to stop sharing');
  addExamples(
    share,
    'tendril object share models/latest shop blog',
    'tendril object share prices sites',
  ).action((written: string, sharedWith: string[], _flags: unknown, called: Command) =>
    withObjects(shell, called, async ({ objects, transport }) => {
      const { bytes, key, sha256, version } = await objects.get(
        fullKey(written, transport.namespace),
      );
      await objects.set([{ key, sha256, bytes, ifVersion: version, sharedWith }]);
      shell.stdout.write(`${key} ${describeSharing(sharedWith)}\n`);
    }),
  );
}

function registerRemove(group: Command, shell: Shell): void {
  const remove = group
    .command('delete')
    .description('Deletes all objects that match a pattern.')
    .argument('<patterns...>', PATTERN);
  addExamples(remove, 'tendril object delete models/old', "tendril object delete '*'").action(
    (patterns: string[], _flags: unknown, called: Command) =>
      withObjects(shell, called, async ({ objects, transport }) => {
        for (const pattern of patterns) {
          const { name } = await objects.delete(fullKey(pattern, transport.namespace));
          shell.stdout.write(`${name} deleted\n`);
        }
      }),
  );
}

function registerSnapshot(group: Command, shell: Shell): void {
  const snapshot = group
    .command('snapshot')
    .description('Saves the current contents of objects as an artifact, without copying them.')
    .argument('<artifact>', 'name of the artifact')
    .argument('[pattern]', PATTERN, '*');
  addExamples(snapshot, "tendril object snapshot friday 'models/*'").action(
    (written: string, pattern: string, _flags: unknown, called: Command) =>
      withClient(shell, called, async (client) => {
        const { blobs, objects, transport } = clientsOf(client);
        const name = fullNameIn(client, 'artifact', written);
        const items = await objects.list(fullKey(pattern, transport.namespace));
        // A snapshot would keep their bytes, and a restore would bring them back for good.
        const lasting = items.filter(({ ttlMs }) => ttlMs === undefined);
        const files = lasting.map(({ bytes, key, sha256 }) => ({
          path: shortKey(key),
          sha256,
          bytes,
        }));
        const origin = folderOrigin(files);
        await sendContents(blobs, shell, [origin], () => blobs.name(name, origin.blob));
        shell.stdout.write(`artifact/${name} has ${files.length} objects\n`);
        if (lasting.length < items.length)
          shell.stderr.write(`skipped ${items.length - lasting.length} with a time to live\n`);
      }),
  );
}

function registerRestore(group: Command, shell: Shell): void {
  const restore = group
    .command('restore')
    .description('Restores objects from a snapshot. Other objects are unchanged.')
    .argument('<artifact>', 'name of the snapshot, or of any folder');
  addExamples(restore, 'tendril object restore friday').action(
    (written: string, _flags: unknown, called: Command) =>
      withClient(shell, called, async (client) => {
        const name = fullNameIn(client, 'artifact', written);
        const { spec } = (await client.resource(artifactKind, name)) as ArtifactView;
        if (!spec.folder) throw new CodedError('conflict', `artifact ${name} is not a folder`);
        const { blobs, objects } = clientsOf(client);
        // A link becomes an object only if it leads to a file with contents.
        const files = withoutFolders(await filesOf(blobs, spec)).filter(
          ({ bytes, link }) => !link || bytes > 0,
        );
        const values = files.map(({ bytes, path, sha256 }) => ({
          key: fullKey(path, client.transport.namespace),
          sha256,
          bytes,
        }));
        for (let at = 0; at < values.length; at += artifactLimits.objectsPerRequest)
          await objects.set(values.slice(at, at + artifactLimits.objectsPerRequest));
        shell.stdout.write(`${values.length} objects restored\n`);
      }),
  );
}

function clientsOf({ transport }: ApiClient) {
  return { transport, blobs: new BlobClient(transport), objects: new ObjectClient(transport) };
}

function withObjects(
  shell: Shell,
  called: Command,
  work: (clients: ReturnType<typeof clientsOf>) => Promise<void>,
): Promise<void> {
  return withClient(shell, called, (client) => work(clientsOf(client)));
}
