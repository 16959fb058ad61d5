/**
 * The server's side of a TLS 1.3 handshake that requests a client certificate. It does the same as
 * Node's `tls.Server`, which reveals its socket too late for `screenHandshake` (ADR 0020).
 */
import { constants } from 'node:crypto';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { createSecureContext, type SecureContext, TLSSocket } from 'node:tls';
import { SCREEN_OPTIONS, screenHandshake } from '../certificate-screen.ts';

/** The internals of Node that its own server uses. They are those of Node 26. */
interface InternalSocket extends TLSSocket {
  readonly _handle: { verifyError(): NodeJS.ErrnoException | null };
  _releaseControl(): void;
}

export interface HandshakeInit {
  /** From `createServerContext`. */
  readonly secureContext: SecureContext;
  readonly timeoutMs: number;
  /** Called for every client, whether or not it is `authorized`. Throw to refuse the client. */
  readonly onSecure: (socket: TLSSocket) => void;
  /** Called at most once. The socket has been destroyed. */
  readonly onFailure: (error: NodeJS.ErrnoException) => void;
}

/** All values are PEM. Sessions cannot be resumed (tls/no-resumption). */
export function createServerContext(pems: { cert: string; key: string; ca?: string }) {
  const { SSL_OP_CIPHER_SERVER_PREFERENCE, SSL_OP_NO_TICKET } = constants;
  return createSecureContext({
    ...pems,
    minVersion: 'TLSv1.3',
    sessionIdContext: 'tendril',
    secureOptions: SSL_OP_CIPHER_SERVER_PREFERENCE + SSL_OP_NO_TICKET + SCREEN_OPTIONS,
  });
}

export function acceptTls(stream: Duplex, init: HandshakeInit): void {
  // Node accepts any stream, although its types say otherwise.
  const socket = new TLSSocket(stream as Socket, {
    ALPNProtocols: ['http/1.1'],
    isServer: true,
    rejectUnauthorized: false,
    requestCert: true,
    secureContext: init.secureContext,
  }) as InternalSocket;
  let isSettled = false;
  const fail = (error: Error) => {
    if (isSettled) return;
    isSettled = true;
    clearTimeout(timer);
    socket.destroy();
    init.onFailure(error);
  };
  const failWith = (code: string, message: string) => () =>
    isSettled || fail(Object.assign(new Error(message), { code }));
  const onTimeout = failWith('ERR_TLS_HANDSHAKE_TIMEOUT', 'TLS handshake timeout');
  const timer = setTimeout(onTimeout, init.timeoutMs).unref();
  socket.on('error', fail).on('_tlsError', fail);
  socket.once('close', failWith('ECONNRESET', 'socket hang up'));
  socket.once('secure', () => {
    try {
      const refusal = socket._handle.verifyError();
      const authorizationError = refusal?.code ?? null;
      Object.assign(socket, { authorizationError, authorized: !refusal, secureConnecting: false });
      socket._releaseControl();
      init.onSecure(socket);
      isSettled = true;
      clearTimeout(timer);
    } catch (error) {
      // Anyone can present a certificate, so a failure to read one must not end the process.
      fail(error as Error);
    }
  });
  screenHandshake(socket, 'client', stream);
}
