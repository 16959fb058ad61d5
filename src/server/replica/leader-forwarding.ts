/**
 * Forwards requests to the leader and relays its responses. The leader checks the user's token.
 *
 * Invariants:
 *  - forwarding/one-connection: A replica keeps one tunnel to each replica to which it has
 *    forwarded, also while another one leads. Each request has a stream of its own, so neither a
 *    watch nor a slow client delays the others.
 *  - forwarding/lends-no-certificate: Anyone can have a request forwarded. The leader therefore
 *    sees it as coming from the client's address, without the certificate of the tunnel.
 */

import type { IncomingMessage, ServerResponse } from 'node:http';
import { type Duplex, finished } from 'node:stream';
import { KeptTunnel } from '../../adapters/streams/kept-tunnel.ts';
import { acceptTunnel, Tunnel } from '../../adapters/streams/tunnel.ts';
import { type ChildIdentity, dialReplicaOptions } from '../../adapters/tls/dial.ts';
import {
  clientAddressOf,
  refuseUpgrade,
  replicaPeerOf,
  type SecureServer,
} from '../../adapters/tls/secure-server.ts';
import { CodedError, ERRORS, type ErrorCode } from '../../core/model/errors.ts';
import {
  FORWARDED_HEADER,
  FORWARDING_PATH,
  LEADER_HEADER,
  mayForward,
} from '../../core/model/messages/leadership.ts';
import type { LeaderAddress, ReplicaId } from '../../core/raft/membership.ts';
import { addressOf, dial } from '../../io/dial.ts';
import { sendRequest } from '../../io/http-client.ts';
import { completeUpgrade, isUpgrade, upgradeHeaders } from '../../io/web-socket-proxy.ts';

/**
 * The hop-by-hop headers, in addition to those that `connection` names (RFC 9110, section 7.6.1).
 */
const HOP_BY_HOP = new Set([
  'connection',
  'keep-alive',
  'proxy-connection',
  'te',
  'trailer',
  'transfer-encoding',
  'upgrade',
]);
/** Some NATs forget an idle connection after 30 s. The probes also reveal a dead one. */
const KEEPALIVE_MS = 20_000;

export class LeaderForwarding {
  readonly #self: string;
  readonly #identity: () => ChildIdentity;
  readonly #tunnels = new Map<ReplicaId, { readonly url: string; readonly kept: KeptTunnel }>();
  /** Each function aborts one request whose response has not ended. */
  readonly #aborts = new Set<() => void>();

  constructor(self: string, identity: () => ChildIdentity) {
    this.#self = self;
    this.#identity = identity;
  }

  /**
   * Forwards a request to the leader and relays the response. This replica connects to `dialUrl`,
   * while clients receive `leader.url`.
   */
  forward(
    request: IncomingMessage,
    response: ServerResponse,
    leader: LeaderAddress,
    dialUrl: string = leader.url,
  ): void {
    const hops = [request.headers[FORWARDED_HEADER] ?? []]
      .flat()
      .join(',')
      .split(',')
      .filter(Boolean);
    if (!mayForward(this.#self, hops)) {
      refuse(response, 'not_leading', leader.url);
      return;
    }
    if (response.destroyed) return;
    let stream: Duplex | undefined;
    const abort = (): void => {
      if (!this.#aborts.delete(abort)) return;
      stream?.destroy();
      if (response.writableEnded || response.destroyed) return;
      if (response.headersSent) response.destroy();
      else refuse(response, 'unavailable', leader.url);
    };
    this.#aborts.add(abort);
    response.once('close', abort);
    this.#tunnelTo(leader.id, dialUrl)
      .then(async (tunnel) => {
        if (!this.#aborts.has(abort)) return;
        stream = tunnel.openAtOnce({ client: clientAddressOf(request) });
        const answer = await send(request, stream, [...hops, this.#self]);
        if (isUpgrade(answer)) {
          // The WebSocket continues, because it may need no leader, as with a shell.
          this.#aborts.delete(abort);
          completeUpgrade(request, answer);
          return;
        }
        response.writeHead(answer.statusCode ?? 502, passedOn(answer.headers));
        finished(answer, (error) => error && abort());
        answer.pipe(response);
      })
      .catch(abort);
  }

  /** Call this when the leader has changed. The tunnels stay open. */
  abortRequests(): void {
    for (const abort of this.#aborts) abort();
  }

  close(): void {
    this.abortRequests();
    for (const { kept } of this.#tunnels.values()) kept.close();
  }

  #tunnelTo(id: ReplicaId, url: string): Promise<Tunnel> {
    const known = this.#tunnels.get(id);
    if (known?.url === url) return known.kept.get();
    known?.kept.end();
    const kept = new KeptTunnel(() => {
      const to = new URL(url);
      const socket = dial(addressOf(to, 443), dialReplicaOptions(this.#identity(), id));
      socket.once('secureConnect', () => socket.setKeepAlive(true, KEEPALIVE_MS));
      return Tunnel.request(socket, to.host, FORWARDING_PATH);
    });
    this.#tunnels.set(id, { url, kept });
    return kept.get();
  }
}

function send(request: IncomingMessage, connection: Duplex, hops: readonly string[]) {
  const framing = framingOf(request);
  return sendRequest({
    to: { connection },
    method: request.method,
    path: request.url,
    headers: {
      ...passedOn(request.headers),
      ...framing,
      ...upgradeHeaders(request),
      [FORWARDED_HEADER]: hops.join(','),
    },
    body: framing === null ? undefined : request,
  });
}

/** Accepts the tunnels of other replicas, and serves the requests in them. */
export function serveForwarded(server: SecureServer, isMember: (id: ReplicaId) => boolean): void {
  server.onUpgrade(FORWARDING_PATH, (request, socket, head) => {
    const peer = replicaPeerOf(request.socket);
    if (peer === null || 'refused' in peer) return refuseUpgrade(socket, 'certificate_refused');
    if (!isMember(peer.id)) return refuseUpgrade(socket, 'not_a_member');
    request.socket.setKeepAlive(true, KEEPALIVE_MS);
    acceptTunnel(socket, head, (opened) => {
      if (isMember(peer.id)) server.serveHttp(opened.accept(), opened.headers.client ?? 'unknown');
      else opened.refuse(new CodedError('not_a_member'));
    });
  });
}

/**
 * Refuses a request that this replica cannot handle. `leader` is the URL to which the client should
 * send it, if known.
 */
export function refuse(response: ServerResponse, code: ErrorCode, leader: string | null): void {
  const { status, message, hint } = ERRORS[code];
  response.writeHead(status, {
    'content-type': 'application/json; charset=utf-8',
    ...(leader === null ? {} : { [LEADER_HEADER]: leader }),
  });
  response.end(JSON.stringify({ error: { code, message, hint, details: [] } }));
}

/** The header that delimits the body of the request, or null if the request has no body. */
function framingOf({ headers }: IncomingMessage): IncomingMessage['headers'] | null {
  if (headers['transfer-encoding'] !== undefined) return { 'transfer-encoding': 'chunked' };
  const length = headers['content-length'];
  return length === undefined ? null : { 'content-length': length };
}

function passedOn(headers: IncomingMessage['headers']): IncomingMessage['headers'] {
  const named = new Set((headers.connection ?? '').toLowerCase().split(/[\s,]+/));
  return Object.fromEntries(
    Object.entries(headers).filter(([name]) => !HOP_BY_HOP.has(name) && !named.has(name)),
  );
}
