/** Backup storage in a local folder, which is created by the first write. */
import { readdir, rm, rmdir, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { KeyedQueue } from '../../../../async/keyed-queue.ts';
import { replaceFile, syncFolder } from '../../../../io/replace-file.ts';
import type {
  BackupStorage,
  StorageEntry,
  StorageRange,
  VerifiedFile,
} from '../../ports/copies/backup-storage.ts';
import { createFolder, moveDurably, nullIfMissing, readLocal } from './files.ts';

export class FolderStorage implements BackupStorage {
  readonly #directory: string;
  /** Keeps the removal of an empty folder apart from a write into it. */
  readonly #changes = new KeyedQueue();

  constructor(directory: string) {
    this.#directory = directory;
  }

  async list(folder: string): Promise<StorageEntry[]> {
    const found: StorageEntry[] = [];
    const visit = async (below: string) => {
      for (const entry of await this.#entriesOf(join(folder, below))) {
        const path = join(below, entry.name);
        const stats = await stat(join(this.#directory, folder, path)).catch(nullIfMissing);
        if (stats?.isDirectory()) await visit(path);
        else if (stats) found.push({ path, bytes: stats.size, modifiedAtMs: stats.mtimeMs });
      }
    };
    await visit('');
    return found;
  }

  async folders(folder: string): Promise<string[]> {
    return (await this.#entriesOf(folder)).filter((one) => !one.isFile()).map(({ name }) => name);
  }

  read(key: string, range?: StorageRange): Promise<AsyncIterable<Uint8Array> | null> {
    return readLocal(join(this.#directory, key), range);
  }

  write(key: string, contents: Uint8Array | VerifiedFile): Promise<void> {
    return this.#change(key, async (path) => {
      if ('localPath' in contents) return moveDurably(contents.localPath, path);
      await createFolder(dirname(path));
      await replaceFile(path, contents);
    });
  }

  remove(key: string): Promise<void> {
    return this.#change(key, async (path) => {
      if ((await rm(path).catch(nullIfMissing)) === null) return;
      // A power cut must not bring back a record whose files were deleted after it.
      await syncFolder(dirname(path));
      for (let folder = dirname(key); folder !== '.'; folder = dirname(folder))
        if ((await rmdir(join(this.#directory, folder)).catch(() => null)) === null) break;
    });
  }

  #change(key: string, change: (path: string) => Promise<void>): Promise<void> {
    return this.#changes.run(key.split('/', 1).join(), () => change(join(this.#directory, key)));
  }

  async #entriesOf(folder: string) {
    const path = join(this.#directory, folder);
    return (await readdir(path, { withFileTypes: true }).catch(nullIfMissing)) ?? [];
  }
}
