/** Stores the documents of a node as files in one directory. */
import { join, resolve } from 'node:path';
import { SerialQueue } from '../../async/serial-queue.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { assertDocumentName, checkDocumentSize, type Store } from '../../ports/store.ts';
import { makePrivateDirectory, readWhole, removeFile, writeWhole } from './files.ts';

export class FileStore implements Store {
  readonly #directory: string;
  /**
   * Changes run one at a time, because two writes to one name share a temporary file, and the later
   * write must win.
   */
  readonly #changes = new SerialQueue();

  /** The store needs a directory of its own, which is created on first use. */
  constructor(directory: string) {
    this.#directory = resolve(directory);
  }

  async read(name: string): Promise<Uint8Array | null> {
    assertDocumentName(name);
    return await readWhole(join(this.#directory, name), limits.documentBytes);
  }

  async write(name: string, content: Uint8Array): Promise<void> {
    assertDocumentName(name);
    checkDocumentSize(name, content.length);
    const copy = new Uint8Array(content);
    await this.#changes.run(async () => {
      await makePrivateDirectory(this.#directory);
      await writeWhole(this.#directory, name, copy);
    });
  }

  async remove(name: string): Promise<void> {
    assertDocumentName(name);
    await this.#changes.run(() => removeFile(this.#directory, name));
  }
}
