/**
 * TLS between two nodes, inside a stream that orchestrators relay (ADR 0031). The nodes'
 * certificates come from different authorities, so each side compares the other's key with the
 * fingerprint that it received from its own orchestrator.
 */
import { X509Certificate } from 'node:crypto';
import type { Duplex } from 'node:stream';
import { createServer, type TLSSocket } from 'node:tls';
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError } from '../../core/model/errors.ts';
import { isKeyOf } from '../../core/model/messages/membership.ts';
import { startTls } from '../../io/dial.ts';
import type { ChildIdentity } from './dial.ts';
import { presentedKeyOf } from './key-ring.ts';

const options = ({ certificatePem, keyPem }: ChildIdentity) => ({
  cert: certificatePem,
  key: keyPem,
  minVersion: 'TLSv1.3' as const,
  rejectUnauthorized: false, // `problemOf` compares the keys
  ALPNProtocols: ['h2'],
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
      const problem = problemOf(socket, key);
      if (problem === null) resolve(socket);
      else fail(socket, problem, reject);
    });
  });
}

/**
 * Performs the server side of the handshake. If `key` is null, any node is accepted and must prove
 * later that it may connect.
 */
export function secureAsServer(
  stream: Duplex,
  identity: ChildIdentity,
  key: string | null,
): Promise<Duplex> {
  return new Promise((resolve, reject) => {
    const server = createServer({
      ...options(identity),
      requestCert: true,
      handshakeTimeout: limits.handshakeTimeoutMs,
    });
    server.once('secureConnection', (socket) => {
      const problem = problemOf(socket, key);
      if (problem === null) resolve(socket);
      else fail(socket, problem, reject);
    });
    server.once('tlsClientError', (error, socket) => fail(socket, error.message, reject));
    server.emit('connection', stream);
  });
}

/** Returns why the other node is refused, or null if it has the expected key. */
function problemOf(socket: TLSSocket, key: string | null): string | null {
  if (key === null) return null;
  const { raw } = socket.getPeerCertificate();
  const isExpected =
    raw && isKeyOf({ publicKeyFingerprint: key }, presentedKeyOf(new X509Certificate(raw)));
  return isExpected
    ? null
    : "the other node's key does not match the one that its orchestrator reported";
}

function fail(socket: TLSSocket, problem: string, reject: (error: Error) => void): void {
  socket.destroy();
  reject(new CodedError('unreachable', problem));
}
