/**
 * Writes numbers and bytes into a frame. The frame's maximum size is known in advance, so the
 * buffer never has to grow.
 */
import { assert } from './assert.ts';

/** The encoded size of the largest integer. */
export const INTEGER_BYTES_MAX = 8;

export class ByteWriter {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  #at = 0;

  /** `bytes` must be large enough for the largest frame. It does not have to be zeroed. */
  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  byte(value: number): void {
    this.#view.setUint8(this.#at, value);
    this.#at += 1;
  }

  /** Writes a varint: seven bits per byte, least significant first. */
  integer(value: number): void {
    assert(Number.isSafeInteger(value) && value >= 0, `${value} is not a whole number`);
    let rest = value;
    for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) this.byte(0x80 | (rest % 0x80));
    this.byte(rest);
  }

  milliseconds(value: number): void {
    this.#view.setFloat64(this.#at, value);
    this.#at += 8;
  }

  bytes(value: Uint8Array): void {
    this.integer(value.length);
    this.#bytes.set(value, this.#at);
    this.#at += value.length;
  }

  /** The bytes written so far. */
  done(): Uint8Array {
    return this.#bytes.subarray(0, this.#at);
  }
}
