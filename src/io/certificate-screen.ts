/**
 * Checks a peer's certificates before OpenSSL parses them, which a crafted chain can drag out for a
 * minute (ADR 0020). Node has no hook there, so this module takes the first records,
 * finds the Certificate message in them, and then hands the same bytes to OpenSSL. It can only
 * refuse a connection; OpenSSL still does all of the authentication.
 *
 * Invariants:
 *  - tls/screen-certificates: OpenSSL parses only a limited number of certificates. A server's have
 *    common key types, and a client's only the key type and the extensions that Tendril issues.
 *  - tls/whole-records-only: Until then, OpenSSL gets only whole records, so it cannot see other
 *    boundaries between records than the screen.
 */
import { type CipherGCMTypes, constants, createDecipheriv, createHmac } from 'node:crypto';
import type { Duplex } from 'node:stream';
import type { TLSSocket } from 'node:tls';
import { limits } from '../core/base/limits/limits.ts';
import { hasOwnProfile, hasSafeProfile } from '../formats/public-keys.ts';
import { interceptTlsInput, type TlsInput } from './internals/tls-input.ts';

/** Node does not export this option of OpenSSL 3.2. */
const SSL_OP_NO_RX_CERTIFICATE_COMPRESSION = 2 ** 34;

/**
 * The `secureOptions` of a screened socket, because the screen sees neither a compressed chain nor
 * a second handshake. Combine options with `+`, because bitwise operators keep only 32 bits.
 */
export const SCREEN_OPTIONS =
  SSL_OP_NO_RX_CERTIFICATE_COMPRESSION + constants.SSL_OP_NO_RENEGOTIATION;

const SUITES: Readonly<Record<string, { cipher: string; hash: string; keyBytes: number }>> = {
  TLS_AES_128_GCM_SHA256: { cipher: 'aes-128-gcm', hash: 'sha256', keyBytes: 16 },
  TLS_AES_256_GCM_SHA384: { cipher: 'aes-256-gcm', hash: 'sha384', keyBytes: 32 },
  TLS_CHACHA20_POLY1305_SHA256: { cipher: 'chacha20-poly1305', hash: 'sha256', keyBytes: 32 },
};
const [CHANGE_CIPHER_SPEC, ALERT, HANDSHAKE, ENCRYPTED] = [20, 21, 22, 23];
const [CERTIFICATE, FINISHED] = [11, 20];
const [RECORD_HEADER_BYTES, MESSAGE_HEADER_BYTES, NONCE_BYTES, TAG_BYTES] = [5, 4, 12, 16];
/** The peer's own, one for each rotation, and the CA. */
const CERTIFICATES_MAX = limits.rotations + 2;
/** Enough for the largest chain in the smallest records that a client can negotiate. */
const RECORDS_MAX = limits.handshakeBytes / 512;

type PeerRole = 'client' | 'server';

/**
 * Destroys `socket` with an error if the peer's certificates are refused. Call this in the turn in
 * which the socket is created, and pass the stream that it wraps, if any.
 */
export function screenHandshake(socket: TLSSocket, peer: PeerRole, stream?: Duplex): void {
  interceptTlsInput(socket, stream, (input) => new CertificateScreen(socket, peer, input));
}

class CertificateScreen {
  readonly #socket: TLSSocket;
  readonly #peer: PeerRole;
  readonly #input: TlsInput;
  readonly #counts = { bytes: 0, records: 0, encryptedRecords: 0 };
  /** Bytes that OpenSSL has not seen. They start with a record. */
  #records: Buffer = Buffer.alloc(0);
  /** The start of a handshake message. OpenSSL parses a message only when it is complete. */
  #messages: Buffer = Buffer.alloc(0);
  /** Known after the hellos of TLS 1.3. TLS 1.2 does not encrypt certificates. */
  #secret: Buffer | undefined;

  constructor(socket: TLSSocket, peer: PeerRole, input: TlsInput) {
    this.#socket = socket.on('keylog', this.#noteSecret);
    this.#peer = peer;
    this.#input = input;
  }

  readonly #noteSecret = (line: Buffer): void => {
    const [label, , hex = ''] = line.toString().trim().split(' ');
    if (label === `${this.#peer.toUpperCase()}_HANDSHAKE_TRAFFIC_SECRET`)
      this.#secret = Buffer.from(hex, 'hex');
  };

  receive(bytes: Buffer): void {
    this.#records = Buffer.concat([this.#records, bytes]);
    for (let record = this.#takeRecord(); record; record = this.#takeRecord()) {
      if (this.#inspect(record) === 'done') {
        this.#socket.off('keylog', this.#noteSecret);
        this.#input.release();
        this.#input.pass(Buffer.concat([record, this.#records]));
        return;
      }
      this.#input.pass(record);
    }
  }

  #takeRecord(): Buffer | undefined {
    const bytes = this.#records;
    if (this.#socket.destroyed || bytes.length < RECORD_HEADER_BYTES) return undefined;
    const expected = [CHANGE_CIPHER_SPEC, ALERT, this.#secret ? ENCRYPTED : HANDSHAKE];
    if (!expected.includes(bytes.readUInt8())) this.#refuse(bytes.subarray(0, RECORD_HEADER_BYTES));
    const length = RECORD_HEADER_BYTES + bytes.readUInt16BE(3);
    if (this.#counts.records >= RECORDS_MAX || this.#counts.bytes + length > limits.handshakeBytes)
      throw new Error('the handshake is too large');
    if (bytes.length < length) return undefined;
    this.#counts.records += 1;
    this.#counts.bytes += length;
    this.#records = bytes.subarray(length);
    return bytes.subarray(0, length);
  }

  /** Returns `done` if no certificate can follow this record. */
  #inspect(record: Buffer): 'done' | 'continue' {
    const type = record.readUInt8();
    if (type === HANDSHAKE) return this.#inspectMessages(record.subarray(RECORD_HEADER_BYTES));
    if (type === ENCRYPTED && this.#secret) {
      const plain = decrypt(this.#socket, this.#secret, this.#counts.encryptedRecords, record);
      this.#counts.encryptedRecords += 1;
      const typeAt = plain.findLastIndex((byte) => byte !== 0);
      if (plain[typeAt] !== HANDSHAKE) this.#refuse(record);
      return this.#inspectMessages(plain.subarray(0, typeAt));
    }
    // OpenSSL skips empty records, so only the one valid size of each type may count.
    if (record.length !== RECORD_HEADER_BYTES + (type === ALERT ? 2 : 1))
      this.#refuse(Buffer.alloc(0));
    // A resumed session has no Certificate message. Ask OpenSSL, because the peer could pretend.
    const endsTls12 = type === CHANGE_CIPHER_SPEC && this.#socket.getProtocol() === 'TLSv1.2';
    return endsTls12 && this.#socket.isSessionReused() ? 'done' : 'continue';
  }

  #inspectMessages(bytes: Buffer): 'done' | 'continue' {
    let rest = Buffer.concat([this.#messages, bytes]);
    for (; rest.length >= lengthOf(rest); rest = rest.subarray(lengthOf(rest))) {
      if (rest[0] === FINISHED && this.#socket.isSessionReused()) return 'done';
      if (rest[0] !== CERTIFICATE) continue;
      const body = rest.subarray(MESSAGE_HEADER_BYTES, lengthOf(rest));
      checkChain(splitChain(body, this.#secret !== undefined), this.#peer);
      return 'done';
    }
    this.#messages = rest;
    return 'continue';
  }

  /** OpenSSL gets the bytes so that it can name the problem, such as HTTP or the peer's alert. */
  #refuse(bytes: Buffer): never {
    this.#input.pass(bytes);
    throw new Error(`the ${this.#peer} has sent an unexpected record`);
  }
}

/** The length of the first handshake message, as far as these bytes show it. */
function lengthOf(bytes: Buffer): number {
  return MESSAGE_HEADER_BYTES + (bytes.length < MESSAGE_HEADER_BYTES ? 0 : bytes.readUIntBE(1, 3));
}

/** RFC 8446, sections 5.2, 5.3 and 7.3. Throws if the record is not authentic. */
function decrypt(socket: TLSSocket, secret: Buffer, sequence: number, record: Buffer): Buffer {
  const suite = SUITES[socket.getCipher().standardName];
  if (!suite) throw new Error('the cipher suite is not supported');
  const expand = (label: string, length: number) =>
    createHmac(suite.hash, secret)
      .update(Buffer.from([0, length, label.length, ...Buffer.from(label), 0, 1]))
      .digest()
      .subarray(0, length);
  const nonce = expand('tls13 iv', NONCE_BYTES);
  nonce.writeUInt16BE(nonce.readUInt16BE(NONCE_BYTES - 2) ^ sequence, NONCE_BYTES - 2);
  const key = expand('tls13 key', suite.keyBytes);
  // ChaCha20-Poly1305 has the same interface as GCM.
  const cipher = suite.cipher as CipherGCMTypes;
  const decipher = createDecipheriv(cipher, key, nonce, { authTagLength: TAG_BYTES })
    .setAAD(record.subarray(0, RECORD_HEADER_BYTES))
    .setAuthTag(record.subarray(-TAG_BYTES));
  const plain = decipher.update(record.subarray(RECORD_HEADER_BYTES, -TAG_BYTES));
  return Buffer.concat([plain, decipher.final()]);
}

/** RFC 5246, section 7.4.2. TLS 1.3 adds a context, and extensions after each certificate. */
function splitChain(body: Buffer, isTls13: boolean): Buffer[] {
  const chain: Buffer[] = [];
  let rest = body.subarray(3 + (isTls13 ? 1 + body.readUInt8() : 0));
  while (rest.length > 0) {
    if (chain.length === CERTIFICATES_MAX) throw new Error('there are too many certificates');
    const end = 3 + rest.readUIntBE(0, 3);
    chain.push(rest.subarray(3, end));
    rest = rest.subarray(end + (isTls13 ? 2 + rest.readUInt16BE(end) : 0));
  }
  return chain;
}

function checkChain(chain: readonly Buffer[], peer: PeerRole): void {
  if (peer === 'client' && !chain.every((der, at) => hasOwnProfile(der, at ? 'ca' : 'leaf')))
    throw new Error('a certificate has a key type or an extension that Tendril does not issue');
  if (peer === 'server' && !chain.every(hasSafeProfile))
    throw new Error(
      "the server's certificate is malformed, has an oversized field, or has an unsupported key; use RSA (not RSA-PSS), Ed25519, P-256, P-384 or P-521",
    );
}
