const PIECES_MAX = 256;

/**
 * Collects bytes whose sender chooses the size of the pieces. A Buffer takes several hundred bytes
 * of memory however short it is, so the pieces are merged as they arrive (ADR 0020).
 */
export class ByteCollector {
  length = 0;
  readonly #merged: Buffer[] = [];
  readonly #recent: Uint8Array[] = [];

  add(piece: Uint8Array): void {
    this.length += piece.length;
    if (this.#recent.push(piece) === PIECES_MAX)
      this.#merged.push(Buffer.concat(this.#recent.splice(0)));
  }

  /** Returns all bytes, and empties the collector. A single piece is not copied. */
  take(): Buffer {
    const pieces = [...this.#merged.splice(0), ...this.#recent.splice(0)];
    this.length = 0;
    return pieces.length === 1 && Buffer.isBuffer(pieces[0]) ? pieces[0] : Buffer.concat(pieces);
  }
}
