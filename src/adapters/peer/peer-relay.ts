/**
 * Relays links between two replicas that cannot reach each other. A replica requests a link with an
 * upgrade at the relay's `/peer/<id>`, and the relay connects it to the TLS port of replica `<id>`.
 * If that replica has dialled the relay, perhaps because it is behind a NAT, it is asked to dial
 * back instead.
 *
 * The two replicas speak TLS inside the relayed stream, with their own certificates, as on a direct
 * link. The relay can therefore neither read the traffic nor impersonate either of them.
 */
import type { ClientRequestArgs } from 'node:http';
import { Agent } from 'node:https';
import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { ConnectionOptions } from 'node:tls';
import { limits } from '../../core/base/limits/limits.ts';
import type { ErrorCode } from '../../core/model/errors.ts';
import type { ReplicaId } from '../../core/raft/membership.ts';
import { addressOf, dial, startTls } from '../../io/dial.ts';
import { sendRequest } from '../../io/http-client.ts';
import { isUpgrade } from '../../io/web-socket-proxy.ts';

export const RELAY_PATH = '/peer/';
const PROTOCOL = 'tendril-peer-relay';
const ACCEPTED = `HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: ${PROTOCOL}\r\n\r\n`;
const CONNECT_TIMEOUT_MS = 5_000;
/**
 * Longer than the connect timeout, because the relay has to connect to the target before it
 * responds.
 */
const RESPONSE_TIMEOUT_MS = 8_000;
/**
 * The TCP keep-alive delay. Keep-alive closes the link on both sides if a machine is lost
 * (peer-socket/tcp-keep-alive in peer-socket.ts).
 */
const KEEPALIVE_MS = 20_000;

export interface RelayAddress {
  readonly url: string;
  readonly tls: ConnectionOptions;
}

/** Opens a stream to the TLS port of replica `to` through a relay. */
export async function openRelayed({ url, tls }: RelayAddress, to: ReplicaId): Promise<Duplex> {
  const response = await sendRequest({
    to: new URL(RELAY_PATH + to, url),
    headers: { connection: 'Upgrade', upgrade: PROTOCOL },
    tls,
    idleTimeoutMs: RESPONSE_TIMEOUT_MS,
  });
  if (isUpgrade(response)) return response.socket;
  response.destroy();
  throw new Error(`the relay responded with status ${response.statusCode}`);
}

/**
 * Sends HTTP requests to a replica through a relay. `tls` holds the TLS options for the target
 * replica.
 */
export class RelayAgent extends Agent {
  readonly #open: () => Promise<Duplex>;
  readonly #tls: ConnectionOptions;

  constructor(open: () => Promise<Duplex>, tls: ConnectionOptions) {
    super();
    this.#open = open;
    this.#tls = tls;
  }

  override createConnection(
    _options: ClientRequestArgs,
    done: (error: Error | null, stream?: Duplex) => void,
  ): undefined {
    this.#open().then((socket) => done(null, startTls(socket, this.#tls)), done);
  }
}

/** An upgrade request at the relay. */
export interface RelayRequest {
  readonly path: string;
  readonly socket: Duplex;
  readonly head: Buffer;
  readonly refuse: (code: ErrorCode) => void;
}

export class PeerRelay {
  /**
   * The requests that are waiting for their target replica to dial back, keyed by the string
   * `<from> <to>`.
   */
  readonly #waiting = new Map<string, RelayRequest[]>();
  #links = 0;

  /** Connects the requesting replica with the one at this address. */
  passOn(request: RelayRequest, url: string): void {
    if (!this.#admit(request)) return;
    const to = dial({ ...addressOf(new URL(url), 443), timeout: CONNECT_TIMEOUT_MS });
    const refuse = () => request.refuse('unreachable');
    const giveUp = () => to.destroy();
    request.socket.once('close', giveUp);
    to.once('timeout', giveUp);
    to.on('error', giveUp);
    to.once('close', refuse);
    to.once('connect', () => {
      to.off('close', refuse);
      to.setTimeout(0);
      accept(request);
      joinSockets(request.socket, to);
    });
  }

  /** Connects replica `from` to `to` once `to` dials back. `ask` sends it the request to do so. */
  waitFor(request: RelayRequest, from: ReplicaId, to: ReplicaId, ask: () => void): void {
    if (!this.#admit(request)) return;
    const key = `${from} ${to}`;
    const requests = this.#waiting.get(key) ?? [];
    this.#waiting.set(key, [...requests, request]);
    request.socket.once('close', () => this.#take(key, request));
    ask();
  }

  /** Call this when `to` has dialled back. */
  dialledBack(answer: RelayRequest, from: ReplicaId, to: ReplicaId): void {
    const request = this.#take(`${from} ${to}`);
    if (request === undefined) {
      answer.refuse('not_found');
      return;
    }
    accept(answer);
    accept(request);
    joinSockets(request.socket, answer.socket);
  }

  /** Call this when a relay has asked this replica for a stream to `from`. */
  dialBack(relay: RelayAddress, from: ReplicaId, serve: (stream: Duplex) => void): void {
    if (this.#links >= limits.relayedPeerLinks) return;
    this.#links += 1;
    const ended = () => {
      this.#links -= 1;
    };
    openRelayed(relay, `${from}?back`).then((stream) => {
      stream.once('close', ended);
      serve(stream);
    }, ended);
  }

  #admit({ socket, refuse }: RelayRequest): boolean {
    if (this.#links >= limits.relayedPeerLinks) {
      refuse('limit_reached');
      return false;
    }
    this.#links += 1;
    socket.once('close', () => {
      this.#links -= 1;
    });
    return true;
  }

  /**
   * Removes and returns the waiting request `wanted` or, by default, the oldest one under `key`.
   */
  #take(key: string, wanted?: RelayRequest): RelayRequest | undefined {
    const requests = this.#waiting.get(key) ?? [];
    const taken = wanted ?? requests[0];
    const others = requests.filter((request) => request !== taken);
    if (others.length > 0) this.#waiting.set(key, others);
    else this.#waiting.delete(key);
    return taken;
  }
}

function accept({ socket, head }: RelayRequest): void {
  socket.write(ACCEPTED);
  if (head.length > 0) socket.unshift(head);
}

function joinSockets(one: Duplex, other: Duplex): void {
  for (const socket of [one, other])
    if (socket instanceof Socket) socket.setNoDelay().setKeepAlive(true, KEEPALIVE_MS);
  one.once('close', () => other.destroy());
  other.once('close', () => one.destroy());
  one.pipe(other).pipe(one);
}
