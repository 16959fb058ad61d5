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
 *    through a third one (peer-relay.ts). The direct route is retried, and replaces the relayed
 *    connection.
 */
import type { IncomingMessage } from 'node:http';
import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { type WebSocket, WebSocketServer } from 'ws';
import { limits } from '../../core/base/limits/limits.ts';
import type { Random } from '../../core/base/prng.ts';
import { CodedError, type ErrorCode } from '../../core/model/errors.ts';
import { DialRoute } from '../../core/raft/dial-route.ts';
import type { Membership, Replica, ReplicaId } from '../../core/raft/membership.ts';
import type { Clock } from '../../ports/clock.ts';
import type { PeerLink, PeerListener } from '../../ports/peer-link.ts';
import { type DialRank, outranks, parseDialNumber } from './dial-rank.ts';
import {
  BACK_HEADER,
  DIAL_HEADER,
  DIAL_TIMEOUT_MS,
  openPeerWebSocket,
  type PeerTls,
  PROTOCOL,
  RELAY_HEADER,
} from './peer-dial.ts';
import { openRelayed, PeerRelay, RELAY_PATH, type RelayRequest } from './peer-relay.ts';
import { closeWithError, PeerSocket } from './peer-socket.ts';

const WELCOME = 'welcome';
/**
 * The prefix of a relay's request to dial back. It is followed by the id of the replica that wants
 * the stream.
 */
const DIAL_BACK = 'dial back ';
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
  readonly relay: ReplicaId | null;
}

/** Another replica and the state of the link to it. */
interface PeerState {
  replica: Replica;
  socket: PeerSocket | null;
  /** Null if `socket` is a direct connection. */
  relay: ReplicaId | null;
  /** Whether the peer opened `socket` and announced that it can dial back for relayed streams. */
  dialsBack: boolean;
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
    handleProtocols: (offered) => offered.has(PROTOCOL) && PROTOCOL,
  });
  /** WebSockets that are not closed yet. `close` waits for them. */
  readonly #open = new Set<WebSocket>();
  readonly #rejectedPeers = new Set<ReplicaId>();
  readonly #relay = new PeerRelay();
  #listener: PeerListener | null = null;

  constructor(components: WebSocketPeerLinkComponents, init: WebSocketPeerLinkInit) {
    this.#components = components;
    this.#init = init;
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
      const isNews = known?.replica.url !== replica.url;
      const peer = known ?? newPeer(replica, this.#components.clock.elapsedMs());
      peer.replica = replica;
      this.#peers.set(replica.id, peer);
      this.#rejectedPeers.delete(replica.id);
      if (isNews && peer.socket === null) this.#dialLater(peer, 0);
    }
  }

  send(peer: ReplicaId, frame: Uint8Array): void {
    this.#peers.get(peer)?.socket?.send(frame);
  }

  refuse(peer: ReplicaId): void {
    const known = this.#peers.get(peer);
    if (known?.socket) this.#end(known, 'invalid_request', 'it sent an invalid frame');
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
      const peer = this.#peers.get(id);
      const refuse = (code: ErrorCode, detail = '') =>
        closeWithError(this.#components.clock, webSocket, code, detail);
      if (this.#listener === null) refuse('unavailable');
      else if (peer === undefined) {
        this.#warnOfNonMember(id);
        refuse('not_a_member');
      } else if (number === null) refuse('invalid_request');
      else {
        const rank = { number, dialler: id };
        if (peer.socket !== null && !outranks(rank, peer.socket.rank))
          refuse('conflict', ` ${peer.socket.rank.number}`);
        else {
          webSocket.send(WELCOME);
          const relay = request.headers[RELAY_HEADER];
          const isKnown = typeof relay === 'string' && this.#peers.has(relay);
          this.#connected(peer, { webSocket, rank, relay: isKnown ? relay : null }, socket);
          peer.dialsBack = request.headers[BACK_HEADER] !== undefined;
        }
      }
    });
  }

  /**
   * Accepts an upgrade at `/peer/<id>`, and relays the connection from replica `from` to replica
   * `<id>`.
   */
  passOn(request: RelayRequest, from: ReplicaId): void {
    const [to = '', isBack] = request.path.slice(RELAY_PATH.length).split('?');
    const target = this.#peers.get(to);
    if (!this.#peers.has(from)) request.refuse('not_a_member');
    else if (isBack !== undefined) this.#relay.dialledBack(request, to, from);
    else if (!target || !this.#isDirect(target)) request.refuse('unreachable');
    else if (target.dialsBack)
      this.#relay.waitFor(request, from, to, () => target.socket?.ask(`${DIAL_BACK}${from}`));
    else this.#relay.passOn(request, target.replica.url);
  }

  /** The relay of each connection that is not direct. */
  get relays(): ReadonlyMap<ReplicaId, ReplicaId> {
    const relayed = [...this.#peers].flatMap(([id, { socket, relay }]) =>
      socket && relay ? [[id, relay] as const] : [],
    );
    return new Map(relayed);
  }

  get #patienceMs(): number {
    return this.#init.patienceMs ?? PATIENCE_MS;
  }

  /** Opens a stream to the TLS port of a replica that is connected through a relay. */
  openRelayed(to: ReplicaId): Promise<Duplex> {
    const relay = this.#peers.get(this.#peers.get(to)?.relay ?? '')?.replica;
    if (!relay) return Promise.reject(new CodedError('unreachable', to));
    return openRelayed({ url: relay.url, tls: this.#init.tls(relay.id) }, to);
  }

  /**
   * Handles a relay's request for a stream to this replica. Returns false if the message is
   * invalid.
   */
  #asked({ replica }: PeerState, text: string): boolean {
    if (!text.startsWith(DIAL_BACK)) return false;
    const from = text.slice(DIAL_BACK.length);
    const relay = { url: replica.url, tls: this.#init.tls(replica.id) };
    if (this.#peers.has(from)) this.#relay.dialBack(relay, from, this.#components.serve);
    return true;
  }

  #isDirect({ socket, relay }: PeerState): boolean {
    return socket !== null && relay === null;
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

  #connected(peer: PeerState, { webSocket, rank, relay }: Dial, socket: Duplex | null): void {
    const { clock } = this.#components;
    const { id } = peer.replica;
    peer.lastDialNumber = Math.max(peer.lastDialNumber, rank.number);
    peer.cancelPause();
    if (peer.socket !== null) {
      peer.socket.end('conflict');
      this.#notify((listener) => listener.disconnected(id));
    }
    const isOutranked = peer.dial !== null && outranks(rank, peer.dial.rank);
    if (isOutranked || (peer.dial?.relay && relay === null)) abandonDial(peer);
    const init = { webSocket, socket: socket instanceof Socket ? socket : null, rank };
    const connection = new PeerSocket(
      clock,
      { ...init, patienceMs: this.#patienceMs },
      {
        asked: (text) => this.#asked(peer, text),
        received: (frame) => {
          if (peer.socket === connection) this.#notify((listener) => listener.received(id, frame));
        },
        ended: (reason, silentMs) => {
          if (peer.socket === connection) this.#lost(peer, reason, silentMs);
        },
      },
    );
    peer.socket = connection;
    peer.relay = relay;
    peer.dialsBack = false;
    peer.connectedAtMs = clock.elapsedMs();
    peer.lastWarning = '';
    this.#notify((listener) => listener.connected(id));
    if (relay === null) return;
    const { name } = peer.replica;
    const details = { replica: name, relay: this.#peers.get(relay)?.replica.name ?? relay };
    this.#components.warn('The link to a replica is relayed by another replica', details);
    this.#dialLater(peer, this.#patienceMs);
  }

  #end(peer: PeerState, code: ErrorCode, reason: string): void {
    peer.socket?.end(code);
    this.#lost(peer, reason, 0);
  }

  #lost(peer: PeerState, reason: string, silentMs: number): void {
    const nowMs = this.#components.clock.elapsedMs();
    const lastedMs = nowMs - peer.connectedAtMs;
    peer.socket = null;
    peer.dialRoute.lost(nowMs - silentMs);
    peer.failures = lastedMs >= LASTING_MS ? 0 : peer.failures;
    this.#notify((listener) => listener.disconnected(peer.replica.id));
    this.#failed(peer, reason);
  }

  /** Handles a failed dial or a lost connection. `problem` is for the log. */
  #failed(peer: PeerState, problem: string | null): void {
    if (peer.socket !== null) {
      if (peer.relay !== null) this.#dialLater(peer, this.#patienceMs);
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
    if (this.#listener === null || this.#isDirect(peer) || peer.dial !== null) return;
    peer.lastDialNumber += 1;
    const rank = { number: peer.lastDialNumber, dialler: this.#init.id };
    const relay = peer.socket === null ? this.#nextRelay(peer) : null;
    const { tls } = this.#init;
    const init = { to: peer.replica, relay, number: rank.number, tls };
    let isReached = relay !== null;
    const webSocket = openPeerWebSocket(init, () => {
      isReached = true;
    });
    this.#track(webSocket);
    const dial: Dial = { rank, webSocket, relay: relay?.id ?? null };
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
      if (!isReached && peer.socket === null && this.#relays.length > 0) giveUp();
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
      this.#failed(peer, relay === null ? text : null);
    };
    webSocket.once('close', failed);
  }

  #nextRelay(peer: PeerState): Replica | null {
    const relay = peer.dialRoute.take(this.#components.clock.elapsedMs(), this.#relays);
    return relay === null ? null : (this.#peers.get(relay)?.replica ?? null);
  }

  /** The replicas that can act as relays, because they have a direct link to this one. */
  get #relays(): readonly ReplicaId[] {
    return [...this.#peers].flatMap(([id, peer]) => (this.#isDirect(peer) ? [id] : []));
  }

  #forget(peer: PeerState): void {
    this.#peers.delete(peer.replica.id);
    const { id } = peer.replica;
    if (peer.socket !== null) this.#notify((listener) => listener.disconnected(id));
    this.#drop(peer, 'not_a_member');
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
    socket: null,
    relay: null,
    dialsBack: false,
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
