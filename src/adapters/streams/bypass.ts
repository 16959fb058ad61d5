/**
 * Moves a fast stream out of its tunnel, to a plain TCP connection between the same two ends
 * (ADR 0040), like a data connection of TURN (RFC 6062). The parent offers a token through the
 * tunnel, and the child presents it at the parent's TLS port.
 *
 *  - connections/bypass-only-ciphertext: Only a stream that two nodes encrypt end to end leaves its
 *    tunnel.
 */
import { randomBytes } from 'node:crypto';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { limits } from '../../core/base/limits/limits.ts';
import { dial } from '../../io/dial.ts';
import type { Clock } from '../../ports/clock.ts';

/** No TLS handshake starts like this. */
const TOKEN_PREFIX = 'tendril-bypass ';
/** The parent's response, which shows the child that the connection works in both directions. */
const CONFIRMATION = Buffer.from('ok');

/** Calls `arrived` when the child has presented the token, unless `cancel` is called first. */
export type ExpectBypass = (arrived: (socket: Socket) => void) => {
  readonly token: string;
  readonly cancel: () => void;
};

/** How one end of a tunnel gets a bypass. */
export type BypassSource =
  | { readonly role: 'parent'; readonly expect: ExpectBypass; readonly clock: Clock }
  | { readonly role: 'child'; readonly host: string; readonly port: number };

/** Kept here because a connection passes through an HTTP server before it becomes a tunnel. */
const sources = new WeakMap<Duplex, BypassSource>();

export function setBypassSource(connection: Duplex, source: BypassSource): void {
  sources.set(connection, source);
}

export function bypassSourceOf(connection: Duplex): BypassSource | undefined {
  return sources.get(connection);
}

/** Calls `confirmed` if the parent accepts the token. Otherwise, the returned socket closes. */
export function dialBypass(
  { host, port }: { readonly host: string; readonly port: number },
  token: Buffer,
  confirmed: () => void,
): Socket {
  const socket = dial({ host, port, allowHalfOpen: true, noDelay: true });
  socket.write(token);
  readFirst(socket, (bytes) => (bytes.equals(CONFIRMATION) ? confirmed() : socket.destroy()));
  return socket;
}

/** Picks the expected bypasses out of the new connections at a TLS port. */
export class BypassGate {
  readonly #expected = new Map<string, (socket: Socket) => void>();

  readonly expect: ExpectBypass = (arrived) => {
    const token = TOKEN_PREFIX + randomBytes(16).toString('hex');
    const cancel = (): void => {
      clearTimeout(timer);
      this.#expected.delete(token);
    };
    const timer = setTimeout(cancel, limits.handshakeTimeoutMs).unref();
    this.#expected.set(token, (socket) => {
      cancel();
      socket.allowHalfOpen = true;
      socket.setNoDelay(true).write(CONFIRMATION);
      arrived(socket);
    });
    return { token, cancel };
  };

  /** Calls `otherwise` if the connection is not a bypass. Its bytes are then still unread. */
  sort(socket: Socket, otherwise: () => void): void {
    if (this.#expected.size === 0) {
      otherwise();
      return;
    }
    readFirst(socket, (bytes) => {
      const accept = this.#expected.get(bytes.toString('latin1'));
      if (accept) return accept(socket);
      socket.unshift(bytes);
      otherwise();
    });
  }
}

/** Passes on the first packet, and leaves the socket paused. Closes a socket that sends none. */
function readFirst(socket: Socket, received: (bytes: Buffer) => void): void {
  const close = () => socket.destroy();
  const timer = setTimeout(close, limits.handshakeTimeoutMs).unref();
  socket.on('error', close).once('close', () => clearTimeout(timer));
  socket.once('end', close).once('data', (bytes: Buffer) => {
    clearTimeout(timer);
    socket.off('end', close).pause();
    received(bytes);
  });
}
