/** The blobs of a file or a folder on this machine (ADR 0034). */

import { isUtf8 } from 'node:buffer';
import { createHash } from 'node:crypto';
import { lstat, readdir, readlink, realpath, stat } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import { hashOf } from '../../../cli/file-hash.ts';
import { readableBytes } from '../../../cli/output/amounts.ts';
import { isWithin, type UploadGuard } from '../../../cli/upload-guard.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { findLeavingLinks } from '../../../core/model/file-tree.ts';
import {
  type BlobReference,
  type FolderFile,
  TOP_FOLDER,
  writeFolder,
} from '../../../core/model/spec/artifact.ts';
import type { FileAccess } from '../../../core/model/spec/fields.ts';
import { findPathProblem } from '../../../core/model/spec/paths.ts';
import { toLinuxMode, toSlashes } from '../../../io/local-paths.ts';

/** A blob, with its bytes or the file that contains them. */
export interface BlobOrigin {
  readonly blob: BlobReference;
  readonly bytes: string | Uint8Array;
}

const EMPTY: BlobOrigin = {
  blob: { sha256: createHash('sha256').digest('hex'), bytes: 0, folder: false },
  bytes: new Uint8Array(),
};

/**
 * Returns the blobs to upload for a path. For a folder, these are the blobs of its files, followed
 * by the blob with its file list, which has all modes and owners if `shouldPreserve` is set.
 */
export async function originsOf(
  guard: UploadGuard,
  written: string,
  shouldPreserve = false,
): Promise<readonly BlobOrigin[]> {
  const path = await guard.admitArgument(written);
  return listOrigins(guard, path, shouldPreserve, path);
}

/**
 * Like `originsOf`, for the contents of a manifest, whose links may lead anywhere in `project`.
 * Without `project`, the caller only needs the blobs of contents that have been admitted before.
 */
export async function originsOfContents(
  guard: UploadGuard,
  path: string,
  isFolder: boolean,
  project?: string,
): Promise<readonly BlobOrigin[]> {
  return listOrigins(guard, await guard.admitArgument(path), isFolder, project);
}

async function listOrigins(
  guard: UploadGuard,
  path: string,
  shouldPreserve: boolean,
  project: string | undefined,
): Promise<readonly BlobOrigin[]> {
  const found = await stat(path).catch(() => null);
  if (found === null) throw new CodedError('invalid_request', `${path} does not exist`);
  if (!found.isDirectory() && shouldPreserve)
    throw new CodedError(
      'invalid_request',
      `${path} is not a folder; for a single file, set mode, uid and gid in spec.artifacts`,
    );
  if (!found.isDirectory()) return [await fileOrigin(guard, path)];
  const top = await realpath(path);
  const files: FolderFile[] = [];
  const origins: BlobOrigin[] = [];
  // Docker Desktop lets every user of a container write to a shared folder, whatever its owner is.
  const keepsFolders = shouldPreserve && process.platform === 'linux';
  if (keepsFolders) {
    origins.push(EMPTY);
    files.push({ path: TOP_FOLDER, ...EMPTY.blob, isFolder: true, ...(await accessOf(top)) });
  }
  const entries = await entriesIn(top, keepsFolders, (skipped) => {
    if (project) guard.note(`${skipped} is a socket, a pipe or a device, so it is not sent`);
  });
  const leaving = new Set(findLeavingLinks(entries));
  for (const entry of entries) {
    const { isFolder, path: name } = entry;
    const own = join(top, name);
    const problem = findPathProblem(name, 'entry');
    if (problem !== null)
      throw new CodedError('invalid_request', `${JSON.stringify(own)}: expected ${problem}`);
    if (project && leaving.has(entry)) await guard.admitLink(await realpath(project), own);
    const { file, link } = entry.link
      ? await readLink(guard, top, entry, leaving.has(entry))
      : { file: isFolder ? undefined : own, link: undefined };
    if (link) guard.refuseTokens(own, link);
    if (file) await guard.refuseConfigFile(file);
    const origin = file ? await fileOrigin(guard, file) : EMPTY;
    origins.push(origin);
    const access = (isFolder ? keepsFolders : shouldPreserve) ? await accessOf(file ?? own) : {};
    files.push({ path: name, ...origin.blob, isFolder, link, ...access });
  }
  return [...new Set(origins), folderOrigin(files)];
}

/** Decides which target a link in the folder `top` has on a node, and which file it stands for. */
async function readLink(
  guard: UploadGuard,
  top: string,
  { link, path }: FolderEntry,
  isLeaving: boolean,
): Promise<{ readonly file?: string | undefined; readonly link?: string | undefined }> {
  const own = join(top, path);
  const real = await realpath(own).catch(() => null);
  if (real === null) return { link };
  const file = (await stat(real)).isFile() ? real : undefined;
  // In a Git source, a link is the way to share a file with a folder that is sent.
  if (!isWithin(top, real)) return file && guard.isConfined ? { file } : { link };
  // A link that returns to the folder depends on where the folder is on this machine.
  return { file, link: isLeaving ? toSlashes(relative(dirname(own), real)) || '.' : link };
}

async function accessOf(path: string): Promise<FileAccess> {
  const { gid, mode, uid } = await lstat(path);
  return { mode: toLinuxMode(mode), uid, gid };
}

export function folderOrigin(files: readonly FolderFile[]): BlobOrigin {
  const bytes = Buffer.from(writeFolder(files));
  const sha256 = createHash('sha256').update(bytes).digest('hex');
  return { blob: { sha256, bytes: bytes.length, folder: true }, bytes };
}

async function fileOrigin(guard: UploadGuard, path: string): Promise<BlobOrigin> {
  // Check the size before hashing, because reading an oversized file would take many minutes.
  if ((await stat(path)).size > limits.blobBytes)
    throw new CodedError('too_large', `${path} is larger than ${readableBytes(limits.blobBytes)}`);
  const { bytes, sha256 } = await hashOf(path, guard);
  return { blob: { sha256, bytes, folder: false }, bytes: path };
}

type FolderEntry = Pick<FolderFile, 'isFolder' | 'link' | 'path'>;

/**
 * The files, the links and the empty folders below a folder, and on request the other folders.
 * Programs such as Postgres do not start without their empty folders.
 */
async function entriesIn(
  folder: string,
  hasAllFolders: boolean,
  onSkipped: (path: string) => void,
): Promise<readonly FolderEntry[]> {
  const entries: FolderEntry[] = [];
  for (const entry of await readdir(folder, { withFileTypes: true })) {
    const { name } = entry;
    const path = join(folder, name);
    if (entry.isDirectory()) {
      const inner = await entriesIn(path, hasAllFolders, onSkipped);
      if (hasAllFolders || inner.length === 0) entries.push({ path: name, isFolder: true });
      entries.push(...inner.map((one) => ({ ...one, path: `${name}/${one.path}` })));
    } else if (entry.isSymbolicLink()) {
      const target = await readlink(path, 'buffer');
      if (!isUtf8(target))
        throw new CodedError('invalid_request', `the target of the link ${path} is not UTF-8`);
      entries.push({ path: name, link: toSlashes(target.toString()) });
    } else if (entry.isFile()) entries.push({ path: name });
    else onSkipped(path);
  }
  const count = entries.length + (hasAllFolders ? 1 : 0); // the folder itself is an entry too
  if (count > limits.artifactFiles)
    throw new CodedError(
      'too_large',
      `${folder} has more than ${limits.artifactFiles} files and folders`,
    );
  return entries;
}
