/**
 * Copies files to and from a container that is stopped or has no `tar` (runtime/archive-as-user of
 * ports/runtime.ts). Every path goes through `ContainerRoot` (oci/paths-stay-inside).
 */
import {
  chmodSync,
  chownSync,
  closeSync,
  createReadStream,
  fstatSync,
  readlinkSync,
} from 'node:fs';
import { lchown, link, open, opendir, symlink, writeFile } from 'node:fs/promises';
import { posix } from 'node:path';
import { CodedError } from '../../core/model/errors.ts';
import { readTar, type TarEntry, writeTar } from '../../formats/tar.ts';
import { replaceWith } from '../../io/replace-file.ts';
import { systemCode } from '../../io/system-code.ts';
import type { InstanceArchives } from '../../ports/runtime.ts';
import { ContainerUser, refuseSpecialFiles } from '../shared/containers/container-user.ts';
import type { ContainerFolders } from './container-folders.ts';
import { type ContainerRoot, hostPathOf, type OpenedPath, reopen } from './container-root.ts';

const RESTARTED = 'the container restarted meanwhile; copy again, or stop the service first';

/** `pid` is 0 if the container is stopped. */
export function archivesIn(
  folders: ContainerFolders,
  pid: number,
  signal: AbortSignal,
): InstanceArchives {
  const { isRoot, workingDir } = folders.requireState();
  const user = isRoot ? null : ContainerUser.of(pid);
  const locate = (root: ContainerRoot, given: string) =>
    withOpened(root, posix.resolve(workingDir, given), ({ fd, path }) => ({
      path,
      isFolder: fstatSync(fd).isDirectory(),
    }));
  return {
    async isFolder(path) {
      const { close, root } = await folders.openRoot();
      return (
        (
          await locate(root, path)
            .finally(close)
            .catch(() => null)
        )?.isFolder ?? false
      );
    },
    async *read(given) {
      const { close, isReplaced, root } = await folders.openRoot();
      try {
        const { path } = await locate(root, given);
        const entries = readEntries(root, path, posix.basename(path) || '.');
        yield* untilAborted(
          writeTar(user ? user.readable(posix.dirname(path), entries) : entries),
          signal,
        );
        if (isReplaced()) throw new CodedError('copy_failed', RESTARTED);
      } catch (error) {
        throw isReplaced() ? new CodedError('copy_failed', RESTARTED) : copyFailure(error, given);
      } finally {
        await close();
      }
    },
    async write(given, archive) {
      const { close, isReplaced, root } = await folders.openRoot();
      try {
        const { path } = await locate(root, given);
        const entries = refuseSpecialFiles(readTar(untilAborted(archive, signal)));
        for await (const entry of user ? user.writable(path, entries) : entries)
          await writeEntry(root, path, entry);
        if (isReplaced()) throw new CodedError('copy_failed', RESTARTED);
      } catch (error) {
        throw isReplaced() ? new CodedError('copy_failed', RESTARTED) : copyFailure(error, given);
      } finally {
        await close();
      }
    },
  };
}

function copyFailure(error: unknown, path: string): CodedError {
  if (error instanceof CodedError) return error;
  return new CodedError('copy_failed', `${path}: ${systemCode(error) || error}`, [], error);
}

async function* untilAborted(chunks: AsyncIterable<Uint8Array>, signal: AbortSignal) {
  for await (const chunk of chunks) {
    signal.throwIfAborted();
    yield chunk;
  }
}

async function withOpened<T>(
  root: ContainerRoot,
  path: string,
  use: (opened: OpenedPath) => T | Promise<T>,
): Promise<T> {
  const opened = root.open(path);
  if (opened === null) throw new CodedError('copy_failed', `${path} does not exist`);
  try {
    return await use(opened);
  } finally {
    closeSync(opened.fd);
  }
}

/** Skips special files. */
async function* readEntries(
  root: ContainerRoot,
  path: string,
  name: string,
): AsyncGenerator<TarEntry> {
  const opened = root.open(path, 'link');
  if (opened === null)
    throw new CodedError('copy_failed', `${path} has vanished, or its name is not UTF-8`);
  try {
    if (opened.path !== path) throw new CodedError('copy_failed', `${path} has moved`);
    const stats = fstatSync(opened.fd);
    const { gid, mode, mtimeMs, size, uid } = stats;
    const entry = {
      path: name,
      mode: mode & 0o7777,
      uid,
      gid,
      modifiedMs: mtimeMs,
      bytes: 0,
      target: '',
      content: [],
    };
    if (stats.isFile())
      yield { ...entry, kind: 'file', bytes: size, content: readExactly(opened, size) };
    else if (stats.isSymbolicLink()) {
      const target = await withOpened(root, posix.dirname(path), (folder) =>
        readlinkSync(hostPathOf(folder, posix.basename(path))),
      );
      yield { ...entry, kind: 'symlink', target };
    } else if (stats.isDirectory()) {
      yield { ...entry, kind: 'folder' };
      for await (const inner of await opendir(hostPathOf(opened)))
        yield* readEntries(root, posix.join(path, inner.name), `${name}/${inner.name}`);
    }
  } finally {
    closeSync(opened.fd);
  }
}

async function* readExactly(file: OpenedPath, bytes: number): AsyncGenerator<Uint8Array> {
  if (bytes === 0) return;
  const stream = createReadStream('', { fd: reopen(file), end: bytes - 1 });
  yield* stream;
  if (stream.bytesRead < bytes) throw new CodedError('copy_failed', `${file.path} has shrunk`);
}

async function writeEntry(root: ContainerRoot, base: string, entry: TarEntry): Promise<void> {
  const { content, gid, kind, mode, modifiedMs, target, uid } = entry;
  const path = posix.resolve(base, `./${entry.path}`);
  const create = async (draft: string): Promise<void> => {
    if (kind === 'symlink') return symlink(target, draft).then(() => lchown(draft, uid, gid));
    if (kind === 'hardlink') {
      const original = posix.resolve(base, `./${target}`);
      return withOpened(root, posix.dirname(original), (from) => {
        // On the node, two mounts may be on one file system, of which one may be read-only.
        if (from.isReadOnly) throw new CodedError('copy_failed', `${original} is read-only`);
        return link(hostPathOf(from, posix.basename(original)), draft);
      });
    }
    const file = await open(draft, 'wx', 0o600);
    try {
      await writeFile(file, content);
      await file.chown(uid, gid);
      await file.chmod(mode);
      await file.utimes(modifiedMs / 1000, modifiedMs / 1000);
    } finally {
      await file.close();
    }
  };
  const folder = root.openFolder(kind === 'folder' ? path : posix.dirname(path));
  try {
    if (kind === 'folder') {
      chownSync(hostPathOf(folder), uid, gid);
      chmodSync(hostPathOf(folder), mode);
    } else if (root.isMountPoint(posix.join(folder.path, posix.basename(path))))
      throw new CodedError('copy_failed', `${path} is mounted, and cannot be replaced`);
    else
      await replaceWith(hostPathOf(folder, posix.basename(path)), create, { isSharedFolder: true });
  } finally {
    closeSync(folder.fd);
  }
}
