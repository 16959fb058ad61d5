/**
 * The HTTPS server for everything: REST API, joining, `/mqtt`, `/peer` and streams. Children have a
 * certificate, users have a bearer token, and a client that wants to join has neither. The
 * handshake therefore requests a certificate without requiring one, and routes identify the client
 * with `peerOf`.
 *
 *  - tls/no-resumption: Only TLS 1.3, without session resumption, so that every connection has its
 *    certificate checked.
 *  - tls/chain-includes-ca: The chain contains the CA, so that joining clients can check its hash.
 *    After a rotation, it has the cross-certificates instead.
 *  - tls/reload-keeps-connections: A new certificate applies to new connections. Open ones
 *    continue.
 *  - tls/limit-unauthenticated: Unauthenticated clients get a limited number of connections, each
 *    for a limited time. At the limit, a new connection replaces the oldest one of the address with
 *    the most connections, so members and users can still connect during an attack.
 *  - tls/fair-handshakes: Handshakes begin one at a time, and addresses take turns, so a thousand
 *    simultaneous handshakes do not delay members and users.
 *  - tls/no-pipelining: Pipelined requests are served in turn, and too many end the connection.
 *  - tls/ignore-validity-dates: A certificate of this authority identifies its owner regardless of
 *    its validity dates, because either clock may be wrong (ADR 0013). The log decides whether the
 *    owner is still a member.
 */

import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import type { IncomingMessage, RequestListener } from 'node:http';
import { createServer, type Server } from 'node:https';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { type SecureContext, TLSSocket } from 'node:tls';
import { FairQueue } from '../../async/fair-queue.ts';
import { shareConnections } from '../../async/share-connections.ts';
import { CERTIFICATE_OUT_OF_DATE } from '../../core/base/certificate-verdicts.ts';
import { FairLimit, machineOf } from '../../core/base/fair-limit.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { ERRORS, type ErrorCode } from '../../core/model/errors.ts';
import { listenError } from '../../core/model/listen-error.ts';
import type { ChildPeer } from '../../core/model/messages/membership.ts';
import { childOf, type ReplicaName, replicaOf } from '../../formats/identity-name.ts';
import { acceptTls, createServerContext } from '../../io/internals/accept-tls.ts';
import { serveWithPipelineLimit } from '../../io/internals/pipeline-limit.ts';
import { peerCertificateOf } from '../../io/peer-certificate.ts';
import { onBodylessUpgrade } from '../../io/web-socket-proxy.ts';
import type { ServerIdentity } from './authority.ts';
import { chainOf, isFromFormerCa } from './ca-history.ts';
import { certificateFingerprint } from './fingerprint.ts';
import { presentedKeyOf } from './key-ring.ts';

export interface SecureServerOptions {
  readonly host: string;
  /** 0 selects any free port. */
  readonly port: number;
  readonly identity: ServerIdentity;
  readonly request: RequestListener;
  /** Returns the handler for upgrades that users may request at this path, if there is one. */
  readonly findUserUpgrade?: (path: string) => UpgradeHandler | undefined;
  /** Called, for logging, when a connection is refused before its first request. */
  readonly onRefused: (reason: string, address: string) => void;
  /** Called for the first request on a connection with a child's certificate. */
  readonly onChildConnection?: (peer: ChildPeer, path: string, tcp: Socket) => void;
  /** Whether the log has this child with this key. */
  readonly isKnownChild?: (peer: ChildPeer) => boolean;
  /** The limits for unauthenticated clients. The defaults are in `limits`. */
  readonly patience?: ServerLimits;
}

export interface ServerLimits {
  readonly handshakeTimeoutMs: number;
  readonly requestTimeoutMs: number;
  readonly unauthenticatedConnections: number;
  readonly unauthenticatedPerAddress: number;
  readonly unauthenticatedGraceMs: number;
}

export type UpgradeHandler = (request: IncomingMessage, socket: Duplex, head: Buffer) => void;

/** Either takes over a new connection, or calls `beginTls` with its bytes still unread. */
export type ConnectionSorter = (socket: Socket, beginTls: () => void) => void;

export type ChildPeerOutcome = ChildPeer | { readonly refused: string } | null;

/**
 * Returns the child that the client's certificate identifies, or null if there is no certificate.
 * It does not check membership; see `isMember`.
 */
export function peerOf(socket: unknown): ChildPeerOutcome {
  if (!(socket instanceof TLSSocket)) return null;
  const known = childPeers.get(socket);
  if (known && !socket.destroyed) return known;
  const certificate = peerCertificateOf(socket);
  if (certificate === null) return null;
  if (!isAuthentic(socket)) return { refused: refusalOf(socket) };
  const child = childOf(certificate);
  if (child === null) return { refused: 'it does not identify a node or a cluster' };
  const peer = {
    ...child,
    ...presentedKeyOf(certificate),
    certificateFingerprint: certificateFingerprint(certificate),
  };
  childPeers.set(socket, peer);
  return peer;
}

/** Encoding a public key is slow, and TLS 1.3 cannot renegotiate a connection's certificate. */
const childPeers = new WeakMap<TLSSocket, ChildPeerOutcome>();

/**
 * Returns the replica that the client's certificate identifies, or null if there is no certificate.
 * It does not check that the replica is a member of the group.
 */
export function replicaPeerOf(socket: unknown): ReplicaName | { readonly refused: string } | null {
  if (!(socket instanceof TLSSocket)) return null;
  const certificate = peerCertificateOf(socket);
  if (certificate === null) return null;
  if (!isAuthentic(socket)) return { refused: refusalOf(socket) };
  return replicaOf(certificate.subjectAltName) ?? { refused: 'it does not identify a replica' };
}

/** Also the client's own address if another replica has forwarded the request. */
export function clientAddressOf({ socket }: IncomingMessage): string {
  return (socket.remoteAddress ?? '').replace(/^::ffff:/, '');
}

/** Whether the client has a valid certificate of this authority, for a child or a replica. */
export function isCertified(socket: unknown): boolean {
  // Membership is not checked here, so a former member counts as certified until its certificate
  // expires.
  if (!(socket instanceof TLSSocket && (socket.authorized || ofFormerCa.get(socket) === 'known')))
    return false;
  return [peerOf(socket), replicaPeerOf(socket)].some(
    (peer) => peer !== null && !('refused' in peer),
  );
}

/**
 * Connections whose certificate this authority has signed, but which is out of date
 * (tls/ignore-validity-dates).
 */
const outOfDate = new WeakSet<TLSSocket>();

/** Connections with a certificate from a former CA, and whether the log has the key. */
const ofFormerCa = new WeakMap<object, 'known' | 'unknown'>();

/** Whether nothing but a former CA, which may be stolen, vouches for the client's name. */
export function mayBeForged(socket: object): boolean {
  return ofFormerCa.get(socket) === 'unknown';
}

function isAuthentic(socket: TLSSocket): boolean {
  return socket.authorized || outOfDate.has(socket) || ofFormerCa.has(socket);
}

function noteOutOfDate(socket: TLSSocket, caPem: string): void {
  // `authorizationError` is typed as an Error, but on a server it is OpenSSL's error code as a
  // string.
  if (!CERTIFICATE_OUT_OF_DATE.has(String(socket.authorizationError))) return;
  // Verify the signature again, because OpenSSL reports only its last error, so an invalid date can
  // hide an invalid signature.
  if (peerCertificateOf(socket)?.verify(new X509Certificate(caPem).publicKey))
    outOfDate.add(socket);
}

function refusalOf(socket: TLSSocket): string {
  return `it was issued by a different CA (${String(socket.authorizationError)})`;
}

export class SecureServer {
  readonly server: Server;
  readonly #options: SecureServerOptions;
  #identity: ServerIdentity;
  #context: SecureContext;
  /** The connections whose client has presented a certificate. */
  readonly #certified = new Set<TLSSocket>();
  readonly #upgrades = new Map<string, UpgradeHandler>();
  /** All connections, including upgraded ones, so that `close` can close them. */
  readonly #sockets = new Set<Socket>();
  /** The TCP sockets of the connections that have not sent a request yet, by `endpointsOf`. */
  readonly #unused = new Map<string, Socket>();
  /** The part of `#unused` whose handshake has not ended. */
  readonly #handshaking = new Map<string, Socket>();
  readonly #unauthenticatedConnections: FairLimit;
  /** The latest connection from each address and port, which is the one that this limit counts. */
  readonly #latest = new Map<string, Socket>();
  readonly #admit = shareConnections(limits.connections);
  readonly #newConnections = new FairQueue({ schedule: setImmediate });
  #sort: ConnectionSorter = (_socket, beginTls) => beginTls();

  constructor(options: SecureServerOptions) {
    const patience = options.patience ?? limits;
    this.#options = options;
    this.#identity = options.identity;
    this.#context = contextOf(options.identity);
    this.#unauthenticatedConnections = new FairLimit(
      patience.unauthenticatedConnections,
      patience.unauthenticatedPerAddress,
      patience.unauthenticatedGraceMs,
    );
    this.server = createServer({
      headersTimeout: patience.requestTimeoutMs,
      requestTimeout: patience.requestTimeoutMs,
      connectionsCheckingInterval: Math.ceil(patience.requestTimeoutMs / 4),
    });
    this.server.on('request', (request) => this.#requestArrived(request));
    serveWithPipelineLimit(this.server, options.request, {
      onClosed: ({ remoteAddress = 'unknown' }) =>
        options.onRefused('too many pipelined requests', remoteAddress),
    });
    // Remove the limit on the number of headers. Node would silently drop those after the first
    // 1,000, which would let a client hide the headers that a follower adds. Their total size is
    // still limited.
    this.server.maxHeadersCount = 0;
    // `acceptTls` replaces Node's own handshake.
    this.server.removeAllListeners('connection');
    this.server.on('connection', (socket: Socket) => {
      if (!this.#accepts(socket)) return;
      const begin = () =>
        socket.destroyed || this.#beginHandshake(socket, patience.handshakeTimeoutMs);
      this.#sort(socket, () => {
        void this.#newConnections.run(begin, machineOf(socket.remoteAddress ?? 'unknown'));
      });
    });
    this.server.on('clientError', (error: NodeJS.ErrnoException, socket) =>
      refuseRequest(error, socket),
    );
    onBodylessUpgrade(this.server, (request, socket, head) => this.#route(request, socket, head));
  }

  /**
   * Starts listening. Rejects with `port_in_use`, or with `cannot_listen`, for example if the
   * address does not belong to this machine.
   */
  async open(): Promise<void> {
    const { host, port } = this.#options;
    this.server.listen({ host, port, backlog: limits.acceptQueue });
    await once(this.server, 'listening').catch((error: Error) => {
      throw listenError(`cannot listen on ${host}:${port}`, error);
    });
    this.server.on('error', (error) =>
      this.#options.onRefused(`accept failed: ${reasonOf(error)}`, 'unknown'),
    );
  }

  /** The number of open connections from unauthenticated clients. */
  get unauthenticatedConnections(): number {
    return this.#unauthenticatedConnections.count;
  }

  isUnauthenticated({ remoteAddress = 'unknown', remotePort = 0 }: Socket): boolean {
    return this.#unauthenticatedConnections.has(remoteAddress, remotePort);
  }

  /**
   * Exempts a connection from the limits for unauthenticated clients. Call this when the client has
   * presented a valid certificate or token.
   */
  noteKnown({ remoteAddress = 'unknown', remotePort = 0 }: Socket): void {
    this.#unauthenticatedConnections.release(remoteAddress, remotePort);
  }

  /** The port it listens on. */
  get port(): number {
    const address = this.server.address();
    return typeof address === 'object' && address !== null ? address.port : this.#options.port;
  }

  /**
   * Registers the handler for upgrades at `path`. A path that ends in `/` matches one more segment.
   * The handler identifies the client with `peerOf`, and accepts the upgrade or calls
   * `refuseUpgrade`.
   */
  onUpgrade(path: string, handler: UpgradeHandler): void {
    this.#upgrades.set(path, handler);
  }

  /** Registers the function that sees each connection before its TLS handshake. */
  onConnection(sort: ConnectionSorter): void {
    this.#sort = sort;
  }

  /** Call this when that function has taken over a connection, which counts as one for `path`. */
  noteTakenOver(socket: Socket, child: ChildPeer | null, path: string): void {
    this.noteKnown(socket);
    for (const map of [this.#unused, this.#handshaking]) map.delete(endpointsOf(socket));
    if (child) this.#options.onChildConnection?.(child, path, socket);
  }

  /** Serves this stream like a new connection at the port. */
  serve(stream: Duplex): void {
    this.server.emit('connection', stream);
  }

  /** Serves a stream that carries plain HTTP from a client with this address and no certificate. */
  serveHttp(stream: Duplex, remoteAddress: string): void {
    const connection = Object.assign(stream, { remoteAddress });
    if (this.#admit(connection)) this.server.emit('secureConnection', connection);
    else connection.destroy();
  }

  /**
   * Replaces the server's certificate for new connections. Open ones are not affected
   * (tls/reload-keeps-connections).
   */
  replaceIdentity(identity: ServerIdentity): void {
    this.#context = contextOf(identity);
    // An unfinished handshake would still trust the former CA, however long its client delays it.
    if (identity.caPem !== this.#identity.caPem)
      for (const socket of this.#handshaking.values()) socket.destroy();
    this.#identity = identity;
  }

  /** Closes the connections of clients whose key the log does not have, or no longer has. */
  closeUnknown(): void {
    for (const socket of this.#certified) if (!this.#isKnown(socket)) socket.destroy();
  }

  #isKnown(socket: TLSSocket): boolean {
    const peer = peerOf(socket);
    if (peer !== null && !('refused' in peer)) return this.#options.isKnownChild?.(peer) === true;
    const certificate = peerCertificateOf(socket);
    return !!certificate && this.#identity.isKnownReplica?.(certificate) === true;
  }

  /**
   * A former CA may be stolen, so only the key counts (rotation/old-keys-open-nothing). Routes
   * check a child's key themselves, and can then tell a removed child why it is refused.
   */
  #noteFormerCa(socket: TLSSocket): void {
    const certificate = peerCertificateOf(socket);
    if (!certificate || !isFromFormerCa(certificate, this.#identity)) return;
    if (childOf(certificate) || this.#identity.isKnownReplica?.(certificate))
      ofFormerCa.set(socket, 'unknown');
    if (this.#isKnown(socket)) ofFormerCa.set(socket, 'known');
  }

  /** Closes every connection, including upgraded ones. */
  async close(): Promise<void> {
    const closed = new Promise<void>((resolve) => {
      this.server.close(() => resolve());
    });
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }

  #accepts(socket: Socket): boolean {
    const { remoteAddress: address = 'unknown', remotePort: port = 0 } = socket;
    const end = () => {
      this.#options.onRefused('too many connections without a certificate or a token', address);
      socket.destroy();
    };
    // Node can miss a reset, so a client that reuses its port would pile up uncounted sockets.
    const source = `${address} ${port}`;
    if (port !== 0 && this.isUnauthenticated(socket)) this.#latest.get(source)?.destroy();
    if (
      !this.#admit(socket) ||
      !this.#unauthenticatedConnections.admit(address, port, performance.now(), end)
    ) {
      end();
      return false;
    }
    this.#sockets.add(socket);
    this.#latest.set(source, socket);
    const endpoints = endpointsOf(socket);
    for (const map of [this.#unused, this.#handshaking]) map.set(endpoints, socket);
    socket.on('error', () => socket.destroy());
    socket.once('close', () => {
      this.#sockets.delete(socket);
      for (const map of [this.#unused, this.#handshaking])
        if (map.get(endpoints) === socket) map.delete(endpoints);
      if (this.#latest.get(source) !== socket) return;
      this.#latest.delete(source);
      this.#unauthenticatedConnections.release(address, port);
    });
    return true;
  }

  #beginHandshake(tcp: Socket, timeoutMs: number): void {
    const { remoteAddress = 'unknown' } = tcp;
    acceptTls(tcp, {
      secureContext: this.#context,
      timeoutMs,
      onSecure: (socket) => {
        this.#handshakeDone(socket);
        if (!socket.destroyed) this.server.emit('secureConnection', socket);
      },
      onFailure: (error) => this.#options.onRefused(handshakeFailure(error), remoteAddress),
    });
  }

  #handshakeDone(socket: TLSSocket): void {
    // Without this listener, an error on an upgraded or broken connection would crash the process.
    socket.on('error', () => socket.destroy());
    this.#handshaking.delete(endpointsOf(socket));
    const certificate = this.#identity.formerCas && peerCertificateOf(socket);
    if (certificate && this.#identity.isImpostor?.(certificate)) {
      socket.destroy();
      return;
    }
    noteOutOfDate(socket, this.#identity.caPem);
    if (!socket.authorized) this.#noteFormerCa(socket);
    if (isAuthentic(socket)) {
      peerOf(socket); // if the key is unreadable, fail here instead of in a request
      this.#certified.add(socket);
      socket.once('close', () => this.#certified.delete(socket));
    }
    if (isCertified(socket)) this.noteKnown(socket);
  }

  #requestArrived({ socket, url = '' }: IncomingMessage): void {
    const endpoints = endpointsOf(socket);
    const tcp = this.#unused.get(endpoints);
    if (!tcp) return;
    this.#unused.delete(endpoints);
    const peer = peerOf(socket);
    if (peer !== null && !('refused' in peer)) this.#options.onChildConnection?.(peer, url, tcp);
  }

  #route(request: IncomingMessage, socket: Duplex, head: Buffer): void {
    this.#requestArrived(request);
    const path = (request.url ?? '').split('?', 1)[0] ?? '';
    const handler =
      this.#options.findUserUpgrade?.(path) ??
      this.#upgrades.get(path) ??
      this.#upgrades.get(path.slice(0, path.lastIndexOf('/') + 1));
    if (handler) handler(request, socket, head);
    else refuseUpgrade(socket, 'not_found');
  }
}

function endpointsOf({ localAddress, remoteAddress, remotePort }: Socket): string {
  return `${localAddress} ${remoteAddress} ${remotePort}`;
}

function contextOf(identity: ServerIdentity): SecureContext {
  return createServerContext({
    key: identity.keyPem,
    cert: chainOf(identity) + (identity.formerCas?.length ? '' : identity.caPem),
    ca: identity.caPem,
  });
}

function refuseRequest(error: NodeJS.ErrnoException, socket: Duplex): void {
  // The parser reports its error again for each chunk that arrives after the response.
  if (socket.writableEnded && error.code?.startsWith('HPE_')) return;
  if (error.code === 'ECONNRESET' || !socket.writable) socket.destroy();
  else if (error.code === 'ERR_HTTP_REQUEST_TIMEOUT') refuseUpgrade(socket, 'too_slow');
  else {
    // Closing with unread input sends a reset, which can discard the response (RFC 9112, 9.6).
    const timer = setTimeout(() => socket.destroy(), limits.lingerMs);
    socket.once('close', () => clearTimeout(timer));
    socket.end(
      formatRefusal(error.code === 'HPE_HEADER_OVERFLOW' ? 'too_large' : 'invalid_request'),
    );
  }
}

/**
 * Refuses an upgrade, and closes the connection even if the client does not read the response.
 * `headers`: additional headers, such as `LEADER_HEADER`.
 */
export function refuseUpgrade(
  socket: Duplex,
  code: ErrorCode,
  headers: Readonly<Record<string, string>> = {},
): void {
  socket.on('error', () => socket.destroy());
  socket.end(formatRefusal(code, headers), () => socket.destroy());
}

function formatRefusal(code: ErrorCode, headers: Readonly<Record<string, string>> = {}): string {
  const { status, message, hint } = ERRORS[code];
  const body = JSON.stringify({ error: { code, message, hint, details: [] } });
  const own = {
    Connection: 'close',
    'Content-Type': 'application/json',
    'Content-Length': String(Buffer.byteLength(body)),
  };
  const lines = Object.entries({ ...headers, ...own }).map(
    ([name, value]) => `${name}: ${value}\r\n`,
  );
  return `HTTP/1.1 ${status} ${code}\r\n${lines.join('')}\r\n${body}`;
}

/**
 * Describes a failed handshake for the log. A reset gets a hint, because a child that trusts
 * another CA disconnects without an explanation.
 */
function handshakeFailure(error: NodeJS.ErrnoException): string {
  return error.code === 'ECONNRESET'
    ? 'disconnected during the TLS handshake: its link has failed, or it trusts a different CA'
    : `TLS handshake failed: ${reasonOf(error)}`;
}

function reasonOf(error: NodeJS.ErrnoException): string {
  return error.code ?? error.message;
}
