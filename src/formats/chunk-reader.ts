/** Reads exact numbers of bytes from chunks of any size. */
export class ChunkReader {
  readonly #chunks: AsyncIterator<Uint8Array>;
  readonly #incomplete: () => Error;
  #rest: Uint8Array = new Uint8Array();
  /** The number of bytes that were read. */
  position = 0;

  /** `incomplete` creates the error for a source that ends too early. */
  constructor(source: AsyncIterable<Uint8Array>, incomplete: () => Error) {
    this.#chunks = source[Symbol.asyncIterator]();
    this.#incomplete = incomplete;
  }

  async hasMore(): Promise<boolean> {
    while (this.#rest.length === 0) {
      const next = await this.#chunks.next();
      if (next.done) return false;
      this.#rest = next.value;
    }
    return true;
  }

  async take(bytes: number): Promise<Buffer> {
    const pieces: Uint8Array[] = [];
    for await (const piece of this.pieces(bytes)) pieces.push(piece);
    return Buffer.concat(pieces);
  }

  async discard(bytes: number): Promise<void> {
    for await (const _piece of this.pieces(bytes));
  }

  async discardRest(): Promise<void> {
    while (await this.hasMore()) await this.discard(this.#rest.length);
  }

  async *pieces(bytes: number): AsyncGenerator<Uint8Array> {
    for (let left = bytes; left > 0;) {
      if (!(await this.hasMore())) throw this.#incomplete();
      const piece = this.#rest.subarray(0, left);
      this.#rest = this.#rest.subarray(piece.length);
      this.position += piece.length;
      left -= piece.length;
      yield piece;
    }
  }
}
