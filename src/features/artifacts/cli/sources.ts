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
  writeFolder,
} from '../../../core/model/spec/artifact.ts';
import type { FileAccess } from '../../../core/model/spec/fields.ts';
import { findPathProblem } from '../../../core/model/spec/paths.ts';

/** A blob, with its bytes or the file that contains them. */
export interface BlobOrigin {
  readonly blob: BlobReference;
  readonly bytes: string | Uint8Array;
}

/**
 * Returns the blobs to upload for a path. For a folder, these are the blobs of its files, followed
 * by the blob with its file list, which has the files' modes and owners if `shouldPreserve` is set.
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
  for (const name of await namesIn(path)) {
    const problem = findPathProblem(name, 'entry');
    if (problem !== null)
      throw new CodedError(
        'invalid_request',
        `${JSON.stringify(join(path, name))}: expected ${problem}`,
      );
    const origin = await fileOrigin(guard, await guard.admitFrom(path, name));
    origins.push(origin);
    const access = shouldPreserve ? await accessOf(join(path, name)) : {};
    files.push({ path: name, ...origin.blob, ...access });
  }
  return [...origins, folderOrigin(files)];
}

async function accessOf(path: string): Promise<FileAccess> {
  const { gid, mode, uid } = await stat(path);
  return { mode: mode & 0o777, uid, gid };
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

/** The files in a folder and its subfolders. Links count as files, and are not followed. */
async function namesIn(folder: string): Promise<readonly string[]> {
  const names: string[] = [];
  for (const entry of await readdir(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name);
    if (entry.isDirectory())
      names.push(...(await namesIn(path)).map((name) => `${entry.name}/${name}`));
    else if ((await stat(path).catch(() => null))?.isFile()) names.push(entry.name);
    else throw new CodedError('invalid_request', `${path} is not a file`);
  }
  if (names.length > limits.artifactFiles)
    throw new CodedError('too_large', `${folder} has more than ${limits.artifactFiles} files`);
  return names;
}
