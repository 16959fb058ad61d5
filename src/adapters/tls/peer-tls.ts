/**
 * TLS between two nodes, directly or in a stream that orchestrators relay (ADR 0031). The nodes'
 * certificates may come from different authorities, so each side compares the other's key with the
 * fingerprint that it received from its own orchestrator.
 */
import type { Duplex } from 'node:stream';
import { createServer, type TLSSocket } from 'node:tls';
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError } from '../../core/model/errors.ts';
import { isKeyOf, type PresentedKey } from '../../core/model/messages/membership.ts';
import { startTls } from '../../io/dial.ts';
import { SCREENED_CONTEXT, screenCertificates } from './certificate-screen.ts';
import type { ChildIdentity } from './dial.ts';
import { presentedKeyOf } from './key-ring.ts';
import { peerCertificateOf } from './peer-certificate.ts';

const WRONG_KEY = "the other node's key does not match the one that its orchestrator reported";

const options = ({ certificatePem, keyPem }: ChildIdentity) => ({
  cert: certificatePem,
  key: keyPem,
  minVersion: 'TLSv1.3' as const,
  rejectUnauthorized: false, // `hasKey` compares the keys
});

/**
 * Performs the client side of the handshake, and resolves when both sides have accepted each other.
 * `key` is the fingerprint of the other node's key.
 */
export function secureAsClient(
  stream: Duplex,
  identity: ChildIdentity,
  key: string,
): Promise<Duplex> {
  return new Promise((resolve, reject) => {
    const socket = startTls(stream, {
      ...options(identity),
      checkServerIdentity: () => undefined,
    });
    socket.on('error', (error) => fail(socket, error.message, reject));
    socket.once('close', () => fail(socket, 'the other node has closed the connection', reject));
    socket.once('secureConnect', () => {
      if (hasKey(socket, key)) resolve(socket);
      else fail(socket, WRONG_KEY, reject);
    });
  });
}

/** Performs the server side of the handshake. The other node must have one of `keys`. */
export function secureAsServer(
  stream: Duplex,
  identity: ChildIdentity,
  keys: readonly string[],
): Promise<TLSSocket> {
  return new Promise((resolve, reject) => {
    const server = createServer({
      ...options(identity),
      ...SCREENED_CONTEXT,
      requestCert: true,
      handshakeTimeout: limits.handshakeTimeoutMs,
    });
    screenCertificates(server);
    server.once('secureConnection', (socket) => {
      if (keys.some((key) => hasKey(socket, key))) resolve(socket);
      else fail(socket, WRONG_KEY, reject);
    });
    server.once('tlsClientError', (error, socket) => fail(socket, error.message, reject));
    server.emit('connection', stream);
  });
}

/** Whether the other node has the key with this fingerprint, or its successor. */
export function hasKey(socket: TLSSocket, key: string): boolean {
  if (!presentedKeys.has(socket)) {
    const certificate = peerCertificateOf(socket);
    presentedKeys.set(socket, certificate && presentedKeyOf(certificate));
  }
  const presented = presentedKeys.get(socket);
  return !!presented && isKeyOf({ publicKeyFingerprint: key }, presented);
}

/** Encoding a public key is slow, and a direct session checks it for each connection. */
const presentedKeys = new WeakMap<TLSSocket, PresentedKey | null>();

function fail(socket: TLSSocket, problem: string, reject: (error: Error) => void): void {
  socket.destroy();
  reject(new CodedError('unreachable', problem));
}
