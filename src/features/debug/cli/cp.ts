/** `tendril cp INSTANCE:PATH PATH` and `tendril cp PATH INSTANCE:PATH` */

import { realpath } from 'node:fs/promises';
import { basename, isAbsolute, posix } from 'node:path';
import { type Command, InvalidArgumentError } from 'commander';
import type { ApiTransport } from '../../../cli/api/transport.ts';
import { withTransport } from '../../../cli/connect.ts';
import { withInstance } from '../../../cli/names/with-instance.ts';
import { addExamples } from '../../../cli/options.ts';
import { printable, type Shell } from '../../../cli/shell.ts';
import { UploadGuard } from '../../../cli/upload-guard.ts';
import { readTar, writeTar } from '../../../formats/tar.ts';
import { copyFailure } from './copy-failure.ts';
import { DebugClient } from './debug-client.ts';
import { pack } from './pack.ts';
import { targetOf, unpack } from './unpack.ts';

interface RemotePath {
  /** An instance or a service. */
  readonly name: string;
  readonly path: string;
}

export function register(program: Command, shell: Shell): void {
  const command = program
    .command('cp')
    .description(
      'Copies a file or a folder from or to an instance, with the permissions of its user. ' +
        'If the destination is a folder, the copy is placed in it. ' +
        'A relative path in an instance starts from its working directory (docs/how-to/debugging.md).',
    )
    .argument('<source>', 'local path, or NAME:PATH in an instance or a service')
    .argument('<destination>', 'same format; exactly one of the two must be local');
  addExamples(
    command,
    'tendril cp web-3:/tmp/heap.json .',
    'tendril cp ./site web-3:public',
  ).action((source: string, destination: string, _flags: unknown, called: Command) => {
    const [from, to] = [source, destination].map(remoteOf);
    if (from && !to)
      return withTransport(shell, called, (transport) =>
        withInstance(transport, from.name, (at, name) =>
          download(shell, at, { ...from, name }, destination),
        ),
      );
    if (to && !from)
      return withTransport(shell, called, async (transport) => {
        const guard = await UploadGuard.open(shell, called.optsWithGlobals());
        await withInstance(transport, to.name, (at, name) =>
          upload(shell, at, guard, source, { ...to, name }),
        );
      });
    throw new InvalidArgumentError('exactly one of the two paths must be NAME:PATH');
  });
}

/** Before the name comes a kind or an application, or the path of an instance's site. */
const REMOTE = /^((?:[a-z]+\/|(?:[a-z0-9-]+\/)+(?=[\w-]+-[\d.]+:))?[a-z0-9][a-z0-9._-]*):(.*)$/s;

/**
 * Parses `INSTANCE:PATH`, or returns null for a local path. A local path can contain a colon if it
 * starts with `./`.
 */
function remoteOf(written: string): RemotePath | null {
  if (isAbsolute(written)) return null; // such as c:\data on Windows
  const [, name, path] = REMOTE.exec(written) ?? [];
  return name === undefined ? null : { name, path: path || '.' };
}

async function download(
  shell: Shell,
  transport: ApiTransport,
  { name, path }: RemotePath,
  destination: string,
): Promise<void> {
  const target = await targetOf(shell.cwd, destination, posix.basename(path));
  const session = await DebugClient.open(
    transport,
    name,
    'download',
    new URLSearchParams({ path }),
  );
  const opened = () => session.announce(shell);
  await unpack(readTar(session.output({ opened })), target, skipped(shell));
}

async function upload(
  shell: Shell,
  transport: ApiTransport,
  guard: UploadGuard,
  written: string,
  { name, path }: RemotePath,
): Promise<void> {
  const source = await realpath(await guard.admitArgument(written)).catch((error: unknown) => {
    throw copyFailure(error, written);
  });
  // As with cp, `site/.` means the contents of the folder.
  const ownName = /^\.{0,2}$/.test(basename(written)) ? '.' : basename(written);
  const query = new URLSearchParams({ path, name: ownName });
  const session = await DebugClient.open(transport, name, 'upload', query);
  let localFailure: unknown;
  const opened = (chosenName = ownName): void => {
    session.announce(shell);
    session.sendInput(writeTar(pack(guard, source, chosenName, skipped(shell)))).catch((error) => {
      localFailure = copyFailure(error, written);
      session.close();
    });
  };
  try {
    for await (const _bytes of session.output({ opened }));
  } catch (error) {
    throw localFailure ?? error;
  }
}

function skipped({ stderr }: Shell): (path: string, why: string) => void {
  return (path, why) => void stderr.write(`warning: ${printable(path)} was not copied: ${why}\n`);
}
