/**
 * Links to the other replicas as binary WebSockets at `/peer` of the TLS port. Each pair has one
 * connection, and either replica may dial. The one with the smaller id dials first; the other one
 * dials if no connection arrives.
 *
 *  - peer-dial/open-after-welcome: A connection counts once the dialled replica has sent "welcome".
 *    With TLS 1.3 a refused replica would otherwise see a successful handshake, followed by a
 *    close.
 *  - peer-dial/keep-same-connection: If there are two connections between two replicas, both keep
 *    the same one (dial-rank.ts).
 *  - peer-dial/bounded-back-off: The back-off between dials is randomised. It grows with every
 *    failure and every short-lived connection, up to a maximum that is short enough for a site
 *    whose link has come back.
 *  - peer-dial/relay-fallback: If two replicas cannot reach each other, their connection goes
 *    through other replicas (route-table.ts, peer-relay.ts). The direct route is retried, and
 *    replaces the relayed connection.
 *  - peer-dial/formats-share-nothing: No frame passes between replicas with different data formats.
 *    They stay connected, so that an upgrade still reaches a replica behind relays.
 */
import type { IncomingMessage } from 'node:http';
import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';
import { type WebSocket, WebSocketServer } from 'ws';
import { limits } from '../../core/base/limits/limits.ts';
import type { Random } from '../../core/base/prng.ts';
import { CodedError, type ErrorCode } from '../../core/model/errors.ts';
import { DialRoute } from '../../core/raft/dial-route.ts';
import type { Membership, Replica, ReplicaId } from '../../core/raft/membership.ts';
import {
  formatRoute,
  isLoopFree,
  parsePath,
  parseRoute,
  type RelayPath,
  type RouteAnnouncement,
  RouteTable,
} from '../../core/raft/route-table.ts';
import { certifiedRoleOf } from '../../formats/identity-name.ts';
import { peerCertificateOf } from '../../io/peer-certificate.ts';
import type { Clock } from '../../ports/clock.ts';
import type { PeerLink, PeerListener } from '../../ports/peer-link.ts';
import { type DialRank, outranks, parseDialNumber } from './dial-rank.ts';
import {
  ACCEPTED_PROTOCOLS,
  DIAL_HEADER,
  DIAL_TIMEOUT_MS,
  openPeerWebSocket,
  type PeerTls,
  PROTOCOL,
  RELAY_HEADER,
} from './peer-dial.ts';
import { PeerRelay, type RelayNeighbour, type RelayRequest } from './peer-relay.ts';
import { closeWithError, PeerSocket } from './peer-socket.ts';

const WELCOME = 'welcome';
/** A neighbour's request for a stream to this replica's TLS port. */
const DIAL_BACK = 'dial back';
const PAUSES_MS = [100, 200, 400, 1_000, 2_000, 4_000, 8_000] as const;
/** The replica with the greater id dials this much later, so two connections at once are rare. */
const HEAD_START_MS = 250;
/**
 * If the peer's machine does not respond within this time, a relay is tried. A machine that
 * responds slowly gets the full dial timeout.
 */
const REACH_TIMEOUT_MS = 3_000;
/** A connection that lasts this long resets the back-off. */
const LASTING_MS = 20_000;
const PATIENCE_MS = 15_000;
/** The reason that a replica logs when the others refuse it. */
const NOT_A_MEMBER =
  'it says that this replica is not a member of the group: it was removed, the group was recovered without it, or it has only ' +
  'just joined. If it was removed, join again with an empty data directory and a new token';

export interface WebSocketPeerLinkComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly warn: (message: string, details: Readonly<Record<string, string>>) => void;
  /** Serves a stream as the TLS port serves a connection. */
  readonly serve: (stream: Duplex) => void;
}

export interface WebSocketPeerLinkInit {
  /** The id of this replica. */
  readonly id: ReplicaId;
  /** Returns the TLS options for a peer. Called for every dial (peer-link/members-only). */
  readonly tls: (peer: ReplicaId) => PeerTls;
  /**
   * After this much silence a peer is pinged. Also the interval at which the direct route is
   * retried while a connection is relayed. Default: 15 s.
   */
  readonly patienceMs?: number;
}

interface Dial {
  readonly rank: DialRank;
  readonly webSocket: WebSocket;
  readonly path: RelayPath;
  /** False while a direct dial has had no response from the peer's machine. */
  isReached: boolean;
}

/** Another replica and the state of the link to it. */
interface PeerState {
  /** Its `url` is the one to dial: `listedUrl`, unless the replica was found elsewhere. */
  replica: Replica;
  listedUrl: string;
  socket: PeerSocket | null;
  hasVoterCertificate: boolean;
  /** peer-dial/formats-share-nothing */
  hasSameFormat: boolean;
  connectedAtMs: number;
  readonly dialRoute: DialRoute;
  dial: Dial | null;
  cancelPause: () => void;
  failures: number;
  /** The highest dial number seen between the two replicas. */
  lastDialNumber: number;
  /** The last reason that was logged, so that each is logged once. */
  lastWarning: string;
}

export class WebSocketPeerLink implements PeerLink {
  readonly #components: WebSocketPeerLinkComponents;
  readonly #init: WebSocketPeerLinkInit;
  readonly #peers = new Map<ReplicaId, PeerState>();
  readonly #server = new WebSocketServer({
    noServer: true,
    clientTracking: false,
    perMessageDeflate: false,
    maxPayload: limits.peerFrameBytes,
    handleProtocols: (offered) => ACCEPTED_PROTOCOLS.find((one) => offered.has(one)) ?? false,
  });
  /** WebSockets that are not closed yet. `close` waits for them. */
  readonly #open = new Set<WebSocket>();
  readonly #rejectedPeers = new Set<ReplicaId>();
  readonly #routes: RouteTable;
  readonly #relay: PeerRelay;
  #listener: PeerListener | null = null;

  constructor(components: WebSocketPeerLinkComponents, init: WebSocketPeerLinkInit) {
    this.#components = components;
    this.#init = init;
    this.#routes = new RouteTable(init.id);
    const { clock, serve } = components;
    const findNeighbour = (id: ReplicaId) => this.#findNeighbour(id);
    this.#relay = new PeerRelay({ clock, serve, tls: init.tls, findNeighbour }, init.id);
  }

  open(listener: PeerListener): void {
    this.#listener = listener;
    for (const peer of this.#peers.values()) this.#dialLater(peer, 0);
  }

  setPeers(membership: Membership): void {
    if (membership.length === 0) return;
    for (const [id, peer] of this.#peers)
      if (!membership.some((replica) => replica.id === id)) this.#forget(peer);
    for (const replica of membership) {
      if (replica.id === this.#init.id) continue;
      const known = this.#peers.get(replica.id);
      const isNews = known?.listedUrl !== replica.url;
      const peer = known ?? newPeer(replica, this.#components.clock.elapsedMs());
      peer.replica = isNews ? replica : { ...replica, url: peer.replica.url };
      peer.listedUrl = replica.url;
      this.#peers.set(replica.id, peer);
      this.#rejectedPeers.delete(replica.id);
      if (isNews && peer.socket === null) this.#dialLater(peer, 0);
    }
  }

  /**
   * Dials `url` instead of the `listed` address until that changes, or the listed address again if
   * `url` is null. Returns whether this made a difference.
   */
  setFoundUrl(listed: Pick<Replica, 'id' | 'url'>, url: string | null): boolean {
    const peer = this.#peers.get(listed.id);
    if (peer?.listedUrl !== listed.url || peer.replica.url === (url ?? listed.url)) return false;
    peer.replica = { ...peer.replica, url: url ?? listed.url };
    if (peer.socket === null) {
      if (peer.dial?.isReached === false) abandonDial(peer);
      if (peer.dial === null) this.#dialLater(peer, 0);
    }
    return true;
  }

  foundUrlOf(id: ReplicaId): string | null {
    const peer = this.#peers.get(id);
    return peer && peer.replica.url !== peer.listedUrl ? peer.replica.url : null;
  }

  send(peer: ReplicaId, frame: Uint8Array): void {
    const known = this.#peers.get(peer);
    if (known?.hasSameFormat) known.socket?.send(frame);
  }

  refuse(peer: ReplicaId): void {
    const known = this.#peers.get(peer);
    if (known?.socket) this.#end(known, 'invalid_request', 'it sent an invalid frame');
  }

  /** Whether the peer presented a voter's certificate on its latest connection. */
  hasVoterCertificate(id: ReplicaId): boolean {
    return this.#peers.get(id)?.hasVoterCertificate ?? false;
  }

  /** Replaces all connections, so that the peers see this replica's new certificate. */
  reconnect(): void {
    for (const peer of this.#peers.values()) {
      abandonDial(peer);
      peer.failures = 0;
      if (peer.socket) this.#end(peer, 'unavailable', null);
      else this.#dialLater(peer, 0);
    }
  }

  async close(): Promise<void> {
    this.#listener = null;
    for (const peer of this.#peers.values()) this.#drop(peer, 'unavailable');
    this.#peers.clear();
    const closed = [...this.#open].map(
      (webSocket) => new Promise((resolve) => webSocket.once('close', resolve)),
    );
    await Promise.all(closed);
    this.#server.close();
  }

  /**
   * Accepts an upgrade at `/peer`. The certificate of the caller proves that it is replica `id`.
   */
  accept(request: IncomingMessage, socket: Duplex, head: Buffer, id: ReplicaId): void {
    this.#server.handleUpgrade(request, socket, head, (webSocket) => {
      this.#track(webSocket);
      const number = parseDialNumber(request.headers[DIAL_HEADER]);
      const path = parsePath(String(request.headers[RELAY_HEADER] ?? ''));
      const peer = this.#peers.get(id);
      const refuse = (code: ErrorCode, detail = '') =>
        closeWithError(this.#components.clock, webSocket, code, detail);
      if (this.#listener === null) refuse('unavailable');
      else if (peer === undefined) {
        this.#warnOfNonMember(id);
        refuse('not_a_member');
      } else if (number === null || path === null || !isLoopFree([this.#init.id, ...path, id]))
        refuse('invalid_request');
      else {
        const rank = { number, dialler: id };
        if (peer.socket !== null && !outranks(rank, peer.socket.rank))
          refuse('conflict', ` ${peer.socket.rank.number}`);
        else {
          webSocket.send(WELCOME);
          this.#connected(peer, { webSocket, rank, path, isReached: true }, socket);
        }
      }
    });
  }

  /** Accepts an upgrade at `/peer/<path>` from replica `from`, and relays the stream. */
  passOn(request: RelayRequest, from: ReplicaId): void {
    if (this.#peers.has(from)) this.#relay.handle(request, from);
    else request.refuse('not_a_member');
  }

  /** The path of each connection that is not direct. */
  get relays(): ReadonlyMap<ReplicaId, RelayPath> {
    return this.#routes.relayed;
  }

  get #patienceMs(): number {
    return this.#init.patienceMs ?? PATIENCE_MS;
  }

  /** Opens a stream to the TLS port of a replica that is connected through relays. */
  openRelayed(to: ReplicaId): Promise<Duplex> {
    const path = this.relays.get(to);
    if (!path) return Promise.reject(new CodedError('unreachable', to));
    return this.#relay.open([...path, to]);
  }

  #findNeighbour(id: ReplicaId): RelayNeighbour | null {
    const { replica, socket } = this.#peers.get(id) ?? {};
    if (!replica || !socket || !this.#routes.isNeighbour(id)) return null;
    const askToDialBack = socket.rank.dialler === id ? () => socket.sendText(DIAL_BACK) : null;
    return { url: replica.url, askToDialBack };
  }

  /** Handles a control message. Returns false if it is invalid. */
  #receivedText({ replica }: PeerState, text: string): boolean {
    if (text === DIAL_BACK) {
      this.#relay.dialBack(replica);
      return true;
    }
    const route = parseRoute(text);
    if (route === null) return false;
    const path = this.#routes.receive(replica.id, route);
    const target = this.#peers.get(route.to);
    if (path !== null && target !== undefined) this.#pathFound(target, path);
    return true;
  }

  /** Ends the back-off for a peer that has become reachable through other replicas. */
  #pathFound(peer: PeerState, path: RelayPath): void {
    const delayMs = peer.dialRoute.pathFound(this.#components.clock.elapsedMs(), path);
    peer.failures = 0;
    if (delayMs === 0 && peer.dial?.isReached === false) abandonDial(peer);
    if (peer.dial === null) this.#dialLater(peer, delayMs);
  }

  #announce(announcements: readonly RouteAnnouncement[]): void {
    for (const { neighbour, route } of announcements)
      this.#peers.get(neighbour)?.socket?.sendText(formatRoute(route));
  }

  /** Warns only once about a replica that is not a member, because it will keep dialling. */
  #warnOfNonMember(id: ReplicaId): void {
    if (this.#rejectedPeers.has(id)) return;
    if (this.#rejectedPeers.size >= limits.orchestratorReplicas) this.#rejectedPeers.clear();
    this.#rejectedPeers.add(id);
    this.#components.warn('Rejected a replica that is not a member', { replica: id });
  }

  #track(webSocket: WebSocket): void {
    this.#open.add(webSocket);
    webSocket.once('close', () => this.#open.delete(webSocket));
    // Every error is followed by a close. Without a listener, the error would crash the process.
    webSocket.on('error', () => undefined);
  }

  #connected(peer: PeerState, { webSocket, rank, path }: Dial, socket: Duplex | null): void {
    const { clock } = this.#components;
    const { id } = peer.replica;
    peer.lastDialNumber = Math.max(peer.lastDialNumber, rank.number);
    peer.cancelPause();
    if (peer.socket !== null) {
      peer.socket.end('conflict');
      this.#notify((listener) => listener.disconnected(id));
    }
    const isOutranked = peer.dial !== null && outranks(rank, peer.dial.rank);
    if (isOutranked || (peer.dial?.path.length && path.length === 0)) abandonDial(peer);
    const init = { webSocket, socket: socket instanceof Socket ? socket : null, rank };
    const connection = new PeerSocket(
      clock,
      { ...init, patienceMs: this.#patienceMs },
      {
        receivedText: (text) => this.#receivedText(peer, text),
        received: (frame) => {
          if (peer.socket === connection && peer.hasSameFormat)
            this.#notify((listener) => listener.received(id, frame));
        },
        ended: (reason, silentMs) => {
          if (peer.socket === connection) this.#lost(peer, reason, silentMs);
        },
      },
    );
    peer.socket = connection;
    peer.hasSameFormat = webSocket.protocol === PROTOCOL;
    peer.hasVoterCertificate =
      socket instanceof TLSSocket && certifiedRoleOf(peerCertificateOf(socket)) === 'voter';
    this.#announce(this.#routes.connected(id, path));
    peer.connectedAtMs = clock.elapsedMs();
    peer.lastWarning = '';
    this.#notify((listener) => listener.connected(id));
    if (path.length === 0) return;
    const relays = path.map((relay) => this.#peers.get(relay)?.replica.name ?? relay).join(', ');
    const details = { replica: peer.replica.name, relays };
    this.#components.warn('The link to a replica is relayed by other replicas', details);
    this.#dialLater(peer, this.#patienceMs);
  }

  #end(peer: PeerState, code: ErrorCode, reason: string | null): void {
    peer.socket?.end(code);
    this.#lost(peer, reason, 0);
  }

  #lost(peer: PeerState, reason: string | null, silentMs: number): void {
    const nowMs = this.#components.clock.elapsedMs();
    const lastedMs = nowMs - peer.connectedAtMs;
    peer.socket = null;
    this.#announce(this.#routes.disconnected(peer.replica.id));
    peer.dialRoute.lost(nowMs - silentMs);
    peer.failures = lastedMs >= LASTING_MS ? 0 : peer.failures;
    this.#notify((listener) => listener.disconnected(peer.replica.id));
    this.#failed(peer, reason);
  }

  /** Handles a failed dial or a lost connection. `problem` is for the log. */
  #failed(peer: PeerState, problem: string | null): void {
    if (peer.socket !== null) {
      if (!this.#routes.isNeighbour(peer.replica.id)) this.#dialLater(peer, this.#patienceMs);
      return;
    }
    const reason = problem?.includes('not_a_member') ? NOT_A_MEMBER : problem;
    if (reason !== null && peer.lastWarning !== reason) {
      const { name: replica, url } = peer.replica;
      this.#components.warn('No connection to a replica', { replica, url, reason });
      peer.lastWarning = reason;
    }
    const { random } = this.#components;
    const pauseMs = PAUSES_MS[Math.min(peer.failures, PAUSES_MS.length - 1)] ?? 0;
    peer.failures += 1;
    this.#dialLater(peer, pauseMs * (1 + random.next() / 2));
  }

  #dialLater(peer: PeerState, pauseMs: number): void {
    peer.cancelPause();
    if (this.#listener === null || peer.dial !== null) return;
    const waitMs = pauseMs + (this.#init.id < peer.replica.id ? 0 : HEAD_START_MS);
    peer.cancelPause = this.#components.clock.startTimer(waitMs, () => this.#dial(peer));
  }

  #dial(peer: PeerState): void {
    const { id } = peer.replica;
    if (this.#listener === null || this.#routes.isNeighbour(id) || peer.dial !== null) return;
    peer.lastDialNumber += 1;
    const rank = { number: peer.lastDialNumber, dialler: this.#init.id };
    const paths = peer.socket === null ? this.#routes.pathsTo(id) : [];
    const path = peer.dialRoute.take(this.#components.clock.elapsedMs(), paths);
    const openStream = (hops: readonly ReplicaId[]) => this.#relay.open(hops);
    const init = { to: peer.replica, path, openStream, number: rank.number, tls: this.#init.tls };
    const webSocket = openPeerWebSocket(init, () => {
      dial.isReached = true;
    });
    this.#track(webSocket);
    const dial: Dial = { rank, webSocket, path, isReached: path.length > 0 };
    peer.dial = dial;
    let socket: Socket | null = null;
    let problem = 'the host is not responding';
    const noteProblem = (error: Error): void => {
      problem = error.message;
    };
    const giveUp = (): void => {
      webSocket.off('error', noteProblem);
      webSocket.terminate();
    };
    const cancelTimer = this.#components.clock.startTimer(DIAL_TIMEOUT_MS, giveUp);
    peer.cancelPause = this.#components.clock.startTimer(REACH_TIMEOUT_MS, () => {
      if (!dial.isReached && peer.socket === null && this.#routes.hasNeighbours) giveUp();
    });
    webSocket.once('upgrade', (response) => {
      socket = response.socket;
    });
    webSocket.once('error', noteProblem);
    webSocket.once('message', (data) => {
      webSocket.off('close', failed);
      cancelTimer();
      if (peer.dial !== dial) return;
      peer.dial = null;
      if (
        data.toString() !== WELCOME ||
        (peer.socket !== null && !outranks(rank, peer.socket.rank))
      ) {
        closeWithError(this.#components.clock, webSocket, 'conflict');
        this.#failed(peer, 'it did not accept the connection');
      } else this.#connected(peer, dial, socket);
    });
    const failed = (code: number, reason: Buffer) => {
      cancelTimer();
      if (peer.dial !== dial) return;
      peer.dial = null;
      const [, seen] = /^conflict ([0-9]+)$/.exec(reason.toString()) ?? [];
      peer.lastDialNumber = Math.max(peer.lastDialNumber, parseDialNumber(seen) ?? 0);
      const text = reason.length > 0 ? `refused: ${code} ${reason}` : problem;
      // Log only failures of the direct route, because a relay is just one of several fallbacks.
      this.#failed(peer, path.length === 0 ? text : null);
    };
    webSocket.once('close', failed);
  }

  #forget(peer: PeerState): void {
    this.#peers.delete(peer.replica.id);
    const { id } = peer.replica;
    if (peer.socket !== null) this.#notify((listener) => listener.disconnected(id));
    this.#drop(peer, 'not_a_member');
    this.#announce(this.#routes.disconnected(id));
    // No new stream can pass through a former member, so these links need another path.
    for (const [to, path] of this.relays) {
      const behind = this.#peers.get(to);
      if (behind && path.includes(id)) this.#end(behind, 'unreachable', 'its relay was removed');
    }
  }

  #drop(peer: PeerState, code: ErrorCode): void {
    peer.cancelPause();
    abandonDial(peer);
    peer.socket?.end(code);
    peer.socket = null;
  }

  /**
   * Delivers an event to the listener asynchronously, preserving the order of events
   * (peer-link/no-reentry).
   */
  #notify(event: (listener: PeerListener) => void): void {
    queueMicrotask(() => {
      if (this.#listener !== null) event(this.#listener);
    });
  }
}

function newPeer(replica: Replica, nowMs: number): PeerState {
  return {
    replica,
    listedUrl: replica.url,
    socket: null,
    hasVoterCertificate: false,
    hasSameFormat: false,
    connectedAtMs: 0,
    dialRoute: new DialRoute(nowMs),
    dial: null,
    cancelPause: () => undefined,
    failures: 0,
    lastDialNumber: 0,
    lastWarning: '',
  };
}

/** Aborts a dial whose result no longer matters. */
function abandonDial(peer: PeerState): void {
  const { dial } = peer;
  peer.dial = null;
  dial?.webSocket.terminate();
}
