/**
 * Connections from this node to one instance on another node (ADR 0031). They share a session that
 * is relayed by the orchestrators, and a second, direct session where that is possible.
 */
import type { Duplex } from 'node:stream';
import { dialTcp } from '../../../adapters/streams/dial-tcp.ts';
import { KeptTunnel } from '../../../adapters/streams/kept-tunnel.ts';
import { Tunnel } from '../../../adapters/streams/tunnel.ts';
import type { ChildIdentity } from '../../../adapters/tls/dial.ts';
import { secureAsClient } from '../../../adapters/tls/peer-tls.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { withoutBrackets } from '../../../core/base/urls.ts';
import { CodedError } from '../../../core/model/errors.ts';
import {
  HOST,
  INSTANCE,
  KEY,
  ORIGIN,
  ORIGIN_MS,
  PEER,
  POOLED,
  PORT,
  PORT_NUMBER,
  PROTOCOL,
  ROUTE,
  SERVICE,
  TARGET,
  type TargetPort,
  TICKET,
} from '../../../core/model/messages/connections.ts';
import type { Clock } from '../../../ports/clock.ts';
import { watchRoute } from './watch-route.ts';

export interface TargetSessionComponents {
  readonly clock: Clock;
  /** The tunnel to this node's orchestrator. */
  readonly tunnel: KeptTunnel;
  readonly identity: () => ChildIdentity;
}

/** A local instance, the service that it uses, and the chosen instance of that service. */
export interface TargetUse {
  readonly instance: string;
  readonly service: string;
  readonly target: string;
}

/** The delay between attempts to find a direct route. */
const DIRECT_RETRY_MS = 10_000;

export class TargetSession {
  readonly #components: TargetSessionComponents;
  readonly #relayed: KeptTunnel;
  /** The key of the other node. */
  #key = '';
  /** The route through the tree to the other node. */
  #route = '';
  #direct: Tunnel | null = null;
  #directTriedMs = Number.NEGATIVE_INFINITY;
  #isEnded = false;

  constructor(components: TargetSessionComponents, use: TargetUse) {
    this.#components = components;
    this.#relayed = new KeptTunnel(() => this.#openRelayed(use));
  }

  get way(): 'direct' | 'relayed' {
    return this.#direct && !this.#direct.isClosed ? 'direct' : 'relayed';
  }

  /** Opens a connection to a port of the target instance. Rejects with a `CodedError`. */
  async open(port: TargetPort): Promise<Duplex> {
    const direct = await this.#openDirectly(port);
    if (direct) return direct;
    // Stop here, because `#relayed` would otherwise open a new tunnel that nothing closes.
    if (this.#isEnded) throw new CodedError('unreachable', 'the session has ended');
    const relayed = await this.#relayed.get();
    const { stream } = await relayed.open(headersOf(port));
    this.#findDirectRoute(relayed).catch(() => undefined); // the present way works
    return stream;
  }

  /** Ends the session gracefully, leaving existing connections open. */
  end(): void {
    this.#isEnded = true;
    this.#relayed.end();
    this.#direct?.end();
  }

  /** See `KeptTunnel.abandon`. A direct session does not depend on the orchestrator. */
  abandonRelay(): void {
    this.#relayed.abandon();
  }

  /** Like `end`, but also closes existing connections. */
  close(): void {
    this.#isEnded = true;
    this.#relayed.close();
    this.#direct?.close();
  }

  /**
   * Opens a connection over the direct session, or returns null if there is currently no direct
   * route.
   */
  async #openDirectly(port: TargetPort): Promise<Duplex | null> {
    if (!this.#direct || this.#direct.isClosed) return null;
    try {
      return (await this.#direct.open(headersOf(port))).stream;
    } catch (error) {
      if (!(error instanceof CodedError) || error.code !== 'unreachable') throw error;
      this.#direct = null;
      return null;
    }
  }

  async #openRelayed({ instance, service, target }: TargetUse): Promise<Tunnel> {
    const { tunnel } = this.#components;
    const use = { [INSTANCE]: instance, [SERVICE]: service, [TARGET]: target };
    const { headers, stream } = await (await tunnel.get()).open(use);
    this.#key = String(headers[KEY]);
    this.#route = String(headers[ROUTE]);
    return this.#secure(stream);
  }

  /**
   * Performs the TLS handshake with a timeout. The other end may never respond, for example if a
   * different program is listening at the node's address.
   */
  async #secure(connection: Duplex): Promise<Tunnel> {
    const { clock, identity } = this.#components;
    const cancelTimer = clock.startTimer(limits.handshakeTimeoutMs, () => connection.destroy());
    return new Tunnel(await secureAsClient(connection, identity(), this.#key).finally(cancelTimer));
  }

  /**
   * Asks the other node where it accepts direct connections from this one. Rejects if it accepts
   * none.
   */
  async #findDirectRoute(relayed: Tunnel): Promise<void> {
    const nowMs = this.#components.clock.elapsedMs();
    if (nowMs - this.#directTriedMs < DIRECT_RETRY_MS) return;
    this.#directTriedMs = nowMs;
    const route = this.#route;
    const { headers, stream } = await relayed.open({ [PEER]: 'wanted' });
    stream.destroy();
    const { hostname, port } = new URL(String(headers[PEER]));
    const socket = await dialTcp(withoutBrackets(hostname), Number(port));
    const tunnel = await this.#secure(socket);
    watchRoute(this.#components, route, socket);
    try {
      // The ticket expires with the relayed session, so the direct session presents it immediately.
      (await tunnel.open({ [TICKET]: headers[TICKET], [PEER]: 'wanted' })).stream.destroy();
    } catch (error) {
      tunnel.close();
      throw error;
    }
    if (this.#isEnded) tunnel.end();
    else this.#direct = tunnel;
  }
}

function headersOf({
  host,
  isPooled,
  name,
  number,
  origin,
  protocol,
}: TargetPort): Record<string, string> {
  return {
    [PROTOCOL]: protocol,
    ...(name !== undefined && { [PORT]: name }),
    ...(number !== undefined && { [PORT_NUMBER]: String(number) }),
    ...(host !== undefined && { [HOST]: host }),
    ...(isPooled && { [POOLED]: '1' }),
    ...(origin && { [ORIGIN]: origin.address, [ORIGIN_MS]: origin.roundTripMs.toFixed(1) }),
  };
}
