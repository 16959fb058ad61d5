/**
 * Opens and relays streams between replicas that cannot reach each other (ADR 0011). To reach `d`
 * through `b` and `c`, a replica requests an upgrade at `/peer/c,d` of `b`, which requests
 * `/peer/d` of `c`, which connects to the TLS port of `d`. Each hop is opened in the same direction
 * as the link between its two replicas, so a replica behind a NAT is asked to dial back.
 *
 * The two ends speak TLS inside the relayed stream, with their own certificates, as on a direct
 * link. A relay can therefore neither read the traffic nor impersonate either of them.
 */
import type { ClientRequestArgs } from 'node:http';
import { Agent } from 'node:https';
import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { ConnectionOptions } from 'node:tls';
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError, type ErrorCode } from '../../core/model/errors.ts';
import type { Replica, ReplicaId } from '../../core/raft/membership.ts';
import { formatPath, isLoopFree, parsePath } from '../../core/raft/route-table.ts';
import { addressOf, dial, startTls } from '../../io/dial.ts';
import { sendRequest } from '../../io/http-client.ts';
import { isUpgrade } from '../../io/web-socket-proxy.ts';
import type { Clock } from '../../ports/clock.ts';

export const RELAY_PATH = '/peer/';
/** Follows `RELAY_PATH` in the request of a replica that dials back. */
const BACK_QUERY = '?back';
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
  /** By default, the relay is dialled at its URL. */
  readonly agent?: Agent | undefined;
}

/** Requests a stream from a relay. `hops` lists any further relays, and then the target. */
export async function requestStream(
  { url, tls, agent }: RelayAddress,
  hops: string,
): Promise<Duplex> {
  const response = await sendRequest({
    to: new URL(RELAY_PATH + hops, url),
    agent,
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

/** A replica with a direct link to this one. */
export interface RelayNeighbour {
  readonly url: string;
  /** Null if this replica opened the link, and can therefore dial the neighbour. */
  readonly askToDialBack: (() => void) | null;
}

export interface PeerRelayComponents {
  readonly clock: Clock;
  readonly tls: (peer: ReplicaId) => ConnectionOptions;
  readonly findNeighbour: (id: ReplicaId) => RelayNeighbour | null;
  /** Serves a stream as the TLS port serves a connection. */
  readonly serve: (stream: Duplex) => void;
}

interface AwaitedDialBack {
  readonly from: ReplicaId;
  readonly deliver: (request: RelayRequest) => void;
}

export class PeerRelay {
  readonly #components: PeerRelayComponents;
  readonly #id: ReplicaId;
  readonly #awaited = new Set<AwaitedDialBack>();
  #streams = 0;

  constructor(components: PeerRelayComponents, id: ReplicaId) {
    this.#components = components;
    this.#id = id;
  }

  /** Opens a stream to the TLS port of the last replica in the list, through the ones before it. */
  open([next = '', ...rest]: readonly ReplicaId[]): Promise<Duplex> {
    const neighbour = this.#components.findNeighbour(next);
    if (neighbour === null) return Promise.reject(new CodedError('unreachable', `replica ${next}`));
    const { url, askToDialBack } = neighbour;
    const awaitDialBack = askToDialBack && (() => this.#awaitDialBack(next, askToDialBack));
    return this.#withinLimit(() => {
      if (rest.length === 0) return awaitDialBack ? awaitDialBack() : connectTo(url);
      const tls = this.#components.tls(next);
      const agent = awaitDialBack ? new RelayAgent(awaitDialBack, tls) : undefined;
      return requestStream({ url, tls, agent }, formatPath(rest));
    });
  }

  /** Handles an upgrade request. The caller has verified that `from` is a member. */
  handle(request: RelayRequest, from: ReplicaId): void {
    const wanted = request.path.slice(RELAY_PATH.length);
    if (wanted === BACK_QUERY) {
      const awaited = [...this.#awaited].find((each) => each.from === from);
      if (awaited) awaited.deliver(request);
      else request.refuse('not_found');
      return;
    }
    const hops = parsePath(wanted);
    if (hops !== null && isLoopFree([from, this.#id, ...hops])) void this.#passOn(request, hops);
    else request.refuse('invalid_request');
  }

  /** Call this when a neighbour has asked for a stream to this replica's TLS port. */
  dialBack({ id, url }: Replica): void {
    const { tls, serve } = this.#components;
    // A failure needs no handling here, because the neighbour times out and reports it.
    this.#withinLimit(() => requestStream({ url, tls: tls(id) }, BACK_QUERY)).then(
      serve,
      () => undefined,
    );
  }

  async #passOn(request: RelayRequest, hops: readonly ReplicaId[]): Promise<void> {
    let onward: Duplex | undefined;
    try {
      onward = await this.open(hops);
      joinSockets(await accept(request), onward);
    } catch (error) {
      onward?.destroy();
      request.refuse(error instanceof CodedError ? error.code : 'unreachable');
    }
  }

  #awaitDialBack(from: ReplicaId, ask: () => void): Promise<Duplex> {
    return new Promise((resolve, reject) => {
      const cancelTimer = this.#components.clock.startTimer(CONNECT_TIMEOUT_MS, () => {
        this.#awaited.delete(awaited);
        reject(new CodedError('unreachable', `replica ${from}`));
      });
      const awaited: AwaitedDialBack = {
        from,
        deliver: (request) => {
          this.#awaited.delete(awaited);
          cancelTimer();
          resolve(accept(request));
        },
      };
      this.#awaited.add(awaited);
      ask();
    });
  }

  /** Counts a stream from the attempt to open it until it closes. */
  async #withinLimit(open: () => Promise<Duplex>): Promise<Duplex> {
    if (this.#streams >= limits.relayedPeerStreams)
      throw new CodedError('limit_reached', 'relayed streams');
    this.#streams += 1;
    const release = (): void => {
      this.#streams -= 1;
    };
    try {
      const stream = await open();
      if (stream.destroyed) throw new CodedError('unreachable', 'the relayed stream was closed');
      return stream.once('close', release);
    } catch (error) {
      release();
      throw error;
    }
  }
}

function connectTo(url: string): Promise<Duplex> {
  return new Promise((resolve, reject) => {
    const socket = dial({ ...addressOf(new URL(url), 443), timeout: CONNECT_TIMEOUT_MS });
    socket.on('error', reject);
    socket.once('timeout', () => socket.destroy(new CodedError('unreachable', url)));
    socket.once('connect', () => resolve(socket.setTimeout(0)));
  });
}

/** Resolves once the response is written, so that TLS can take over the socket. */
function accept({ socket, head }: RelayRequest): Promise<Duplex> {
  if (head.length > 0) socket.unshift(head);
  return new Promise((resolve, reject) => {
    socket.write(ACCEPTED, (error) => (error ? reject(error) : resolve(socket)));
  });
}

function joinSockets(one: Duplex, other: Duplex): void {
  for (const socket of [one, other])
    if (socket instanceof Socket) socket.setNoDelay().setKeepAlive(true, KEEPALIVE_MS);
  one.once('close', () => other.destroy());
  other.once('close', () => one.destroy());
  if (one.destroyed || other.destroyed) for (const socket of [one, other]) socket.destroy();
  else one.pipe(other).pipe(one);
}
