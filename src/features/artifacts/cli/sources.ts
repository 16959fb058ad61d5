/** The blobs of a file or a folder on this machine (ADR 0030). */

import { createHash } from 'node:crypto';
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { hashOf } from '../../../cli/file-hash.ts';
import { readableBytes } from '../../../cli/output/amounts.ts';
import type { UploadGuard } from '../../../cli/upload-guard.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError } from '../../../core/model/errors.ts';
import {
  type BlobReference,
  type FolderFile,
  TOP_FOLDER,
  writeFolder,
} from '../../../core/model/spec/artifact.ts';
import type { FileAccess } from '../../../core/model/spec/fields.ts';
import { findPathProblem } from '../../../core/model/spec/paths.ts';
import { toLinuxMode } from '../../../io/local-paths.ts';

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
  const found = await stat(path).catch(() => null);
  if (found === null) throw new CodedError('invalid_request', `${path} does not exist`);
  if (!found.isDirectory() && shouldPreserve)
    throw new CodedError(
      'invalid_request',
      `${path} is not a folder; for a single file, set mode, uid and gid in spec.artifacts`,
    );
  if (!found.isDirectory()) return [await fileOrigin(guard, path)];
  const files: FolderFile[] = [];
  const origins: BlobOrigin[] = [];
  // Docker Desktop lets every user of a container write to a shared folder, whatever its owner is.
  const keepsFolders = shouldPreserve && process.platform === 'linux';
  if (keepsFolders) {
    origins.push(EMPTY);
    files.push({ path: TOP_FOLDER, ...EMPTY.blob, isFolder: true, ...(await accessOf(path)) });
  }
  for (const { isFolder, name } of await entriesIn(path, keepsFolders)) {
    const problem = findPathProblem(name, 'entry');
    if (problem !== null)
      throw new CodedError(
        'invalid_request',
        `${JSON.stringify(join(path, name))}: expected ${problem}`,
      );
    const origin = isFolder ? EMPTY : await fileOrigin(guard, await guard.admitFrom(path, name));
    origins.push(origin);
    const access = (isFolder ? keepsFolders : shouldPreserve)
      ? await accessOf(join(path, name))
      : {};
    files.push({ path: name, ...origin.blob, isFolder, ...access });
  }
  return [...new Set(origins), folderOrigin(files)];
}

async function accessOf(path: string): Promise<FileAccess> {
  const { gid, mode, uid } = await stat(path);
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

interface FolderEntry extends Pick<FolderFile, 'isFolder'> {
  readonly name: string;
}

/**
 * The files and the empty folders below a folder, and on request the other folders. Programs such
 * as Postgres do not start without their empty folders. Links count as files, and are not followed.
 */
async function entriesIn(folder: string, hasAllFolders: boolean): Promise<readonly FolderEntry[]> {
  const entries: FolderEntry[] = [];
  for (const entry of await readdir(folder, { withFileTypes: true })) {
    const { name } = entry;
    const path = join(folder, name);
    if (entry.isDirectory()) {
      const inner = await entriesIn(path, hasAllFolders);
      if (hasAllFolders || inner.length === 0) entries.push({ name, isFolder: true });
      entries.push(...inner.map((one) => ({ ...one, name: `${name}/${one.name}` })));
    } else if ((await stat(path).catch(() => null))?.isFile()) entries.push({ name });
    else throw new CodedError('invalid_request', `${path} is not a file`);
  }
  const count = entries.length + (hasAllFolders ? 1 : 0); // the folder itself is an entry too
  if (count > limits.artifactFiles)
    throw new CodedError(
      'too_large',
      `${folder} has more than ${limits.artifactFiles} files and folders`,
    );
  return entries;
}
