/**
 * Blobs as files in a folder. `HASH` is a complete one, `HASH.part` an incomplete one, and
 * `HASH.folder` has links to the files of a folder, for containers. The modification time of a file
 * is that of its last use.
 *
 * Instances have links to these files, so all users may read and execute them, and none may write.
 * But only tendril can enter the folder.
 */
import { createHash } from 'node:crypto';
import { createReadStream, existsSync } from 'node:fs';
import {
  chmod,
  type FileHandle,
  link,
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
import { SerialQueue } from '../../async/serial-queue.ts';
import type { StoredBlob } from '../../core/artifacts/make-room.ts';
import { limits } from '../../core/base/limits.ts';
import type { FolderFile } from '../../core/model/artifact.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { BlobDraft, BlobStore } from '../../ports/blob-store.ts';
import { codedBlobError, isMissing } from './blob-errors.ts';

const READ_BYTES = 256 * 1024;
/** One record of TLS. */
const READ_BYTES_MIN = 16 * 1024;
const COMPLETE_MODE = 0o555;

export class FileBlobStore implements BlobStore {
  /** Readers take turns, so that the log and the heartbeats do not wait for a thousand of them. */
  readonly #reads = new SerialQueue();
  #readers = 0;
  readonly #directory: string;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Of a complete blob. */
  pathOf(hash: string): string {
    return join(this.#directory, hash);
  }

  async list(): Promise<readonly StoredBlob[]> {
    const found: StoredBlob[] = [];
    for (const name of await readdir(this.#directory).catch(() => [])) {
      const [hash = '', kind = ''] = name.split('.');
      if (kind === 'folder') continue;
      const file = await stat(join(this.#directory, name)).catch(() => null);
      if (file) found.push({ hash, bytes: file.size, usedMs: file.mtimeMs });
    }
    return found;
  }

  async freeBytes(): Promise<number> {
    await this.#makeDirectory();
    const { bavail, bsize } = await statfs(this.#directory);
    return bavail * bsize;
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

  async draft(hash: string): Promise<BlobDraft> {
    await this.#makeDirectory();
    const path = this.#partOf(hash);
    try {
      const file = await open(path, 'a', 0o600);
      return new FileDraft(file, (await file.stat()).size, () => this.#complete(hash, file));
    } catch (error) {
      throw codedBlobError(error);
    }
  }

  async *read(hash: string, from: number): AsyncGenerator<Uint8Array> {
    const file = await this.#open(hash);
    this.#readers += 1;
    try {
      for (let at = from; ; ) {
        const { buffer, bytesRead } = await this.#reads.run(() => {
          const share = Math.floor(limits.blobReadBytes / this.#readers);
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

  /** A folder with links to these files, which are here. Returns its path. */
  async linkFolder(hash: string, files: readonly FolderFile[]): Promise<string> {
    const folder = `${this.pathOf(hash)}.folder`;
    if (existsSync(folder)) return folder;
    const draft = `${folder}.new`;
    try {
      await rm(draft, { recursive: true, force: true });
      await makeReadable(draft);
      for (const { path, sha256 } of files) {
        for (let at = path.indexOf('/'); at >= 0; at = path.indexOf('/', at + 1)) {
          const parent = join(draft, path.slice(0, at));
          if (!existsSync(parent)) await makeReadable(parent);
        }
        await link(this.pathOf(sha256), join(draft, path));
      }
      await rename(draft, folder);
      return folder;
    } catch (error) {
      throw codedBlobError(error);
    }
  }

  async remove(hash: string): Promise<void> {
    const path = this.pathOf(hash);
    const options = { force: true, recursive: true };
    for (const name of [path, this.#partOf(hash), `${path}.folder`]) await rm(name, options);
  }

  #partOf(hash: string): string {
    return `${this.pathOf(hash)}.part`;
  }

  async #makeDirectory(): Promise<void> {
    try {
      await mkdir(this.#directory, { recursive: true, mode: 0o700 });
    } catch (error) {
      throw codedBlobError(error);
    }
  }

  /** It may become complete between the two attempts. */
  async #open(hash: string): Promise<FileHandle> {
    const [complete, part] = [this.pathOf(hash), this.#partOf(hash)];
    for (const path of [complete, part, complete])
      try {
        return await open(path, 'r');
      } catch (error) {
        if (!isMissing(error)) throw codedBlobError(error);
      }
    throw new CodedError('not_found', `blob ${hash}`);
  }

  /** Syncs the content, then renames the file, then syncs the folder (Z1). */
  async #complete(hash: string, file: FileHandle): Promise<void> {
    const part = this.#partOf(hash);
    const sum = createHash('sha256');
    await pipeline(createReadStream(part, { highWaterMark: READ_BYTES }), sum);
    const found = sum.digest('hex');
    if (found !== hash) {
      await rm(part);
      throw new CodedError('artifact_damaged', `expected the hash ${hash}, found ${found}`);
    }
    await file.chmod(COMPLETE_MODE);
    await file.sync();
    await rename(part, this.pathOf(hash));
    const directory = await open(this.#directory, 'r');
    await directory.sync().finally(() => directory.close());
  }
}

/** Containers can have other users, whatever the file mode creation mask of tendril is. */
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
