/** The blobs of a file or a folder on this machine (ADR 0030). */
import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { limits } from '../../core/base/limits.ts';
import { type BlobReference, type FolderFile, writeFolder } from '../../core/model/artifact.ts';
import { CodedError } from '../../core/model/errors.ts';
import { readableBytes } from '../output/amounts.ts';

/** A blob, and its bytes or the file with them. */
export interface BlobOrigin {
  readonly blob: BlobReference;
  readonly bytes: string | Uint8Array;
}

/** For a folder: the blobs of its files, then the blob with their list. */
export async function originsOf(path: string): Promise<readonly BlobOrigin[]> {
  const found = await stat(path).catch(() => null);
  if (found === null) throw new CodedError('invalid_request', `${path} does not exist`);
  if (!found.isDirectory()) return [await fileOrigin(path)];
  const files: FolderFile[] = [];
  const origins: BlobOrigin[] = [];
  for (const name of await namesIn(path)) {
    const origin = await fileOrigin(join(path, name));
    origins.push(origin);
    files.push({ path: name, ...origin.blob });
  }
  return [...origins, folderOrigin(files)];
}

export function folderOrigin(files: readonly FolderFile[]): BlobOrigin {
  const bytes = Buffer.from(writeFolder(files));
  const sha256 = createHash('sha256').update(bytes).digest('hex');
  return { blob: { sha256, bytes: bytes.length, folder: true }, bytes };
}

async function fileOrigin(path: string): Promise<BlobOrigin> {
  // Reading such a file would take many minutes.
  if ((await stat(path)).size > limits.blobBytes)
    throw new CodedError('too_large', `${path} has more than ${readableBytes(limits.blobBytes)}`);
  const { bytes, sha256 } = await hashOf(path);
  return { blob: { sha256, bytes, folder: false }, bytes: path };
}

export async function hashOf(path: string): Promise<Pick<BlobReference, 'bytes' | 'sha256'>> {
  const hash = createHash('sha256');
  const file = createReadStream(path);
  await pipeline(file, hash);
  return { sha256: hash.digest('hex'), bytes: file.bytesRead };
}

/** The files in a folder and its subfolders. Links to files count as files. */
async function namesIn(folder: string): Promise<readonly string[]> {
  const names: string[] = [];
  for (const entry of await readdir(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name);
    if (entry.isDirectory())
      names.push(...(await namesIn(path)).map((name) => `${entry.name}/${name}`));
    else if ((await stat(path)).isFile()) names.push(entry.name);
    else throw new CodedError('invalid_request', `${path} is not a file`);
  }
  if (names.length > limits.artifactFiles)
    throw new CodedError('too_large', `${folder} has more than ${limits.artifactFiles} files`);
  return names;
}
