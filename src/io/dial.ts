/**
 * Opens every outbound connection: TCP, TLS and Unix sockets. HTTP requests and WebSockets get
 * theirs through `createAgent`. Anything that applies to all connections belongs in `dial`.
 */
import { connect, isIP, type NetConnectOpts, type Socket, type TcpNetConnectOpts } from 'node:net';
import { Duplex } from 'node:stream';
import type { ConnectionOptions, TLSSocket } from 'node:tls';
import { withoutBrackets } from '../core/base/urls.ts';
import { connectTls } from './connect-tls.ts';
import { connectToFastest } from './internals/race-addresses.ts';
import { findProxy, type HostAndPort, ProxyError } from './proxy-settings.ts';
import { dialThroughProxy } from './proxy-tunnel.ts';

export interface ClientTlsOptions extends ConnectionOptions {
  /**
   * Node always checks a certificate's dates against this machine's clock. If this function is
   * given and returns a check, that check decides on a certificate that Node has not authorised.
   */
  readonly reviewRefusal?: (host: string) => ((socket: TLSSocket) => Error | undefined) | undefined;
}

/**
 * Starts connecting to `{ host, port }` or `{ path }`, and returns the socket immediately. The
 * socket emits `connect` or `error`, and with `tls` also `secureConnect`. The addresses of a name
 * are raced. TLS connections honour `HTTPS_PROXY` and `NO_PROXY`; plain ones lead to instances and
 * neighbours, and are always direct.
 */
export function dial(to: NetConnectOpts): Socket;
export function dial(to: TcpNetConnectOpts, tls: ClientTlsOptions): TLSSocket;
export function dial(to: NetConnectOpts, tls?: ClientTlsOptions): Socket {
  // The cast is safe, because a path needs no lookup, and the overload with `tls` takes no path.
  const tcp = to as TcpNetConnectOpts;
  if (tls === undefined) return connectToFastest(tcp, (race) => connect({ ...tcp, ...race }));
  const { host = 'localhost', port } = tcp;
  const destination = { host, port: Number(port) };
  // Server name indication takes host names only (RFC 6066, section 3).
  const options = { servername: isIP(host) ? '' : host, ...to, ...tls };
  try {
    const proxy = findProxy('https', destination);
    return withReview(options, (final) => {
      if (!proxy) return connectToFastest(tcp, (race) => connectTls({ ...final, ...race }));
      const toProxy = dial({ host: proxy.host, port: proxy.port, noDelay: true });
      return dialThroughProxy(toProxy, proxy, destination, final);
    });
  } catch (error) {
    if (!(error instanceof ProxyError)) throw error;
    return createFailingSocket(error);
  }
}

/** Fails asynchronously, like a refused connection, so that the caller can add its listeners. */
function createFailingSocket(error: Error): TLSSocket {
  const socket = startTls(new Duplex({ read: () => undefined, write: () => undefined }), {});
  setImmediate(() => socket.destroy(error));
  return socket;
}

/** Starts TLS as the client inside a stream that is already open, such as a relayed one. */
export function startTls(stream: Duplex, tls: ClientTlsOptions): TLSSocket {
  return withReview({ ...tls, socket: stream }, connectTls);
}

function withReview(
  options: ClientTlsOptions,
  open: (options: ConnectionOptions) => TLSSocket,
): TLSSocket {
  const review = options.reviewRefusal?.(options.servername || options.host || 'localhost');
  if (!review) return open(options);
  const socket = open({ ...options, rejectUnauthorized: false });
  const findRefusal = () => {
    try {
      return review(socket);
    } catch (cause) {
      return new Error("the server's certificate could not be checked", { cause });
    }
  };
  // Fail at the same point as Node: before any listener runs, and before queued data is sent.
  const emit = socket.emit.bind(socket) as (event: string, ...values: unknown[]) => boolean;
  socket.emit = (event: string, ...values: unknown[]) => {
    const error = event === 'secureConnect' && !socket.authorized ? findRefusal() : undefined;
    if (!error) return emit(event, ...values);
    socket.destroy(error);
    return false;
  };
  return socket;
}

/** The host and port of a URL, without the brackets around an IPv6 address. */
export function addressOf(url: URL, defaultPort: number): HostAndPort {
  return { host: withoutBrackets(url.hostname), port: Number(url.port || defaultPort) };
}
