/**
 * TLS through an HTTP proxy with CONNECT (RFC 9110, section 9.3.6). The proxy only relays bytes, so
 * both ends still check each other's certificate.
 */
import { isIPv6, type Socket } from 'node:net';
import { Duplex } from 'node:stream';
import type { ConnectionOptions, TLSSocket } from 'node:tls';
import { limits } from '../core/base/limits/limits.ts';
import { connectTls } from './connect-tls.ts';
import { type HostAndPort, type HttpProxy, ProxyError } from './proxy-settings.ts';
import { systemCode } from './system-code.ts';

const HEAD_END = '\r\n\r\n';

/**
 * Returns the socket immediately, like a direct dial, so that the caller's timeouts and `destroy`
 * also cover the exchange with the proxy. The socket emits `connect` once the proxy has reached the
 * destination, or fails with a `ProxyError`. `tcp` leads to the proxy, and may still be connecting.
 */
export function dialThroughProxy(
  tcp: Socket,
  proxy: HttpProxy,
  to: HostAndPort,
  tls: ConnectionOptions,
): TLSSocket {
  const opened = requestTunnel(tcp, proxy, to);
  const socket = connectTls({ ...tls, socket: relayWhen(opened, tcp) });
  opened.then(
    () => {
      tcp.on('error', (error) => socket.destroy(error));
      if (!socket.destroyed) socket.emit('connect');
    },
    (error: Error) => socket.destroy(error),
  );
  socket.once('close', () => tcp.destroy());
  // Node drops these calls when TLS runs over a stream that is not a socket.
  const alsoOnTcp =
    <Arguments extends unknown[]>(method: (...values: Arguments) => unknown) =>
    (...values: Arguments) => {
      method.apply(tcp, values);
      return socket;
    };
  socket.setKeepAlive = alsoOnTcp(tcp.setKeepAlive as (...values: unknown[]) => unknown);
  socket.ref = alsoOnTcp(tcp.ref);
  socket.unref = alsoOnTcp(tcp.unref);
  return socket;
}

/** Holds back the TLS handshake until the tunnel is open, and then relays in both directions. */
function relayWhen(opened: Promise<void>, tcp: Socket): Duplex {
  let isOpen = false;
  const whenOpen = (act: () => void) => (isOpen ? act() : void opened.then(act, () => undefined));
  const relay = new Duplex({
    read: () => whenOpen(() => tcp.resume()),
    // A failed write is reported once, by the error event of `tcp`.
    write: (chunk, _encoding, done) => whenOpen(() => tcp.write(chunk, () => done())),
    final: (done) => whenOpen(() => tcp.end(() => done())),
  });
  whenOpen(() => {
    isOpen = true;
    tcp.on('data', (chunk) => relay.push(chunk) || tcp.pause());
    tcp.once('close', () => relay.push(null));
  });
  return relay;
}

/** The server sends nothing before the client's TLS handshake, so no data follows the response. */
function requestTunnel(tcp: Socket, proxy: HttpProxy, to: HostAndPort): Promise<void> {
  const target = `${isIPv6(to.host) ? `[${to.host}]` : to.host}:${to.port}`;
  const authorization = proxy.authorization ? [`Proxy-Authorization: ${proxy.authorization}`] : [];
  const lines = [`CONNECT ${target} HTTP/1.1`, `Host: ${target}`, ...authorization];
  tcp.write(lines.join('\r\n') + HEAD_END);
  return new Promise((resolve, reject) => {
    const fail = (problem: string) => reject(new ProxyError(`the proxy ${proxy.name} ${problem}`));
    let head = '';
    const readHead = (chunk: Buffer) => {
      head += chunk.toString('latin1');
      const isComplete = head.includes(HEAD_END);
      if (!isComplete && head.length <= limits.proxyHeaderBytes) return;
      tcp.off('data', readHead).pause();
      const status = isComplete ? Number(/^HTTP\/1\.[01] (\d{3})/.exec(head)?.[1] ?? 0) : 0;
      if (status >= 200 && status < 300) resolve();
      else fail(describeRefusal(status, to.port));
    };
    tcp.on('data', readHead);
    tcp.on('error', (error) =>
      fail(`cannot be reached: ${systemCode(error)}; check HTTPS_PROXY and NO_PROXY`),
    );
    tcp.once('close', () => fail('closed the connection without a response'));
  });
}

function describeRefusal(status: number, port: number): string {
  if (status === 0) return 'is not an HTTP proxy; check HTTPS_PROXY';
  if (status === 401 || status === 407)
    return `requires a valid user and password (status ${status}); put them into HTTPS_PROXY`;
  if (status >= 500) return `cannot reach the server (status ${status})`;
  return `refuses the connection (status ${status}); allow CONNECT to port ${port} there, or add the server to NO_PROXY`;
}
