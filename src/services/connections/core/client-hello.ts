/**
 * Reads the server name (SNI) from the first bytes of a TLS connection (RFC 8446, sections 4.1.2
 * and 5.1; RFC 6066, section 3).
 */

/** The result of parsing a ClientHello. `name` is null if the client sent no server name. */
export type ClientHello =
  | { readonly kind: 'read'; readonly name: string | null }
  | { readonly kind: 'incomplete' }
  | { readonly kind: 'invalid' };

const HANDSHAKE = 22;
const CLIENT_HELLO = 1;
const SERVER_NAME = 0;
const HOST_NAME = 0;
const RECORD_HEADER = 5;
const MESSAGE_HEADER = 4;
const RECORD_MAX = 2 ** 14;
/** The combined length of the ClientHello's version and random fields. */
const FIXED_FIELDS = 2 + 32;

class InvalidMessage extends Error {}

/** Reads fields in order. Throws `InvalidMessage` when the input runs out. */
class FieldReader {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get isAtEnd(): boolean {
    return this.#at === this.#bytes.length;
  }

  take(length: number): Uint8Array {
    const end = this.#at + length;
    if (end > this.#bytes.length) throw new InvalidMessage();
    const taken = this.#bytes.subarray(this.#at, end);
    this.#at = end;
    return taken;
  }

  number(bytes: number): number {
    return this.take(bytes).reduce((sum, byte) => sum * 256 + byte, 0);
  }

  /** Reads a length-prefixed field. */
  vector(lengthBytes: number): Uint8Array {
    return this.take(this.number(lengthBytes));
  }
}

/** Parses the ClientHello from `received`, which must contain all bytes received so far. */
export function readClientHello(received: Uint8Array): ClientHello {
  try {
    const message = messageIn(received);
    return message === null
      ? { kind: 'incomplete' }
      : { kind: 'read', name: serverNameIn(message) };
  } catch (error) {
    if (error instanceof InvalidMessage) return { kind: 'invalid' };
    throw error;
  }
}

/** The body of the ClientHello, which may span several records. Null if it is incomplete. */
function messageIn(received: Uint8Array): Uint8Array | null {
  const joined = new Uint8Array(received.length);
  let joinedBytes = 0;
  for (let at = 0; at < received.length;) {
    const [type, major, , high = 0, low = 0] = received.subarray(at, at + RECORD_HEADER);
    const length = high * 256 + low;
    if (type !== HANDSHAKE || (major ?? 3) !== 3 || length > RECORD_MAX) throw new InvalidMessage();
    const part = received.subarray(at + RECORD_HEADER, at + RECORD_HEADER + length);
    joined.set(part, joinedBytes);
    joinedBytes += part.length;
    at += RECORD_HEADER + length;
  }
  const bytes = joined.subarray(0, joinedBytes);
  const [type = CLIENT_HELLO, ...size] = bytes.subarray(0, MESSAGE_HEADER);
  if (type !== CLIENT_HELLO) throw new InvalidMessage();
  const end = MESSAGE_HEADER + size.reduce((sum, byte) => sum * 256 + byte, 0);
  const isComplete = bytes.length >= MESSAGE_HEADER && bytes.length >= end;
  return isComplete ? bytes.subarray(MESSAGE_HEADER, end) : null;
}

function serverNameIn(message: Uint8Array): string | null {
  const fields = new FieldReader(message);
  fields.take(FIXED_FIELDS);
  fields.vector(1); // session
  fields.vector(2); // cipher suites
  fields.vector(1); // compression
  if (fields.isAtEnd) return null;
  const extensions = new FieldReader(fields.vector(2));
  while (!extensions.isAtEnd) {
    const type = extensions.number(2);
    const content = extensions.vector(2);
    if (type !== SERVER_NAME) continue;
    const names = new FieldReader(new FieldReader(content).vector(2));
    while (!names.isAtEnd) {
      const kind = names.number(1);
      const name = names.vector(2);
      if (kind === HOST_NAME) return String.fromCharCode(...name).toLowerCase();
    }
  }
  return null;
}
