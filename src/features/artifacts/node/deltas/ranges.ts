/** Random access to stored blobs. */
import type { BlobStore } from '../../ports/blob-store.ts';

export interface BlobRange {
  readonly hash: string;
  readonly at: number;
  readonly bytes: number;
}

const READ_AHEAD_BYTES = 128 * 1024;

/** Yields the first `bytes`, or fewer if the source ends. */
export async function* limitTo(
  chunks: AsyncIterable<Uint8Array>,
  bytes: number,
): AsyncGenerator<Uint8Array> {
  let rest = bytes;
  for await (const chunk of chunks) {
    yield chunk.subarray(0, rest);
    rest -= chunk.length;
    if (rest <= 0) return;
  }
}

export async function readUpTo(chunks: AsyncIterable<Uint8Array>, bytes: number): Promise<Buffer> {
  const pieces: Uint8Array[] = [];
  for await (const piece of limitTo(chunks, bytes)) pieces.push(piece);
  return Buffer.concat(pieces);
}

/** Reads ahead, because most ranges are small files that follow each other in an archive. */
export class RangeReader {
  readonly #store: Pick<BlobStore, 'read'>;
  #last: { hash: string; at: number; data: Buffer } = { hash: '', at: 0, data: Buffer.alloc(0) };

  constructor(store: Pick<BlobStore, 'read'>) {
    this.#store = store;
  }

  /** Returns a copy, which is shorter than the range if the blob ends. */
  async read({ at, bytes, hash }: BlobRange): Promise<Buffer> {
    if (bytes >= READ_AHEAD_BYTES) return readUpTo(this.#store.read(hash, at), bytes);
    const last = this.#last;
    if (last.hash !== hash || at < last.at || at + bytes > last.at + last.data.length)
      this.#last = { hash, at, data: await readUpTo(this.#store.read(hash, at), READ_AHEAD_BYTES) };
    const start = at - this.#last.at;
    return Buffer.from(this.#last.data.subarray(start, start + bytes));
  }
}
