/**
 * The wire format of a tunnel (ADR 0040), modelled on HashiCorp's yamux. A frame starts with its
 * type (1 byte), the id of its stream (4 bytes, 0 for the tunnel) and a value (4 bytes).
 */
import { limits } from '../../core/base/limits/limits.ts';

/** Up to `offerBypass`, the value is the length of a payload that follows. */
export const FRAME = {
  data: 1,
  /** The payload of these three is a JSON object of strings. */
  open: 2,
  accept: 3,
  refuse: 4,
  /** The payload is the token with which the other end may dial a bypass. */
  offerBypass: 5,
  /** The sender's data continues on the bypass, until the sender closes its side of the bypass. */
  useBypass: 6,
  /** The sender has no more data. */
  end: 7,
  /** The sender has sent all its data, and reads no more. */
  close: 8,
  /** The stream has failed, and its data may be incomplete. */
  reset: 9,
  /** The value is the number of further bytes that have arrived or, for a stream, been read. */
  acknowledge: 10,
  /** The value is the new size of the sender's receive window for the session or for a stream. */
  sessionWindow: 11,
  streamWindow: 12,
  ping: 13,
  pong: 14,
  /** The tunnel takes no new streams, and closes after the last one. */
  goAway: 15,
} as const;
export type FrameType = (typeof FRAME)[keyof typeof FRAME];

export const HEADER_BYTES = 9;
const EMPTY = Buffer.alloc(0);

export interface TunnelFrame {
  readonly type: number;
  readonly stream: number;
  readonly value: number;
  readonly payload: Buffer;
}

export function encodeHeader(type: FrameType, stream: number, value: number): Buffer {
  const header = Buffer.allocUnsafe(HEADER_BYTES);
  header.writeUInt8(type, 0);
  header.writeUInt32BE(stream, 1);
  header.writeUInt32BE(value, 5);
  return header;
}

export interface FrameListener {
  /** Gets the payload of a `data` frame in pieces, as they arrive, so that nothing is copied. */
  dataReceived(stream: number, piece: Buffer): void;
  /** Gets each frame once it is complete. The payload of a `data` frame is empty here. */
  frameReceived(frame: TunnelFrame): void;
}

export class TunnelReader {
  readonly #listener: FrameListener;
  /** The start of a header or a payload whose rest has not arrived. */
  #partial: Buffer = EMPTY;
  #frame: TunnelFrame | null = null;
  #missingBytes = HEADER_BYTES;

  constructor(listener: FrameListener) {
    this.#listener = listener;
  }

  /** Returns false if the bytes are not frames. The reader must not be used after that. */
  read(bytes: Buffer): boolean {
    for (let at = 0; at < bytes.length;) {
      const piece = bytes.subarray(at, at + this.#missingBytes);
      at += piece.length;
      this.#missingBytes -= piece.length;
      if (this.#frame?.type === FRAME.data) this.#listener.dataReceived(this.#frame.stream, piece);
      else this.#partial = this.#partial === EMPTY ? piece : Buffer.concat([this.#partial, piece]);
      if (this.#missingBytes === 0 && !this.#completePart()) return false;
    }
    return true;
  }

  #completePart(): boolean {
    const part = this.#partial;
    this.#partial = EMPTY;
    if (this.#frame !== null) {
      const { stream, type, value } = this.#frame;
      this.#completeFrame({ type, stream, value, payload: part });
      return true;
    }
    const [type, stream, value] = [part.readUInt8(0), part.readUInt32BE(1), part.readUInt32BE(5)];
    const length = type <= FRAME.offerBypass ? value : 0;
    const maxBytes = type === FRAME.data ? limits.tunnelWindowBytes : limits.tunnelHeaderBytes;
    if (type < FRAME.data || type > FRAME.goAway || length > maxBytes) return false;
    this.#frame = { type, stream, value, payload: EMPTY };
    this.#missingBytes = length;
    if (length === 0) this.#completeFrame(this.#frame);
    return true;
  }

  #completeFrame(frame: TunnelFrame): void {
    this.#frame = null;
    this.#missingBytes = HEADER_BYTES;
    this.#listener.frameReceived(frame);
  }
}
