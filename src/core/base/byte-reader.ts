/**
 * Reads numbers and bytes from a frame that another program has written. It never throws and never
 * reads past the end. A missing or invalid value marks the whole frame as bad, and every later
 * value reads as zero.
 */

export class ByteReader {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  #at = 0;
  #isBad = false;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  get isBad(): boolean {
    return this.#isBad;
  }

  /** Whether the whole frame was read and is valid. */
  get isDone(): boolean {
    return !this.#isBad && this.#at === this.#bytes.length;
  }

  /** Marks the frame as malformed. Call this when a decoded value is invalid. */
  fail(): void {
    this.#isBad = true;
  }

  byte(): number {
    const value = this.#bytes[this.#at];
    if (this.#isBad || value === undefined) {
      this.#isBad = true;
      return 0;
    }
    this.#at += 1;
    return value;
  }

  /**
   * Reads a varint: seven bits per byte, least significant first. Overlong encodings are refused,
   * so each message has only one encoding.
   */
  integer(max = Number.MAX_SAFE_INTEGER): number {
    let value = 0;
    for (let scale = 1; ; scale *= 0x80) {
      const byte = this.byte();
      value += (byte & 0x7f) * scale;
      // An unlimited scale would become infinite, and the value NaN, which passes every bound.
      const isOverlong = scale > Number.MAX_SAFE_INTEGER || (byte === 0 && scale > 1);
      if (value > max || isOverlong) this.#isBad = true;
      if (this.#isBad) return 0;
      if (byte < 0x80) return value;
    }
  }

  /** Reads a timestamp or a duration, which must be finite and non-negative. */
  milliseconds(): number {
    if (this.#isBad || this.#at + 8 > this.#bytes.length) {
      this.#isBad = true;
      return 0;
    }
    const value = this.#view.getFloat64(this.#at);
    this.#at += 8;
    if (Number.isFinite(value) && value >= 0) return value;
    this.#isBad = true;
    return 0;
  }

  /**
   * Reads a length-prefixed sequence of at most `max` bytes. The result is a view into the frame,
   * not a copy.
   */
  bytes(max: number): Uint8Array {
    const length = this.integer(max);
    if (this.#isBad || this.#at + length > this.#bytes.length) {
      this.#isBad = true;
      return this.#bytes.subarray(0, 0);
    }
    this.#at += length;
    return this.#bytes.subarray(this.#at - length, this.#at);
  }
}
