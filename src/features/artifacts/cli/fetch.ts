/** Writes the contents of artifacts and objects to files. */
import { mkdir, open, rename, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { StreamBroken } from '../../../cli/api/failures.ts';
import { hashOf } from '../../../cli/file-hash.ts';
import { CodedError } from '../../../core/model/errors.ts';
import {
  type BlobReference,
  blobOf,
  type FolderFile,
  readFolder,
} from '../../../core/model/spec/artifact.ts';
import { createLinks } from '../../../io/copy-files.ts';
import { hasLocalSyntax } from '../../../io/local-paths.ts';
import type { BlobClient } from './blob-client.ts';

/**
 * Downloads the contents to `path`, which must not exist. A later call with the same path resumes
 * an interrupted download.
 */
export async function fetchContents(
  client: BlobClient,
  blob: BlobReference,
  path: string,
): Promise<void> {
  if (await stat(path).catch(() => null))
    throw new CodedError('conflict', `${path} already exists; remove it or choose another path`);
  const draft = `${path}.part`;
  const files = blob.folder ? await filesOf(client, blob) : [];
  if (blob.folder)
    for (const file of files) {
      if (hasLocalSyntax(file.path))
        throw new CodedError('invalid_request', `${file.path} is not a valid path on this system`);
      const target = join(draft, file.path);
      await mkdir(file.isFolder ? target : dirname(target), { recursive: true });
      if (!file.isFolder && !file.link) await fetchFile(client, blobOf(file), target);
    }
  else await fetchFile(client, blob, draft);
  await rename(draft, path);
  // A draft has no links, because a later call writes into it (artifacts/links-come-last).
  await createLinks(path, files);
}

/** The files of a folder. */
export async function filesOf(
  client: BlobClient,
  folder: BlobReference,
): Promise<readonly FolderFile[]> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of client.read(folder, 0)) chunks.push(chunk);
  return readFolder(Buffer.concat(chunks).toString());
}

async function fetchFile(client: BlobClient, blob: BlobReference, path: string): Promise<void> {
  const file = await open(path, 'a');
  try {
    let at = (await file.stat()).size;
    for (let before = -1; at < blob.bytes;) {
      const isStuck = at === before;
      before = at;
      try {
        for await (const chunk of client.read(blob, at)) {
          await file.appendFile(chunk);
          at += chunk.length;
        }
      } catch (error) {
        if (!(error instanceof StreamBroken) || isStuck) throw error;
      }
    }
  } finally {
    await file.close();
  }
  if ((await hashOf(path)).sha256 !== blob.sha256)
    throw new CodedError(
      'artifact_damaged',
      `the download at ${path} is corrupt; remove it and try again`,
    );
}
