/**
 * Writes the archive of an instance to the local disk. The instance and its node may be hostile.
 *
 *  - unpack/stay-inside-target: Nothing is written outside the target. No link is created or
 *    followed below it.
 *  - unpack/replace-when-complete: A file replaces an older one only when it is complete.
 */
import { createReadStream } from 'node:fs';
import { lstat, mkdir, realpath, stat } from 'node:fs/promises';
import { join, resolve, sep } from 'node:path';
import { HintedError } from '../../../cli/hinted-error.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { segmentsOf, type TarEntry } from '../../../formats/tar.ts';
import { replaceFile } from '../../../io/replace-file.ts';
import { copyFailure } from './copy-failure.ts';

/** Matches a path segment that is not a plain file name. Windows has a different separator. */
const NO_NAME = sep === '/' ? /^\.\.$|\0/ : /^\.\.$|[\0\\:]/;

/** Where the copy goes, as with cp. `name` is the last segment of the path that the user wrote. */
export async function targetOf(cwd: string, destination: string, name: string): Promise<string> {
  const written = resolve(cwd, destination);
  const path = await realpath(written).catch(() => written);
  if ((await stat(path).catch(() => null))?.isDirectory())
    return name === '..' ? path : join(path, name);
  if (destination.endsWith('/'))
    throw new CodedError('copy_failed', `${destination} is not a folder`);
  return path;
}

/**
 * Extracts an archive. The first entry is written to `target` regardless of its name, and all other
 * entries must be below it.
 */
export async function unpack(
  entries: AsyncIterable<TarEntry>,
  target: string,
  skipped: (path: string, why: string) => void,
): Promise<void> {
  let top: readonly string[] | undefined;
  for await (const entry of entries) {
    const isFirst = top === undefined;
    top ??= segmentsOf(entry.path);
    let path = target;
    try {
      path = await localPath(target, top, entry.path);
      if (entry.kind === 'folder') await makeFolder(path, entry.mode);
      else if (entry.kind === 'file') await unpackFile(path, entry.content, entry.mode);
      else if (entry.kind === 'hardlink')
        await copyEarlierFile(await localPath(target, top, entry.target), path, entry.mode);
      else if (isFirst) throw new CodedError('copy_failed', 'the source is not a file or folder');
      else skipped(entry.path, entry.kind === 'symlink' ? 'it is a link' : 'it is not a file');
    } catch (error) {
      throw copyFailure(error, path);
    }
  }
}

/**
 * Maps a path in the archive to a local path. Rejects unless it passes only through real folders
 * inside the target (unpack/stay-inside-target).
 */
async function localPath(target: string, top: readonly string[], given: string): Promise<string> {
  const segments = segmentsOf(given);
  const below = segments.slice(top.length);
  const isBelowTop = top.every((segment, at) => segments[at] === segment);
  if (!isBelowTop || below.some((segment) => NO_NAME.test(segment)))
    throw new HintedError(
      'copy_failed',
      `the archive contains a path outside the destination: ${given}`,
      [],
      'The instance or its node may be compromised. Nothing was written outside the destination.',
    );
  let path = target;
  for (const segment of below) {
    await checkKind(path, 'folder');
    path = join(path, segment);
  }
  return path;
}

async function checkKind(path: string, kind: 'file' | 'folder'): Promise<void> {
  const found = await lstat(path);
  if (!(kind === 'file' ? found.isFile() : found.isDirectory()))
    throw new CodedError('copy_failed', `${path} exists on this machine and is not a ${kind}`);
}

async function exists(path: string): Promise<boolean> {
  return (await lstat(path).catch(() => null)) !== null;
}

async function makeFolder(path: string, mode: number): Promise<void> {
  if (await exists(path)) await checkKind(path, 'folder');
  else await mkdir(path, (mode & 0o777) | 0o700);
}

async function copyEarlierFile(source: string, path: string, mode: number): Promise<void> {
  await checkKind(source, 'file');
  await unpackFile(path, createReadStream(source), mode);
}

/**
 * Writes one file from the archive. Only the permission bits of `mode` are kept, so the file is
 * never setuid.
 */
async function unpackFile(path: string, content: TarEntry['content'], mode: number) {
  if (await exists(path)) await checkKind(path, 'file');
  await replaceFile(path, content, { mode: mode & 0o777, isDurable: false, isSharedFolder: true });
}
