/**
 * Checks a client's certificates before OpenSSL parses them, which a crafted chain can drag out for
 * a minute (ADR 0124). Node has no hook there, so this module reads the first records itself,
 * decrypts the Certificate message (RFC 8446), and then hands the same bytes to OpenSSL. It can
 * only refuse a connection; OpenSSL still does all of the authentication.
 *
 * Invariants:
 *  - tls/screen-client-certificates: At a TCP port, OpenSSL parses only a limited number of client
 *    certificates, and only with the key type and the extensions that Tendril issues.
 *  - tls/whole-records-only: Until then, OpenSSL gets only whole records, so it cannot see other
 *    boundaries between records than the screen.
 */
import { type CipherGCMTypes, createDecipheriv, createHmac } from 'node:crypto';
import { readSync } from 'node:fs';
import type { Duplex } from 'node:stream';
import { setTimeout as delay } from 'node:timers/promises';
import { TLSSocket } from 'node:tls';
import { limits } from '../../core/base/limits/limits.ts';
import { hasOwnProfile } from '../../formats/public-keys.ts';

const SUITES: Readonly<Record<string, { cipher: string; hash: string; keyBytes: number }>> = {
  TLS_AES_128_GCM_SHA256: { cipher: 'aes-128-gcm', hash: 'sha256', keyBytes: 16 },
  TLS_AES_256_GCM_SHA384: { cipher: 'aes-256-gcm', hash: 'sha384', keyBytes: 32 },
  TLS_CHACHA20_POLY1305_SHA256: { cipher: 'chacha20-poly1305', hash: 'sha256', keyBytes: 32 },
};
const [CHANGE_CIPHER_SPEC, ALERT, HANDSHAKE, ENCRYPTED] = [20, 21, 22, 23];
const CERTIFICATE = 11;
const [RECORD_HEADER_BYTES, MESSAGE_HEADER_BYTES, NONCE_BYTES, TAG_BYTES] = [5, 4, 12, 16];
/** The client's own, one for each rotation, and the CA. */
const CERTIFICATES_MAX = limits.rotations + 2;
/** Enough for the largest chain in the smallest records that a client can negotiate. */
const RECORDS_MAX = limits.clientChainBytes / 512;

/** Internals of Node's TLSSocket. `_parent` is the handle of the underlying connection. */
export interface NativeHandle {
  receive(bytes: Buffer): void;
  readonly _parent: { readonly fd: number; reading: boolean; readStart(): void; readStop(): void };
}

/**
 * Call this in the same turn in which `socket` has wrapped `stream`. Resolves when Node has taken
 * over the rest of the handshake, and rejects if the connection has to be closed.
 */
export async function screenHandshake(stream: Duplex, socket: TLSSocket, handle: NativeHandle) {
  const tcp = handle._parent;
  // A relayed stream comes from an authenticated member. If it is a TLSSocket, its file descriptor
  // is that of the outer connection.
  if (stream instanceof TLSSocket || !(tcp.fd >= 0)) return;
  const read = takeOverReading(stream, socket, tcp);
  let secret: Buffer | undefined;
  socket.on('keylog', (line) => {
    const [label, , hex = ''] = line.toString().trim().split(' ');
    if (label === 'CLIENT_HANDSHAKE_TRAFFIC_SECRET') secret = Buffer.from(hex, 'hex');
  });
  const pass = (...parts: Buffer[]) => socket.destroyed || handle.receive(Buffer.concat(parts));
  /** OpenSSL can name the problem, such as an HTTP request or the client's alert. */
  const refuse = (...parts: Buffer[]) => {
    pass(...parts);
    return new Error('the client has sent an unexpected record');
  };
  const withheld: Buffer[] = [];
  let message = Buffer.alloc(0);
  for (let count = 1; message.length < lengthOf(message); count += 1) {
    if (count > RECORDS_MAX) throw new Error('the handshake has too many records');
    const header = await read(RECORD_HEADER_BYTES);
    const type = header.readUInt8();
    if (![CHANGE_CIPHER_SPEC, ALERT, secret ? ENCRYPTED : HANDSHAKE].includes(type))
      throw refuse(header);
    const record = Buffer.concat([header, await read(header.readUInt16BE(3))]);
    if (!secret || type !== ENCRYPTED) {
      if (type !== HANDSHAKE && record.length > RECORD_HEADER_BYTES + 2) throw refuse();
      pass(record);
      continue;
    }
    const plain = decrypt(socket, secret, withheld.length, record);
    withheld.push(record);
    const typeAt = plain.findLastIndex((byte) => byte !== 0);
    if (plain[typeAt] !== HANDSHAKE) throw refuse(...withheld);
    message = Buffer.concat([message, plain.subarray(0, typeAt)]);
  }
  checkCertificates(message.subarray(0, lengthOf(message)));
  tcp.readStart();
  // The listener keeps this function's variables for as long as the connection lasts.
  socket.removeAllListeners('keylog');
  pass(...withheld);
}

/**
 * Polls, because Node reports no readiness for a socket that it does not read. The intervals grow
 * with the wait, so a client that stalls causes about 100 attempts until the handshake times out.
 */
function takeOverReading(stream: Duplex, socket: TLSSocket, tcp: NativeHandle['_parent']) {
  let buffered = Buffer.alloc(0);
  while (stream.readableLength > 0) buffered = Buffer.concat([buffered, stream.read()]);
  tcp.readStop();
  tcp.reading = true; // otherwise Node would start reading again
  const startedMs = performance.now();
  let totalBytes = 0;
  return async (length: number): Promise<Buffer> => {
    totalBytes += length;
    if (totalBytes > limits.clientChainBytes) throw new Error('the handshake is too large');
    const bytes = Buffer.alloc(length);
    let filled = buffered.copy(bytes);
    buffered = buffered.subarray(filled);
    while (filled < length)
      try {
        const count = socket.destroyed || tcp.fd < 0 ? 0 : readSync(tcp.fd, bytes.subarray(filled));
        if (count === 0) throw Object.assign(new Error('socket hang up'), { code: 'ECONNRESET' });
        filled += count;
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') throw error;
        await delay(1 + (performance.now() - startedMs) / 16);
      }
    return bytes;
  };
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

/** RFC 8446, section 4.4.2: an empty context, a length, and certificates with extensions. */
function checkCertificates(message: Buffer): void {
  if (message[0] !== CERTIFICATE || message[MESSAGE_HEADER_BYTES] !== 0)
    throw new Error('the client has sent an unexpected message');
  let rest = message.subarray(MESSAGE_HEADER_BYTES + 4);
  for (let count = 1; rest.length > 0; count += 1) {
    if (count > CERTIFICATES_MAX) throw new Error('there are too many certificates');
    const end = 3 + rest.readUIntBE(0, 3);
    if (!hasOwnProfile(rest.subarray(3, end)))
      throw new Error('a certificate has a key type or an extension that Tendril does not issue');
    rest = rest.subarray(end + 2 + rest.readUInt16BE(end));
  }
}
