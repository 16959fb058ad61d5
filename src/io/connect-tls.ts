/** The client's side of a TLS handshake, with limits on what a hostile server costs (ADR 0020). */
import { type ConnectionOptions, connect, DEFAULT_CIPHERS, type TLSSocket } from 'node:tls';
import { assert } from '../core/base/assert.ts';
import { SCREEN_OPTIONS, screenHandshake } from './certificate-screen.ts';

/** Overrides `ciphers` and `secureOptions`. Outside this folder, use `dial` or `startTls`. */
export function connectTls(options: ConnectionOptions): TLSSocket {
  assert(
    !options.secureContext,
    'a client has no context of its own, which would lack the options',
  );
  // With DHE in TLS 1.2, the server can choose a group that is slow to compute in.
  const ciphers = `${DEFAULT_CIPHERS}:!kDHE`;
  const socket = connect({ ...options, ciphers, secureOptions: SCREEN_OPTIONS });
  screenHandshake(socket, 'server', options.socket);
  // Node ignores `noDelay` for TLS. With Nagle's algorithm, a small write waits up to 40 ms for the
  // previous one to be acknowledged.
  return socket.setNoDelay();
}
