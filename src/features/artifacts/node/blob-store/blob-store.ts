/**
 * Stores blobs as files in a folder. `HASH` is a complete blob, `HASH.part.NAME` is a draft, and
 * `HASH.folder` holds links to the files of a folder, for containers. `HASH.folder.copies` holds
 * copies with other modes or owners. The modification time of a file is the time of its last use.
 *
 * Instances have links to these files, so all users may read and execute them, and none may write
 * them. Only tendril can enter the folder, however.
 */

import { createHash } from 'node:crypto';
import { createReadStream, existsSync } from 'node:fs';
import {
  chmod,
  type FileHandle,
  mkdir,
  open,
  readdir,
  rename,
  rm,
  stat,
  statfs,
} from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { KeyedQueue } from '../../../../async/keyed-queue.ts';
import { SerialQueue } from '../../../../async/serial-queue.ts';
import { freeBytesOf } from '../../../../core/base/free-space.ts';
import { CodedError } from '../../../../core/model/errors.ts';
import {
  type FolderFile,
  plainFilesOf,
  subfoldersOf,
} from '../../../../core/model/spec/artifact.ts';
import { type FileAccess, fileAccessOf } from '../../../../core/model/spec/fields.ts';
import { copyFiles, createLinks } from '../../../../io/copy-files.ts';
import { linkOrCopy } from '../../../../io/link-or-copy.ts';
import { syncFolder } from '../../../../io/replace-file.ts';
import { syncEach, syncFileSystem } from '../../../../io/sync-files.ts';
import { trimZeroTail } from '../../../../io/trim-zero-tail.ts';
import type { StoredBlob } from '../../core/eviction.ts';
import { artifactLimits } from '../../core/limits.ts';
import type { BlobDraft, BlobStore } from '../../ports/blob-store.ts';
import { codedBlobError, isMissing } from './blob-errors.ts';

const READ_BYTES = 256 * 1024;
/** The minimum size of a read, which is one TLS record. */
const READ_BYTES_MIN = 16 * 1024;
const COMPLETE_MODE = 0o555;
const WHOLE = { force: true, recursive: true };

export class FileBlobStore implements BlobStore {
  /**
   * Serialises reads, so that log writes and heartbeats do not queue behind a thousand concurrent
   * readers.
   */
  readonly #reads = new SerialQueue();
  #readers = 0;
  /**
   * Serialises the work on each linked folder, because artifacts of several teams can have the same
   * file list.
   */
  readonly #folders = new KeyedQueue();
  readonly #directory: string;
  #draftsTrimmed: Promise<void> | null = null;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** The path of a complete blob. */
  pathOf(hash: string): string {
    return join(this.#directory, hash);
  }

  async list(): Promise<readonly StoredBlob[]> {
    const found: StoredBlob[] = [];
    for (const name of await readdir(this.#directory).catch(() => [])) {
      const [hash = '', kind = '', draft = ''] = name.split('.');
      if (kind === 'folder') continue;
      const file = await stat(join(this.#directory, name)).catch(() => null);
      if (file)
        found.push({
          hash,
          ...(kind === 'part' && { draft }),
          bytes: file.size,
          usedMs: file.mtimeMs,
        });
    }
    return found;
  }

  async freeBytes(): Promise<number> {
    await this.#makeDirectory();
    return freeBytesOf(await statfs(this.#directory));
  }

  async has(hash: string): Promise<boolean> {
    try {
      const file = await open(this.pathOf(hash), 'r');
      const now = new Date();
      await file.utimes(now, now).finally(() => file.close());
      return true;
    } catch (error) {
      if (isMissing(error)) return false;
      throw codedBlobError(error);
    }
  }

  async sizeOf(hash: string): Promise<number> {
    const file = await this.#open(hash, undefined);
    return (await file.stat().finally(() => file.close())).size;
  }

  async verify(hash: string): Promise<boolean> {
    try {
      if ((await hashFile(this.pathOf(hash))) === hash) return true;
      // Its folders stay, because running containers may have mounted them.
      await rm(this.pathOf(hash));
    } catch (error) {
      if (!isMissing(error)) throw codedBlobError(error);
    }
    return false;
  }

  async draft(hash: string, name: string): Promise<BlobDraft> {
    await this.#makeDirectory();
    await this.#trimDraftsOnce();
    const path = this.#partOf(hash, name);
    try {
      const file = await open(path, 'a', 0o600);
      return new FileDraft(file, (await file.stat()).size, () => this.#complete(hash, path, file));
    } catch (error) {
      throw codedBlobError(error);
    }
  }

  async *read(hash: string, from: number, draft?: string): AsyncGenerator<Uint8Array> {
    if (draft !== undefined) await this.#trimDraftsOnce();
    const file = await this.#open(hash, draft);
    this.#readers += 1;
    try {
      for (let at = from; ;) {
        const { buffer, bytesRead } = await this.#reads.run(() => {
          const share = Math.floor(artifactLimits.blobReadBytes / this.#readers);
          const bytes = Math.max(READ_BYTES_MIN, Math.min(share, READ_BYTES));
          return file.read(Buffer.allocUnsafe(bytes), 0, bytes, at);
        });
        if (bytesRead === 0) return;
        at += bytesRead;
        yield buffer.subarray(0, bytesRead);
      }
    } catch (error) {
      throw codedBlobError(error);
    } finally {
      this.#readers -= 1;
      await file.close();
    }
  }

  /**
   * Creates a folder with links to these files, which must be stored here, and returns its path.
   * `freeUpSpace` is awaited with the number of subfolders before they are created.
   */
  linkFolder(
    hash: string,
    files: readonly FolderFile[],
    freeUpSpace: (folders: number) => Promise<void>,
  ): Promise<string> {
    const folder = `${this.pathOf(hash)}.folder`;
    return this.#folders.run(hash, async () => {
      if (existsSync(folder)) return folder;
      const draft = `${folder}.new`;
      const subfolders = subfoldersOf(files);
      try {
        await rm(draft, WHOLE);
        if (subfolders.size > 0) await freeUpSpace(subfolders.size);
        const folders = ['', ...subfolders].map((path) => join(draft, path));
        for (const path of folders) await makeReadable(path);
        for (const { path, sha256 } of plainFilesOf(files))
          await linkOrCopy(this.pathOf(sha256), join(draft, path));
        await createLinks(draft, files);
        // An existing folder is never checked again, so it must be complete after a power cut.
        await syncEach(folders, syncFolder);
        await rename(draft, folder);
        return folder;
      } catch (error) {
        await rm(draft, WHOLE).catch(() => undefined);
        throw codedBlobError(error);
      }
    });
  }

  /**
   * Like `linkFolder`, but copies the files, because a link cannot have its own mode or owner.
   * `access` overrides the modes and owners in `files`. Each namespace has its own copies, so that
   * none can use up the limit of another.
   */
  copyFolder(
    hash: string,
    files: readonly FolderFile[],
    access: FileAccess & { readonly isFolder: boolean; readonly namespace: string },
    freeUpSpace: () => Promise<void>,
  ): Promise<string> {
    const { gid, isFolder, mode, namespace, uid } = access;
    // The namespace comes from an unvalidated name in an assignment, so hash it.
    const team = createHash('sha256').update(namespace).digest('hex');
    const copies = join(`${this.pathOf(hash)}.folder.copies`, team);
    const folder = join(copies, [isFolder ? 'folder' : 'file', mode, uid, gid].join('-'));
    return this.#folders.run(hash, async () => {
      if (existsSync(folder)) return folder;
      const draft = join(copies, 'new');
      try {
        await rm(draft, WHOLE);
        const existing = await readdir(copies).catch(() => []);
        if (existing.length >= artifactLimits.artifactCopies)
          throw new CodedError(
            'too_large',
            `a node keeps an artifact with at most ${artifactLimits.artifactCopies} different modes and owners; use an earlier one, or change the artifact`,
          );
        await freeUpSpace();
        await mkdir(draft, { recursive: true });
        await copyFiles(
          draft,
          files.map((file) => ({ ...file, ...fileAccessOf(access) })),
          {
            sourceOf: ({ sha256 }) => this.pathOf(sha256),
            fileMode: COMPLETE_MODE,
            folders: { mode: 0o755, uid, gid },
          },
        );
        await syncFileSystem(copies);
        await rename(draft, folder);
        return folder;
      } catch (error) {
        await rm(draft, WHOLE).catch(() => undefined);
        throw error instanceof CodedError ? error : codedBlobError(error);
      }
    });
  }

  async remove(hash: string, draft?: string): Promise<void> {
    if (draft !== undefined) return rm(this.#partOf(hash, draft), WHOLE);
    // Remove the blob last, because `list` does not show a folder without it.
    for (const end of ['.folder.copies', '.folder.new', '.folder', ''])
      await rm(this.pathOf(hash) + end, WHOLE);
  }

  #partOf(hash: string, draft: string): string {
    return `${this.pathOf(hash)}.part.${draft}`;
  }

  /** Only drafts from before the start of this process can have been through a power cut. */
  #trimDraftsOnce(): Promise<void> {
    const trim = async () => {
      for (const name of await readdir(this.#directory).catch(() => []))
        if (name.includes('.part.')) await trimZeroTail(join(this.#directory, name));
    };
    this.#draftsTrimmed ??= trim();
    return this.#draftsTrimmed;
  }

  async #makeDirectory(): Promise<void> {
    try {
      await mkdir(this.#directory, { recursive: true, mode: 0o700 });
    } catch (error) {
      throw codedBlobError(error);
    }
  }

  /**
   * Opens the complete blob, or else the named draft. The complete blob is tried again last,
   * because the draft may be completed between the first two attempts.
   */
  async #open(hash: string, draft: string | undefined): Promise<FileHandle> {
    const complete = this.pathOf(hash);
    const paths =
      draft === undefined ? [complete] : [complete, this.#partOf(hash, draft), complete];
    for (const path of paths)
      try {
        return await open(path, 'r');
      } catch (error) {
        if (!isMissing(error)) throw codedBlobError(error);
      }
    throw new CodedError('not_found', `blob ${hash}`);
  }

  /**
   * Syncs the content, then renames the file, then syncs the folder
   * (blob-store/verified-and-durable).
   */
  async #complete(hash: string, part: string, file: FileHandle): Promise<void> {
    const found = await hashFile(part);
    if (found !== hash) {
      await rm(part);
      throw new CodedError('artifact_damaged', `expected the hash ${hash}, found ${found}`);
    }
    await file.chmod(COMPLETE_MODE);
    await file.sync();
    // Keep an existing copy of the blob. Instances have links to it, so replacing it would use the
    // space twice.
    if (await this.has(hash)) await rm(part);
    else await rename(part, this.pathOf(hash));
    await syncFolder(this.#directory);
  }
}

async function hashFile(path: string): Promise<string> {
  const sum = createHash('sha256');
  await pipeline(createReadStream(path, { highWaterMark: READ_BYTES }), sum);
  return sum.digest('hex');
}

/**
 * Makes the folder readable by all users regardless of tendril's umask, because containers can run
 * as other users.
 */
async function makeReadable(folder: string): Promise<void> {
  await mkdir(folder);
  await chmod(folder, 0o755);
}

class FileDraft implements BlobDraft {
  readonly #file: FileHandle;
  readonly #complete: () => Promise<void>;
  #bytes: number;

  constructor(file: FileHandle, bytes: number, complete: () => Promise<void>) {
    this.#file = file;
    this.#bytes = bytes;
    this.#complete = complete;
  }

  get bytes(): number {
    return this.#bytes;
  }

  async write(bytes: Uint8Array): Promise<void> {
    try {
      await this.#file.appendFile(bytes);
      this.#bytes += bytes.length;
    } catch (error) {
      throw codedBlobError(error);
    }
  }

  async complete(): Promise<void> {
    try {
      await this.#complete();
    } catch (error) {
      throw codedBlobError(error);
    }
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}
