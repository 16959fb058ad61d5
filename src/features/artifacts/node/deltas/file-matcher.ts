/** Pairs the files in a tar archive with their old versions in any of the bases. */
import { setImmediate } from 'node:timers/promises';
import { CodedError } from '../../../../core/model/errors.ts';
import type { FileBlob } from '../../../../core/model/spec/artifact.ts';
import { ChunkReader } from '../../../../formats/chunk-reader.ts';
import { paddingOf, readTarEntries } from '../../../../formats/tar.ts';
import { artifactLimits } from '../../core/limits.ts';
import { SimilarFiles } from '../../core/similar-files.ts';
import type { BlobStore } from '../../ports/blob-store.ts';
import { type BlobRange, limitTo, readUpTo } from './ranges.ts';
import { isTarHeader, TAR_BLOCK } from './tar-times.ts';

/** A range of the new blob, and the range of a base that probably resembles it. */
export interface FileMatch {
  readonly at: number;
  readonly bytes: number;
  readonly old: BlobRange;
}

interface ArchivedFile {
  readonly path: string;
  readonly bytes: number;
  /** Includes the headers and the padding. */
  readonly range: BlobRange;
}

/** Only the end of a longer path is compared. */
const PATH_LENGTH = 200;
const FILES_PER_TURN = 200;

export class FileMatcher {
  readonly #store: Pick<BlobStore, 'read'>;
  /** By the blob and its bases, the least recently used first. */
  readonly #matches = new Map<string, readonly FileMatch[]>();

  constructor(store: Pick<BlobStore, 'read'>) {
    this.#store = store;
  }

  /** The archive and the bases must be stored. */
  async match(archive: FileBlob, bases: readonly string[]): Promise<readonly FileMatch[]> {
    const key = [archive.sha256, ...bases].join();
    const matches = this.#matches.get(key) ?? (await this.#match(archive.sha256, bases));
    this.#matches.delete(key);
    let count = matches.length;
    for (const [other, { length }] of [...this.#matches].reverse()) {
      count += length + FILES_PER_TURN;
      if (count > 2 * artifactLimits.deltaFiles) this.#matches.delete(other);
    }
    this.#matches.set(key, matches);
    return matches;
  }

  clear(): void {
    this.#matches.clear();
  }

  async #match(hash: string, bases: readonly string[]): Promise<FileMatch[]> {
    const earlier = new SimilarFiles<ArchivedFile>();
    for await (const file of this.#list(bases)) earlier.add(file);
    const matches: FileMatch[] = [];
    for await (const file of this.#list([hash])) {
      const [old] = earlier.find(file, 1);
      if (old) matches.push({ at: file.range.at, bytes: file.range.bytes, old: old.range });
    }
    return matches;
  }

  /** Lists each archive as far as it is valid. */
  async *#list(hashes: readonly string[]): AsyncGenerator<ArchivedFile> {
    let count = 0;
    for (const hash of hashes) {
      if (!isTarHeader(await readUpTo(this.#store.read(hash, 0), TAR_BLOCK))) continue;
      const chunks = limitTo(this.#store.read(hash, 0), Number.POSITIVE_INFINITY);
      const reader = new ChunkReader(chunks, () => new CodedError('runtime_failed', hash));
      let at = 0;
      try {
        for await (const { bytes, path } of readTarEntries(reader)) {
          const end = reader.position + bytes + paddingOf(bytes).length;
          // A slice of a string would keep the whole string in memory.
          const shortPath = Buffer.from(path.slice(-PATH_LENGTH)).toString();
          yield { path: shortPath, bytes, range: { hash, at, bytes: end - at } };
          at = end;
          count += 1;
          if (count === artifactLimits.deltaFiles) return;
          if (count % FILES_PER_TURN === 0) await setImmediate();
        }
      } catch (error) {
        if (!(error instanceof CodedError) || error.code !== 'runtime_failed') throw error;
      } finally {
        await chunks.return(undefined);
      }
    }
  }
}
