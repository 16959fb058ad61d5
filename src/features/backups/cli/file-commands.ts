/** `tendril volume ls`, `cp`, `export` and `import` */
import { createReadStream } from 'node:fs';
import { realpath, stat } from 'node:fs/promises';
import { basename, posix, resolve } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { type Command, InvalidArgumentError } from 'commander';
import { confirmOverwrite } from '../../../cli/confirm/confirm-overwrite.ts';
import { addExamples } from '../../../cli/options.ts';
import { printable, type Shell } from '../../../cli/shell.ts';
import { UploadGuard } from '../../../cli/upload-guard.ts';
import { readTar, writeTar } from '../../../formats/tar.ts';
import { replaceFile } from '../../../io/replace-file.ts';
import { copyFailure } from '../../debug/cli/copy-failure.ts';
import { pack } from '../../debug/cli/pack.ts';
import { targetOf, unpack } from '../../debug/cli/unpack.ts';
import {
  addReplaceOptions,
  confirm,
  describeUndo,
  type ReplaceFlags,
} from './snapshot-commands.ts';
import { ON_OPTION, type VolumeClient, withVolumes } from './volume-client.ts';

const VOLUME = ['<volume>', 'name of the volume, as `tendril get volumes` shows it'] as const;

export function addFileCommands(group: Command, shell: Shell): void {
  const ls = group
    .command('ls')
    .description('Lists the files in a volume, even while its service is stopped or crashing.')
    .argument('<volume>', 'VOLUME, or VOLUME:PATH')
    .option(...ON_OPTION);
  addExamples(ls, 'tendril volume ls db/data:pg_wal --on ulm').action(
    (written: string, _flags: unknown, called: Command) => {
      const { path, volume } = parseRemote(written) ?? { volume: written };
      return withVolumes(shell, called, volume, async (client) => {
        for await (const chunk of client.readFiles({ format: 'list', path }))
          shell.stdout.write(printable(chunk.toString()));
      });
    },
  );
  addCp(group, shell);
  addArchiveCommands(group, shell);
}

function addCp(group: Command, shell: Shell): void {
  const cp = group
    .command('cp')
    .description(
      'Copies a file or a folder from or to a volume, even while its service is stopped or crashing. For a copy to the volume, the application is stopped and started again.',
    )
    .argument('<source>', 'local path, or VOLUME:PATH')
    .argument('<destination>', 'same format; exactly one of the two must be local')
    .option(...ON_OPTION);
  addExamples(
    cp,
    'tendril volume cp db/data:postgresql.conf . --on ulm',
    'tendril volume cp postgresql.conf db/data: --on ulm',
  ).action((source: string, destination: string, _flags: unknown, called: Command) => {
    const [from, to] = [source, destination].map(parseRemote);
    const skipped = (client: VolumeClient) => (path: string, why: string) =>
      client.warn(`${path} was not copied: ${why}`);
    if (from && !to)
      return withVolumes(shell, called, from.volume, async (client) => {
        const target = await targetOf(shell.cwd, destination, posix.basename(from.path));
        const archive = client.readFiles({ format: 'tar', path: from.path });
        await unpack(readTar(archive), target, skipped(client));
      });
    if (from || !to)
      throw new InvalidArgumentError('exactly one of the two paths must be VOLUME:PATH');
    return withVolumes(shell, called, to.volume, async (client) => {
      const { guard, path } = await admit(shell, called, source);
      // As with cp, `site/.` means the contents of the folder.
      const entry = /^\.{0,2}$/.test(basename(source)) ? '.' : basename(source);
      const archive = writeTar(pack(guard, path, entry, skipped(client)));
      const { on } = await client.runJob({ type: 'copy', entry, path: to.path }, archive);
      shell.stdout.write(`copied to ${on}; the application was stopped meanwhile\n`);
    });
  });
}

function addArchiveCommands(group: Command, shell: Shell): void {
  const exporting = group
    .command('export')
    .description(
      'Writes a volume to a tar archive, with its owners, modes and links. The service is not frozen, so stop a database first: tendril stop NAME.',
    )
    .argument(...VOLUME)
    .argument('<file>', 'the archive, or - for standard output')
    .option(...ON_OPTION);
  addExamples(exporting, 'tendril volume export db/data data.tar --on ulm').action(
    (volume: string, file: string, _flags: unknown, called: Command) =>
      withVolumes(shell, called, volume, async (client) => {
        const path = resolve(shell.cwd, file);
        if (file !== '-' && (await stat(path).catch(() => null))?.isFile() === false)
          throw new InvalidArgumentError(`${file} is not a file; for standard output, use -`);
        if (file !== '-') await confirmOverwrite(shell, file);
        const archive = client.readFiles({ format: 'export' });
        if (file === '-') return pipeline(archive, shell.stdout, { end: false });
        await replaceFile(path, archive).catch((error: unknown) => {
          throw copyFailure(error, file);
        });
        shell.stdout.write(`${volume} exported to ${file}\n`);
      }),
  );

  const importing = group
    .command('import')
    .description(
      'Replaces a volume with the contents of an uncompressed tar archive. The application stops only after the archive has arrived, and the node takes a snapshot of the current data first.',
    )
    .argument(...VOLUME)
    .argument('<file>', 'the archive, or - for standard input')
    .option(...ON_OPTION);
  addExamples(
    addReplaceOptions(importing),
    'tendril volume import db/data data.tar --on ulm',
  ).action((volume: string, file: string, flags: ReplaceFlags, called: Command) =>
    withVolumes(shell, called, volume, async (client) => {
      const path = file === '-' ? null : (await admit(shell, called, file)).path;
      if (path !== null && (await stat(path)).isDirectory())
        throw new InvalidArgumentError(`${file} is a folder; use tendril volume cp`);
      if (/\.t?gz$/.test(file))
        throw new InvalidArgumentError(`${file} is compressed; run gunzip on it first`);
      await confirm(shell, flags, `This stops the application, and replaces ${volume}.`);
      const action = { type: 'import', discardsCurrent: flags.discardCurrent } as const;
      const job = await client.runJob(action, path === null ? shell.stdin : readLazily(path));
      shell.stdout.write(`${volume} imported on ${job.on}\n${describeUndo(client, job)}`);
    }),
  );
}

async function* readLazily(path: string): AsyncGenerator<Buffer> {
  try {
    yield* createReadStream(path);
  } catch (error) {
    throw copyFailure(error, path);
  }
}

async function admit(shell: Shell, called: Command, written: string) {
  const guard = await UploadGuard.open(shell, called.optsWithGlobals());
  const path = await realpath(await guard.admitArgument(written)).catch((error: unknown) => {
    throw copyFailure(error, written);
  });
  return { guard, path };
}

/** Parses `VOLUME:PATH`. A local path can contain a colon if it starts with `./`. */
function parseRemote(written: string): { readonly volume: string; readonly path: string } | null {
  const [, volume, path] = /^([a-z0-9][a-z0-9.-]*\/[a-z0-9-]+):(.*)$/s.exec(written) ?? [];
  return volume === undefined ? null : { volume, path: path || '.' };
}
