import { limits } from '../../core/base/limits/limits.ts';
import { ByteCollector } from '../../formats/byte-collector.ts';

const PUBLISH = 3;

/**
 * Cuts a stream into whole MQTT packets. The library's parser would buffer up to 256 MB (MQTT
 * 3.1.1, section 2.2.3), and takes quadratic time for a packet that arrives in tiny pieces.
 */
export class PacketSplitter {
  readonly #publishBytes: number;
  readonly #packet = new ByteCollector();
  #state: 'type' | 'length' | 'body' = 'type';
  #maxBytes = 0;
  #missingBytes = 0;
  #scale = 1;

  constructor(publishBytes: number) {
    this.#publishBytes = publishBytes;
  }

  /**
   * Reads `chunk` up to the end of the current packet. Returns the packet and the unread bytes,
   * or null if the packet continues. Throws if its length is malformed or above the limit.
   */
  read(chunk: Buffer): { readonly packet: Buffer; readonly rest: Buffer } | null {
    let at = 0;
    for (; this.#state !== 'body' && at < chunk.length; at += 1)
      this.#readHeader(chunk.readUInt8(at));
    const end = Math.min(at + this.#missingBytes, chunk.length);
    this.#missingBytes -= end - at;
    if (end > 0) this.#packet.add(chunk.subarray(0, end));
    if (this.#state !== 'body' || this.#missingBytes > 0) return null;
    this.#state = 'type';
    return { packet: this.#packet.take(), rest: chunk.subarray(end) };
  }

  #readHeader(byte: number): void {
    if (this.#state === 'type') {
      this.#maxBytes = byte >> 4 === PUBLISH ? this.#publishBytes : limits.uplinkControlBytes;
      this.#state = 'length';
      this.#scale = 1;
      return;
    }
    this.#missingBytes += (byte & 0x7f) * this.#scale;
    this.#scale *= 0x80;
    const continues = (byte & 0x80) !== 0;
    if (this.#missingBytes > this.#maxBytes || (continues && this.#scale > 0x80 ** 3))
      throw new Error(`it sent a packet of more than ${this.#maxBytes} bytes`);
    if (!continues) this.#state = 'body';
  }
}
