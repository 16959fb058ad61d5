/**
 * Writes the files that a service declares into the working folder of an instance. The instance's
 * user owns that folder and may have put symbolic links anywhere in it, so each folder is opened
 * separately and links are refused. Files with secrets are kept in memory instead, and the working
 * folder has links to their folders.
 */
import {
  closeSync,
  constants,
  fchownSync,
  lstatSync,
  mkdirSync,
  openSync,
  readSync,
  symlinkSync,
} from 'node:fs';
import { partsOf, requirePath, type SafePath } from '../../core/model/spec/paths.ts';
import type { InstanceFile } from '../../core/model/spec/service.ts';
import { replaceFileSync, replaceWithSync } from '../../io/replace-file.ts';
import type { InstanceSecrets } from '../../ports/runtime.ts';
import type { FileOwner } from '../../ports/secret-files.ts';
import { fileFailure, ioErrorCode } from '../shared/linux/io-errors.ts';

/**
 * Writes the files whose content has changed, including files with secrets, and makes `owner` their
 * owner. Returns the changed files.
 */
export function writeInstanceFiles(
  workFolder: string,
  files: readonly InstanceFile[],
  owner: FileOwner | null,
  secrets?: InstanceSecrets,
): InstanceFile[] {
  const changed = files.filter((file) =>
    inFolderOf(workFolder, requirePath(file.path, 'relative'), owner, (folder, name) =>
      writeFile(folder, name, file, owner),
    ),
  );
  if (secrets === undefined) return changed;
  const inMemory = secrets.writeFiles(owner);
  for (const { path, source } of inMemory.folders)
    linkInWorkFolder(workFolder, path, source, owner);
  return [...changed, ...inMemory.changed];
}

/** Puts a link to `target` into the working folder. */
export function linkInWorkFolder(
  workFolder: string,
  path: string,
  target: string,
  owner: FileOwner | null,
): void {
  inFolderOf(workFolder, requirePath(path, 'relative'), owner, (folder, name) =>
    linkTo(target, folder, name),
  );
}

/**
 * Opens the parent folder of `path`, and calls `write` with that folder and the last path
 * component.
 */
function inFolderOf<T>(
  workFolder: string,
  path: SafePath<'relative'>,
  owner: FileOwner | null,
  write: (folder: number, name: string) => T,
): T {
  const names = partsOf(path);
  const name = names.pop() ?? '';
  try {
    let folder = openFolder(workFolder);
    try {
      for (const next of names) {
        const inner = enterFolder(folder, next, owner);
        closeSync(folder);
        folder = inner;
      }
      return write(folder, name);
    } finally {
      closeSync(folder);
    }
  } catch (error) {
    throw fileFailure(error, `cannot write the file ${path}`);
  }
}

/** Returns false if the file already had this content. */
function writeFile(
  folder: number,
  name: string,
  { mode, text }: InstanceFile,
  owner: FileOwner | null,
): boolean {
  const [path, bytes] = [at(folder, name), Buffer.from(text)];
  const isSame = readStart(path, bytes.length + 1)?.equals(bytes) ?? false;
  if (isSame && (mode === undefined || (lstatSync(path).mode & 0o777) === mode)) return false;
  replaceFileSync(path, bytes, { mode: mode ?? 0o600, owner, isSharedFolder: true });
  return !isSame;
}

/** Replaces any previous link, because the target may have moved after a reboot. */
function linkTo(target: string, folder: number, name: string): void {
  replaceWithSync(at(folder, name), (draft) => symlinkSync(target, draft), {
    isSharedFolder: true,
  });
}

function enterFolder(folder: number, name: string, owner: FileOwner | null): number {
  try {
    mkdirSync(at(folder, name), 0o700);
  } catch (error) {
    if (ioErrorCode(error) !== 'EEXIST') throw error;
    return openFolder(at(folder, name));
  }
  const made = openFolder(at(folder, name));
  if (owner) fchownSync(made, owner.uid, owner.gid);
  return made;
}

export function openFolder(path: string): number {
  return openSync(path, constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW);
}

/**
 * A path to `name` in an open folder that stays valid if the folder is moved or replaced. Stands in
 * for openat(2), which Node lacks.
 */
export function at(folder: number, name: string): string {
  return `/proc/self/fd/${folder}/${name}`;
}

/**
 * Reads at most `length` bytes, or returns null if the file cannot be read. An instance can make a
 * file of any size without using disk space, so tendril never reads a whole file.
 */
export function readStart(path: string, length: number): Buffer | null {
  try {
    const file = openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
    try {
      const bytes = Buffer.alloc(length);
      return bytes.subarray(0, readSync(file, bytes, 0, length, 0));
    } finally {
      closeSync(file);
    }
  } catch {
    return null;
  }
}
