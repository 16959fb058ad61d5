/**
 * Opens every outbound connection: TCP, TLS and Unix sockets. HTTP requests and WebSockets get
 * theirs through `createAgent`. Anything that applies to all connections belongs in `dial`.
 */
import { connect, isIP, type NetConnectOpts, type Socket, type TcpNetConnectOpts } from 'node:net';
import type { Duplex } from 'node:stream';
import { type ConnectionOptions, connect as connectTls, type TLSSocket } from 'node:tls';

/**
 * Starts connecting to `{ host, port }` or `{ path }`, and returns the socket immediately. The
 * socket emits `connect` or `error`, and with `tls` also `secureConnect`.
 */
export function dial(to: NetConnectOpts): Socket;
export function dial(to: TcpNetConnectOpts, tls: ConnectionOptions): TLSSocket;
export function dial(to: NetConnectOpts, tls?: ConnectionOptions): Socket {
  if (tls === undefined) return connect(to);
  // Server name indication takes host names only (RFC 6066, section 3).
  const name = 'host' in to && to.host && !isIP(to.host) ? to.host : '';
  return connectTls({ servername: name, ...to, ...tls });
}

/** Starts TLS as the client inside a stream that is already open, such as a relayed one. */
export function startTls(stream: Duplex, tls: ConnectionOptions): TLSSocket {
  return connectTls({ ...tls, socket: stream });
}

/** The host and port of a URL, without the brackets around an IPv6 address. */
export function addressOf(url: URL, defaultPort: number): { host: string; port: number } {
  return { host: url.hostname.replace(/^\[|\]$/g, ''), port: Number(url.port || defaultPort) };
}
