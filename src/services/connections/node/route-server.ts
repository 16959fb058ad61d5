/**
 * Serves the routes of this replica: terminates TLS, reads HTTP/1.1 (ADR 0042), and on plain HTTP
 * ports redirects and responds to HTTP-01 challenges (ADR 0042).
 *
 *  - https/host-is-server-name: A request reaches only the routes of the host for which its TLS
 *    connection was opened.
 */
import { X509Certificate } from 'node:crypto';
import {
  createServer as createHttpServer,
  type Server as HttpServer,
  type IncomingMessage,
  type ServerResponse,
} from 'node:http';
import type { Duplex } from 'node:stream';
import { createServer as createTlsServer, type Server, type TLSSocket } from 'node:tls';
import { limits } from '../../../core/base/limits/limits.ts';
import { subnetContains } from '../../../core/base/subnets.ts';
import {
  identityOf,
  type PortFailure,
  type PublishedPort,
} from '../../../core/model/messages/publication.ts';
import { HTTPS_PORT } from '../../../core/model/spec/publish.ts';
import type { SecretCipher } from '../../../core/model/spec/secrets.ts';
import { openTexts } from '../../../drivers/secrets/sealed-texts.ts';
import { HOST_CERTIFICATE_RULES, parseHostCertificate } from '../../../formats/host-keys.ts';
import { serveWithPipelineLimit } from '../../../io/internals/pipeline-limit.ts';
import { respondToUpgrade } from '../../../io/web-socket-proxy.ts';
import type { Clock } from '../../../ports/clock.ts';
import { hostOfAuthority, matchRoute } from '../core/match-route.ts';
import { targetOfPort } from '../core/site-scope.ts';
import { BackendPool } from './backend-pool.ts';
import type { HttpRoutes, UserConnection } from './port-publisher.ts';
import { ProxiedRequest, respondWith } from './proxied-request.ts';

const CHALLENGE_PATH = '/.well-known/acme-challenge/';

export interface RouteServerComponents {
  readonly clock: Clock;
  /** Null while this replica does not hold the voters' key. */
  readonly cipher: () => Pick<SecretCipher, 'open'> | null;
  /** Connects to a ready instance. `target` comes from `targetOfPort`. */
  readonly connect: (target: string, user: UserConnection) => Promise<Duplex>;
}

/** The connection of a client. It is closed if it has no request for `limits.routeIdleMs`. */
interface RouteClient {
  readonly socket: UserConnection;
  readonly address: string;
  readonly port: number;
  /** The server name. Null on a plain HTTP port. */
  readonly host: string | null;
  readonly requests: Set<ProxiedRequest>;
  /** Whether a route trusts this client as a proxy. Too slow to decide for each request. */
  readonly trust: WeakMap<PublishedPort, boolean>;
  cancelIdleTimer: () => void;
}

export class RouteServer implements HttpRoutes {
  readonly #components: RouteServerComponents;
  /** By `keyOf`. */
  #routes = new Map<string, PublishedPort[]>();
  /** By `keyOf` and the digest of the certificate. A string says why that is unusable. */
  #tlsServers = new Map<string, Server | string>();
  /** By `keyOf` and the service: the server with the last certificate that was usable. */
  #lastUsable = new Map<string, Server>();
  /** By `targetOfPort`. */
  #pools = new Map<string, BackendPool>();
  readonly #clients = new WeakMap<Duplex, RouteClient>();
  readonly #plain = this.#createHttpServer();
  readonly #secure = this.#createHttpServer();

  constructor(components: RouteServerComponents) {
    this.#components = components;
    this.#secure.on(
      'upgrade',
      respondToUpgrade((request, response) => this.#serve(request, response)),
    );
  }

  update(open: readonly PublishedPort[]): readonly PortFailure[] {
    const [pools, servers, lastUsable] = [this.#pools, this.#tlsServers, this.#lastUsable];
    this.#lastUsable = new Map();
    [this.#routes, this.#pools, this.#tlsServers] = [new Map(), new Map(), new Map()];
    const failures: PortFailure[] = [];
    for (const route of open) {
      if (!route.path && !route.redirectTo) continue;
      const key = keyOf(route.port, route.host);
      if (!this.#routes.get(key)?.push(route)) this.#routes.set(key, [route]);
      if (!route.path) continue;
      const target = targetOfPort(route);
      this.#pools.set(target, pools.get(target) ?? new BackendPool(this.#components.clock));
      const server = this.#tlsServerOf(route, servers);
      const usable =
        typeof server === 'object' ? server : lastUsable.get(`${key} ${route.service}`);
      if (usable) this.#lastUsable.set(`${key} ${route.service}`, usable);
      if (typeof server !== 'string') continue;
      const reason = usable ? `${server}, so the previous one stays in use` : server;
      failures.push({ ...identityOf(route), reason });
    }
    return failures;
  }

  serveTls(port: number, host: string, user: UserConnection): boolean {
    for (const route of this.#routes.get(keyOf(port, host)) ?? []) {
      const own = this.#tlsServerOf(route);
      const server =
        typeof own === 'object'
          ? own
          : this.#lastUsable.get(`${keyOf(port, host)} ${route.service}`);
      if (server) return server.emit('connection', user);
    }
    return false;
  }

  servePlain(port: number, user: UserConnection): void {
    this.#addClient(user, port, null);
    this.#plain.emit('connection', user);
  }

  /** Undefined if the route has no certificate yet, or this replica cannot open it yet. */
  #tlsServerOf(route: PublishedPort, earlier = this.#tlsServers): Server | string | undefined {
    const { certificate, host = '', port } = route;
    const cipher = this.#components.cipher();
    if (!certificate || !cipher) return undefined;
    const key = `${keyOf(port, host)} ${certificate.digest} ${certificate.texts.length}`;
    const server =
      this.#tlsServers.get(key) ??
      earlier.get(key) ??
      this.#createTlsServer(port, host, () =>
        openTexts(certificate.texts, (text) => cipher.open(text)),
      );
    this.#tlsServers.set(key, server);
    return server;
  }

  #createTlsServer(
    port: number,
    host: string,
    open: () => ReturnType<typeof openTexts>,
  ): Server | string {
    try {
      const { cert: pem, key } = parseHostCertificate(open()[0] ?? {});
      if (new X509Certificate(pem).checkHost(host) === undefined)
        return `its certificate is not for ${host}`;
      const ALPNProtocols = ['http/1.1'];
      const handshakeTimeout = limits.clientHelloMs;
      const server = createTlsServer({ ALPNProtocols, cert: pem, handshakeTimeout, key });
      server.on('tlsClientError', (_, socket) => socket.destroy());
      return server.on('secureConnection', (socket) => this.#accept(socket, port, host));
    } catch {
      return `${host} needs a certificate and its key, both as PEM (${HOST_CERTIFICATE_RULES})`;
    }
  }

  #accept(socket: TLSSocket, port: number, host: string): void {
    socket.on('error', () => socket.destroy());
    socket.disableRenegotiation();
    this.#addClient(socket, port, host);
    this.#secure.emit('connection', socket);
  }

  #createHttpServer(): HttpServer {
    const server = createHttpServer({
      keepAliveTimeout: limits.routeIdleMs,
      maxHeaderSize: limits.routeHeaderBytes,
    });
    const max = limits.routeClientRequests;
    serveWithPipelineLimit(server, (request, response) => this.#serve(request, response), { max });
    return server;
  }

  #addClient(socket: UserConnection, port: number, host: string | null): void {
    const client: RouteClient = {
      socket,
      address: (socket.remoteAddress ?? '').replace(/^::ffff:(?=\d+\.)/, ''),
      port,
      host,
      requests: new Set(),
      trust: new WeakMap(),
      cancelIdleTimer: () => undefined,
    };
    this.#clients.set(socket, client);
    this.#restartIdleTimer(client);
    socket.once('close', () => {
      for (const request of client.requests) request.destroy();
      client.cancelIdleTimer();
    });
  }

  /** Incomplete headers are no request yet, so this also ends clients that send them slowly. */
  #restartIdleTimer(client: RouteClient): void {
    client.cancelIdleTimer();
    if (client.requests.size === 0 && !client.socket.destroyed)
      client.cancelIdleTimer = this.#components.clock.startTimer(limits.routeIdleMs, () =>
        client.socket.destroy(),
      );
  }

  #serve(request: IncomingMessage, response: ServerResponse): void {
    const client = this.#clients.get(request.socket);
    if (!client) return;
    const authority = request.headers.host ?? '';
    const host = hostOfAuthority(authority);
    const routes = this.#routes.get(keyOf(client.port, host ?? '')) ?? [];
    if (host === null) respondWith(response, 400, 'The request names no host.\n');
    else if (client.host === null) servePlainRequest(routes, request.url ?? '', response);
    // A browser then repeats the request on a connection of its own (RFC 9110, section 15.5.20).
    else if (host !== client.host)
      respondWith(response, 421, 'The connection was opened for another host.\n');
    else this.#forward(client, matchRoute(routes, request.url ?? ''), authority, request, response);
    this.#restartIdleTimer(client);
  }

  #forward(
    client: RouteClient,
    route: PublishedPort | 'ambiguous' | undefined,
    authority: string,
    request: IncomingMessage,
    response: ServerResponse,
  ): void {
    if (route === 'ambiguous') {
      respondWith(response, 400, 'The path is ambiguous.\n');
      return;
    }
    const target = route ? targetOfPort(route) : '';
    const pool = this.#pools.get(target);
    if (!route || !pool) {
      respondWith(response, 404, 'No route has this path.\n');
      return;
    }
    const { clock } = this.#components;
    const connect = () => this.#components.connect(target, client.socket);
    const { address, port, trust } = client;
    const isTrustedProxy =
      trust.get(route) ?? (route.trustedProxies ?? []).some((one) => subnetContains(one, address));
    trust.set(route, isTrustedProxy);
    const proxied = new ProxiedRequest(
      { clock, connect, pool, request, response },
      { address, authority, isTrustedProxy, port },
    );
    client.requests.add(proxied);
    proxied.once('close', () => {
      client.requests.delete(proxied);
      this.#restartIdleTimer(client);
    });
    proxied.start();
  }
}

function keyOf(port: number, host = ''): string {
  return `${host}:${port}`;
}

function servePlainRequest(
  redirects: readonly PublishedPort[],
  target: string,
  response: ServerResponse,
): void {
  const { host, redirectTo } = redirects.find((one) => one.redirectTo) ?? {};
  if (!redirectTo || !target.startsWith('/'))
    respondWith(response, 404, 'No route has this host.\n');
  else if (target.startsWith(CHALLENGE_PATH)) {
    const challenge = redirects
      .flatMap(({ challenges = [] }) => challenges)
      .find(({ token }) => CHALLENGE_PATH + token === target);
    if (challenge) respondWith(response, 200, challenge.response);
    else respondWith(response, 404, 'No such challenge is pending.\n');
  } else {
    const location = `https://${host}${redirectTo === HTTPS_PORT ? '' : `:${redirectTo}`}${target}`;
    respondWith(response, 308, '', { location });
  }
}
