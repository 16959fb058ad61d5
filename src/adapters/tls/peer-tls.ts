/**
 * TLS between two nodes, directly or in a stream that orchestrators relay (ADR 0040). The nodes'
 * certificates may come from different authorities, so each side compares the other's key with the
 * fingerprint that it received from its own orchestrator.
 */
import type { Duplex } from 'node:stream';
import type { SecureContext, TLSSocket } from 'node:tls';
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError } from '../../core/model/errors.ts';
import { isKeyOf, type PresentedKey } from '../../core/model/messages/membership.ts';
import { startTls } from '../../io/dial.ts';
import { acceptTls, createServerContext } from '../../io/internals/accept-tls.ts';
import { peerCertificateOf } from '../../io/peer-certificate.ts';
import type { ChildIdentity } from './dial.ts';
import { presentedKeyOf } from './key-ring.ts';

const WRONG_KEY = "the other node's key does not match the one that its orchestrator reported";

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
      cert: identity.certificatePem,
      key: identity.keyPem,
      minVersion: 'TLSv1.3',
      rejectUnauthorized: false, // `hasKey` compares the keys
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
    acceptTls(stream, {
      secureContext: serverContextOf(identity),
      timeoutMs: limits.handshakeTimeoutMs,
      onSecure: (socket) => {
        if (!keys.some((one) => hasKey(socket, one))) throw new Error(WRONG_KEY);
        resolve(socket);
      },
      onFailure: ({ message }) => reject(new CodedError('unreachable', message)),
    });
  });
}

let lastContext: { readonly cert: string; readonly context: SecureContext } | undefined;

/** Creating a context takes milliseconds, which anyone at the peer port could cause at will. */
function serverContextOf({ certificatePem: cert, keyPem: key }: ChildIdentity): SecureContext {
  if (lastContext?.cert !== cert)
    lastContext = { cert, context: createServerContext({ cert, key }) };
  return lastContext.context;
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
