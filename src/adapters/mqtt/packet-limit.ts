/**
 * Finds an oversized packet in a stream of MQTT packets before it is buffered. The parser would
 * buffer up to 256 MB (MQTT 3.1.1, section 2.2.3).
 */
export class PacketLimit {
  /** How many packets are complete. */
  count = 0;
  readonly #maxBytes: number;
  #state: 'type' | 'length' | 'body' = 'type';
  #length = 0;
  #scale = 1;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /**
   * Reads `chunk` up to the end of the current packet, and returns the number of bytes read.
   * Returns null if a packet is longer than the limit, or if its length is malformed.
   */
  scan(chunk: Uint8Array): number | null {
    for (let at = 0; at < chunk.length; ) {
      if (this.#state === 'body') {
        const taken = Math.min(this.#length, chunk.length - at);
        this.#length -= taken;
        at += taken;
        if (this.#length === 0) return this.#complete(at);
        continue;
      }
      const byte = chunk[at] ?? 0;
      at += 1;
      if (this.#state === 'type') {
        this.#state = 'length';
        this.#length = 0;
        this.#scale = 1;
        continue;
      }
      this.#length += (byte & 0x7f) * this.#scale;
      this.#scale *= 0x80;
      const continues = (byte & 0x80) !== 0;
      if (this.#length > this.#maxBytes || (continues && this.#scale > 0x80 ** 3)) return null;
      if (!continues && this.#length === 0) return this.#complete(at);
      if (!continues) this.#state = 'body';
    }
    return chunk.length;
  }

  #complete(at: number): number {
    this.#state = 'type';
    this.count += 1;
    return at;
  }
}
