/** Copies stored files into a new folder, with exact modes and owners, whatever the umask is. */
import { constants } from 'node:fs';
import { chmod, chown, copyFile, mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import {
  type FolderFile,
  subfoldersOf,
  TOP_FOLDER,
  withoutFolders,
} from '../core/model/spec/artifact.ts';
import { type FileAccess, fileAccessOf } from '../core/model/spec/fields.ts';

export interface CopyOptions {
  readonly sourceOf: (file: FolderFile) => string;
  /** The mode of a file that has none. */
  readonly fileMode: number;
  /** Applies to `target` and its subfolders. */
  readonly folders: FileAccess;
  /** Whether the mode and the owner that `files` has for a folder override `folders`. */
  readonly keepsFolderAccess?: boolean;
}

/**
 * `target` must be an empty folder that no other user can write to, because links in it would be
 * followed. Syncs nothing. Node's errors are passed through unchanged.
 */
export async function copyFiles(
  target: string,
  files: readonly FolderFile[],
  { fileMode, folders, keepsFolderAccess, sourceOf }: CopyOptions,
): Promise<void> {
  const subfolders = [...subfoldersOf(files)].map((path) => join(target, path));
  for (const folder of subfolders) await mkdir(folder);
  for (const file of withoutFolders(files)) {
    const path = join(target, file.path);
    await copyFile(sourceOf(file), path, constants.COPYFILE_FICLONE);
    await setAccess(path, { ...file, mode: file.mode ?? fileMode });
  }
  const listed = keepsFolderAccess ? files.filter(({ isFolder }) => isFolder) : [];
  const own = new Map(listed.map((entry) => [join(target, entry.path), fileAccessOf(entry)]));
  // Innermost first, so that no path leads through a folder that another user can change by now.
  for (const folder of [...subfolders.toReversed(), join(target, TOP_FOLDER)])
    await setAccess(folder, { ...folders, ...own.get(folder) });
}

async function setAccess(path: string, { gid, mode, uid }: FileAccess): Promise<void> {
  if (mode !== undefined) await chmod(path, mode & 0o777);
  if ((uid ?? gid) !== undefined) await chown(path, uid ?? -1, gid ?? -1);
}
