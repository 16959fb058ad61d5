/** The client's side of a TLS handshake, which a hostile server cannot drag out (ADR 0124). */
import { type ConnectionOptions, connect, DEFAULT_CIPHERS, type TLSSocket } from 'node:tls';
import { SCREEN_OPTIONS, screenHandshake } from './certificate-screen.ts';

/** Like Node's `tls.connect`. Outside this folder, use `dial` or `startTls`. */
export function connectTls(options: ConnectionOptions): TLSSocket {
  // With DHE in TLS 1.2, the server can choose a group that is slow to compute in.
  const ciphers = `${DEFAULT_CIPHERS}:!kDHE`;
  const socket = connect({ ...options, ciphers, secureOptions: SCREEN_OPTIONS });
  screenHandshake(socket, 'server', options.socket);
  return socket;
}
