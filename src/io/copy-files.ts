/**
 * Copies stored files into a new folder, with exact modes and owners, whatever the umask is.
 *
 *  - artifacts/links-come-last: The symbolic links of a folder are created after all of its
 *    subfolders and files, and replace none of them, so nothing is written through a link.
 */
import { constants } from 'node:fs';
import { chmod, chown, copyFile, lchown, mkdir, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import {
  type FolderFile,
  plainFilesOf,
  subfoldersOf,
  TOP_FOLDER,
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
  for (const file of plainFilesOf(files)) {
    const path = join(target, file.path);
    await copyFile(sourceOf(file), path, constants.COPYFILE_FICLONE);
    await setAccess(path, { ...file, mode: file.mode ?? fileMode });
  }
  await createLinks(target, files);
  for (const { gid, link, path, uid } of files)
    if (link && (uid ?? gid) !== undefined) await lchown(join(target, path), uid ?? -1, gid ?? -1);
  const listed = keepsFolderAccess ? files.filter(({ isFolder }) => isFolder) : [];
  const own = new Map(listed.map((entry) => [join(target, entry.path), fileAccessOf(entry)]));
  // Innermost first, so that no path leads through a folder that another user can change by now.
  for (const folder of [...subfolders.toReversed(), join(target, TOP_FOLDER)])
    await setAccess(folder, { ...folders, ...own.get(folder) });
}

/** All other entries must exist by now (artifacts/links-come-last). */
export async function createLinks(target: string, files: readonly FolderFile[]): Promise<void> {
  for (const { link, path } of files) if (link) await symlink(link, join(target, path));
}

async function setAccess(path: string, { gid, mode, uid }: FileAccess): Promise<void> {
  if (mode !== undefined) await chmod(path, mode & 0o777);
  if ((uid ?? gid) !== undefined) await chown(path, uid ?? -1, gid ?? -1);
}
