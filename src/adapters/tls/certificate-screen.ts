/**
 * Checks a client's certificates before OpenSSL parses them, which a crafted chain can drag out for
 * a minute (ADR 0124). Node has no hook there, so this module suspends the handshake, reads and
 * decrypts the Certificate message itself (RFC 8446), and then hands the same bytes to OpenSSL. It
 * can only refuse a connection; OpenSSL still does all of the authentication.
 *
 * Invariant:
 *  - tls/screen-client-certificates: At a TCP port, OpenSSL parses only a limited number of client
 *    certificates, and only those with a P-256 key, as Tendril issues them.
 */
import { type CipherGCMTypes, constants, createDecipheriv, createHmac } from 'node:crypto';
import { readSync } from 'node:fs';
import { setTimeout as delay, setImmediate as nextTurn } from 'node:timers/promises';
import type { Server, TLSSocket } from 'node:tls';
import { limits } from '../../core/base/limits/limits.ts';
import { certifiedKeyTypeOf } from '../../formats/public-keys.ts';

/** The screen cannot read a compressed chain. Node does not export this option of OpenSSL 3.2. */
const SSL_OP_NO_RX_CERTIFICATE_COMPRESSION = 2 ** 34;

/** The options that a screened server needs in its secure context. */
export const SCREENED_CONTEXT = {
  minVersion: 'TLSv1.3',
  // With this option, Node would truncate `secureOptions` to 32 bits.
  honorCipherOrder: false,
  secureOptions:
    constants.SSL_OP_NO_TICKET +
    constants.SSL_OP_CIPHER_SERVER_PREFERENCE +
    SSL_OP_NO_RX_CERTIFICATE_COMPRESSION,
} as const;

const SUITES: Readonly<Record<string, { cipher: string; hash: string; keyBytes: number }>> = {
  TLS_AES_128_GCM_SHA256: { cipher: 'aes-128-gcm', hash: 'sha256', keyBytes: 16 },
  TLS_AES_256_GCM_SHA384: { cipher: 'aes-256-gcm', hash: 'sha384', keyBytes: 32 },
  TLS_CHACHA20_POLY1305_SHA256: { cipher: 'chacha20-poly1305', hash: 'sha256', keyBytes: 32 },
};
const [CHANGE_CIPHER_SPEC, HANDSHAKE, ENCRYPTED] = [20, 22, 23];
const CERTIFICATE = 11;
const [RECORD_HEADER_BYTES, MESSAGE_HEADER_BYTES, NONCE_BYTES, TAG_BYTES] = [5, 4, 12, 16];
/** The client's own, one for each rotation, and the CA. */
const CERTIFICATES_MAX = limits.rotations + 2;
/** Enough for the largest chain in the smallest records that a client can negotiate. */
const RECORDS_MAX = limits.clientChainBytes / 512;

/** Internals of Node's TLSSocket, which are the same from Node 20 to 24. */
interface TlsHandle {
  receive(bytes: Buffer): void;
  readonly _parent: { readonly fd: number; reading: boolean; readStart(): void; readStop(): void };
}

/** `server` needs `requestCert` and `SCREENED_CONTEXT`. It emits refusals as `tlsClientError`. */
export function screenCertificates(server: Server): void {
  server.on('keylog', (line: Buffer, socket: TLSSocket) => {
    // This secret is logged before the server has responded, so the client has not used it yet.
    const [label, , secret = ''] = line.toString().trim().split(' ');
    if (label !== 'CLIENT_HANDSHAKE_TRAFFIC_SECRET') return;
    const handle: TlsHandle | null = Reflect.get(socket, '_handle');
    // A relayed stream has no file descriptor, and comes from an authenticated member.
    if (!handle?.receive || !(handle._parent?.fd >= 0)) return;
    screen(socket, handle, Buffer.from(secret, 'hex')).catch((error) => socket.destroy(error));
  });
}

async function screen(socket: TLSSocket, handle: TlsHandle, secret: Buffer): Promise<void> {
  const tcp = handle._parent;
  tcp.readStop();
  tcp.reading = true; // otherwise Node would start reading again
  await nextTurn(); // OpenSSL is still on the stack
  const read = createReader(socket, tcp);
  const records: Buffer[] = [];
  let message = Buffer.alloc(0);
  let sequence = 0;
  while (message.length < lengthOf(message)) {
    if (records.length >= RECORDS_MAX) throw new Error('the certificates have too many records');
    const header = await read(RECORD_HEADER_BYTES);
    const record = Buffer.concat([header, await read(header.readUInt16BE(3))]);
    records.push(record);
    if (record[0] === CHANGE_CIPHER_SPEC) continue;
    const plain = record[0] === ENCRYPTED ? decrypt(socket, secret, sequence++, record) : null;
    const typeAt = plain?.findLastIndex((byte) => byte !== 0) ?? 0;
    if (plain?.[typeAt] !== HANDSHAKE) {
      handle.receive(Buffer.concat(records)); // lets OpenSSL report the client's alert
      throw new Error('the client has ended the handshake');
    }
    message = Buffer.concat([message, plain.subarray(0, typeAt)]);
  }
  checkCertificates(message.subarray(0, lengthOf(message)));
  tcp.readStart();
  handle.receive(Buffer.concat(records));
}

/**
 * Polls, because Node reports no readiness for a socket that it does not read. The intervals grow
 * with the wait, so a client that stalls causes about 100 attempts until the handshake times out.
 */
function createReader(socket: TLSSocket, tcp: TlsHandle['_parent']) {
  const startedMs = performance.now();
  let totalBytes = 0;
  return async (length: number): Promise<Buffer> => {
    totalBytes += length;
    if (totalBytes > limits.clientChainBytes) throw new Error('the certificates are too large');
    const bytes = Buffer.alloc(length);
    for (let filled = 0; filled < length; )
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
    if (certifiedKeyTypeOf(rest.subarray(3, end)) !== 'P-256')
      throw new Error('a certificate has a key that is not ECDSA on P-256');
    rest = rest.subarray(end + 2 + rest.readUInt16BE(end));
  }
}
