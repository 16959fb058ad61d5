/**
 * Opens every outbound connection: TCP, TLS and Unix sockets. HTTP requests and WebSockets get
 * theirs through `createAgent`. Anything that applies to all connections belongs in `dial`.
 */
import { connect, isIP, type NetConnectOpts, type Socket, type TcpNetConnectOpts } from 'node:net';
import { Duplex } from 'node:stream';
import { type ConnectionOptions, connect as connectTls, type TLSSocket } from 'node:tls';
import { withoutBrackets } from '../core/base/urls.ts';
import { findProxy, type HostAndPort, ProxyError } from './proxy-settings.ts';
import { dialThroughProxy } from './proxy-tunnel.ts';

/**
 * Starts connecting to `{ host, port }` or `{ path }`, and returns the socket immediately. The
 * socket emits `connect` or `error`, and with `tls` also `secureConnect`. TLS connections honour
 * `HTTPS_PROXY` and `NO_PROXY`; plain ones lead to instances and neighbours, and are always direct.
 */
export function dial(to: NetConnectOpts): Socket;
export function dial(to: TcpNetConnectOpts, tls: ConnectionOptions): TLSSocket;
export function dial(to: NetConnectOpts, tls?: ConnectionOptions): Socket {
  if (tls === undefined) return connect(to);
  // The cast is safe, because the overload with `tls` takes only TCP options.
  const { host = 'localhost', port } = to as TcpNetConnectOpts;
  const destination = { host, port: Number(port) };
  // Server name indication takes host names only (RFC 6066, section 3).
  const options = { servername: isIP(host) ? '' : host, ...to, ...tls };
  try {
    const proxy = findProxy('https', destination);
    return proxy ? dialThroughProxy(proxy, destination, options) : connectTls(options);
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
export function startTls(stream: Duplex, tls: ConnectionOptions): TLSSocket {
  return connectTls({ ...tls, socket: stream });
}

/** The host and port of a URL, without the brackets around an IPv6 address. */
export function addressOf(url: URL, defaultPort: number): HostAndPort {
  return { host: withoutBrackets(url.hostname), port: Number(url.port || defaultPort) };
}
