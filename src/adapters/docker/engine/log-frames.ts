/**
 * Reads the output of a container without a terminal. The engine sends stdout and stderr as frames:
 * one byte for the stream, three zero bytes, the payload's length in four bytes (big endian), the
 * payload (Docker Engine API, "Attach to a container", stream format).
 */
import { formatTimestamp } from '../../../formats/timed-lines.ts';

const HEADER_BYTES = 8;
const STDERR = 2;
const NEWLINE = 0x0a;

/**
 * Extracts the payload from a stream of log frames. It buffers only the header, so frames may have
 * any length.
 */
export class LogFrames {
  readonly #header = Buffer.alloc(HEADER_BYTES);
  #headerBytes = 0;
  #payloadLeft = 0;

  /** Whether the last payload belongs to stderr. */
  get isStderr(): boolean {
    return this.#header[0] === STDERR;
  }

  /** Whether the last chunk that `payload` yielded completes a frame. */
  get isAtFrameEnd(): boolean {
    return this.#payloadLeft === 0;
  }

  /** Returns the payload in `chunk`, which may begin and end anywhere in a frame. */
  *payload(chunk: Buffer): Generator<Uint8Array> {
    let at = 0;
    while (at < chunk.length) {
      if (this.#payloadLeft > 0) {
        const part = chunk.subarray(at, at + this.#payloadLeft);
        this.#payloadLeft -= part.length;
        at += part.length;
        yield part;
        continue;
      }
      const copied = chunk.copy(
        this.#header,
        this.#headerBytes,
        at,
        at + HEADER_BYTES - this.#headerBytes,
      );
      this.#headerBytes += copied;
      at += copied;
      if (this.#headerBytes === HEADER_BYTES) {
        this.#payloadLeft = this.#header.readUInt32BE(4);
        this.#headerBytes = 0;
      }
    }
  }
}

/**
 * Reads output that was requested with `timestamps`. The engine timestamps each frame, even in the
 * middle of a long line, and Docker and Podman use different formats. This yields exactly one
 * timestamp per line.
 */
export async function* timedPayloadOf(chunks: AsyncIterable<Buffer>): AsyncGenerator<Uint8Array> {
  const frames = new LogFrames();
  let parts: Uint8Array[] = [];
  let isAtLineStart = true;
  for await (const chunk of chunks) {
    const output: Uint8Array[] = [];
    for (const part of frames.payload(chunk)) {
      parts.push(part);
      if (!frames.isAtFrameEnd) continue;
      const frame = Buffer.concat(parts);
      parts = [];
      const start = frame.indexOf(' ') + 1;
      const atMs = Date.parse(frame.toString('latin1', 0, start - 1));
      if (isAtLineStart) output.push(formatTimestamp(atMs || 0));
      output.push(frame.subarray(start));
      isAtLineStart = frame.at(-1) === NEWLINE;
    }
    if (output.length > 0) yield Buffer.concat(output);
  }
}

/** The length of a timestamp in RFC 3339 with nanoseconds and a time zone. */
const TIMESTAMP_LENGTH = 35;

/**
 * Like `timedPayloadOf`, for a container with a terminal. Its output has no frames, so only a
 * timestamp at the start of a line can be recognised.
 */
export async function* timedTerminalOutputOf(
  chunks: AsyncIterable<Buffer>,
): AsyncGenerator<Uint8Array> {
  /** The part of the line's timestamp that has arrived; null after its end. */
  let stamp: string | null = '';
  for await (const chunk of chunks) {
    const output: Uint8Array[] = [];
    for (let at = 0; at < chunk.length;) {
      const found: number = chunk.indexOf(stamp === null ? NEWLINE : ' ', at);
      const end: number = found < 0 ? chunk.length : found + 1;
      if (stamp === null) output.push(chunk.subarray(at, end));
      else stamp = `${stamp}${chunk.toString('latin1', at, end)}`.slice(0, TIMESTAMP_LENGTH);
      at = end;
      if (found < 0) break;
      if (stamp !== null) output.push(formatTimestamp(Date.parse(stamp.trim()) || 0));
      stamp = stamp === null ? '' : null;
    }
    if (output.length > 0) yield Buffer.concat(output);
  }
}
