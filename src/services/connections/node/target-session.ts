/**
 * Connections from this node to one instance on another node. They share a direct session if the
 * directory has an address that works (ADR 0040), and otherwise one that the orchestrators relay.
 */
import type { Duplex } from 'node:stream';
import { dialTcp } from '../../../adapters/streams/dial-tcp.ts';
import { KeptTunnel } from '../../../adapters/streams/kept-tunnel.ts';
import { type StreamHeaders, Tunnel } from '../../../adapters/streams/tunnel.ts';
import type { ChildIdentity } from '../../../adapters/tls/dial.ts';
import { secureAsClient } from '../../../adapters/tls/peer-tls.ts';
import { sleep } from '../../../async/sleep.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError } from '../../../core/model/errors.ts';
import {
  HOST,
  INSTANCE,
  KEY,
  ORIGIN,
  ORIGIN_MS,
  POOLED,
  PORT,
  PORT_NUMBER,
  PROTOCOL,
  SERVICE,
  TARGET,
  type TargetPort,
} from '../../../core/model/messages/connections.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { DirectoryEntry, PeerAddress } from '../core/message-fields.ts';
import { isRefusal } from './list-targets.ts';
import type { DirectoryView } from './site-directory.ts';

export interface TargetSessionComponents {
  readonly clock: Clock;
  /** The tunnel to this node's orchestrator. */
  readonly tunnel: KeptTunnel;
  readonly identity: () => ChildIdentity;
  readonly directory: DirectoryView;
}

/** A local instance, the service that it uses, and the chosen instance of that service. */
export interface TargetUse {
  readonly instance: string;
  readonly service: string;
  readonly target: string;
}

/** The delay between attempts to connect directly. */
const DIRECT_RETRY_MS = 10_000;
/** How long the first connection waits for the direct session before it also tries the relay. */
const DIRECT_HEAD_START_MS = 500;

export class TargetSession {
  readonly #components: TargetSessionComponents;
  readonly #use: TargetUse;
  readonly #relayed: KeptTunnel;
  #direct: Tunnel | null = null;
  /** The attempt to open `#direct` that is in progress. */
  #dialling: Promise<Tunnel> | null = null;
  #lastFailureMs: number | null = null;
  #isEnded = false;

  constructor(components: TargetSessionComponents, use: TargetUse) {
    this.#components = components;
    this.#use = use;
    this.#relayed = new KeptTunnel(() => this.#openRelayed());
  }

  get way(): 'direct' | 'relayed' {
    return this.#direct && !this.#direct.isClosed ? 'direct' : 'relayed';
  }

  /** Opens a connection to a port of the target instance. Rejects with a `CodedError`. */
  async open(port: TargetPort): Promise<Duplex> {
    const headers = { ...headersOf(port), [TARGET]: this.#use.target };
    const session = await this.#chooseSession();
    const isDirect = session === this.#direct;
    try {
      return (await session.open(headers)).stream;
    } catch (error) {
      if (!isDirect || isRefusal(error)) throw error;
      if (session.isClosed) this.#lastFailureMs = this.#components.clock.elapsedMs();
      return (await (await this.#relayedSession()).open(headers)).stream;
    }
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

  /** Takes whichever session opens first, because the LAN or the orchestrator may be down. */
  async #chooseSession(): Promise<Tunnel> {
    if (this.#direct && !this.#direct.isClosed) return this.#direct;
    const direct = this.#dialIfDue();
    if (direct === null) return this.#relayedSession();
    if (this.#lastFailureMs === null) {
      const late = sleep(this.#components.clock, DIRECT_HEAD_START_MS).then(() => null);
      const early = await Promise.race([direct, late]).catch(() => null);
      if (early) return early;
    }
    const relayed = this.#relayedSession();
    // If both fail, the relay's error has the orchestrator's reason.
    return Promise.any([direct, relayed]).catch(() => relayed);
  }

  async #relayedSession(): Promise<Tunnel> {
    // `#relayed` would otherwise open a new tunnel that nothing closes.
    if (this.#isEnded) throw new CodedError('unreachable', 'the session has ended');
    return this.#relayed.get();
  }

  #dialIfDue(): Promise<Tunnel> | null {
    const { clock, directory } = this.#components;
    const { instance, service, target } = this.#use;
    const entry = directory.entriesOf(instance, service).find((one) => one.target === target);
    const failedMs = this.#lastFailureMs ?? Number.NEGATIVE_INFINITY;
    const isDue = !this.#isEnded && clock.elapsedMs() - failedMs >= DIRECT_RETRY_MS;
    if (this.#dialling !== null || !entry?.address || !isDue) return this.#dialling;
    const dialling = this.#openDirect(entry, entry.address);
    this.#dialling = dialling;
    const finish = (failureMs: number | null): void => {
      this.#lastFailureMs = failureMs;
      this.#dialling = null;
    };
    dialling.then(
      () => finish(null),
      () => finish(clock.elapsedMs()),
    );
    return dialling;
  }

  async #openDirect({ key, node }: DirectoryEntry, to: PeerAddress): Promise<Tunnel> {
    const socket = await dialTcp(to.host, to.port);
    const tunnel = await this.#secure(socket, key);
    // The other node checks too, but it may be the stolen one (connections/revoke-on-removal).
    this.#components.directory.guard(socket, node);
    if (this.#isEnded) tunnel.close();
    else this.#direct = tunnel;
    return tunnel;
  }

  async #openRelayed(): Promise<Tunnel> {
    const { instance, service, target } = this.#use;
    const use = { [INSTANCE]: instance, [SERVICE]: service, [TARGET]: target };
    const { headers, stream } = await (await this.#components.tunnel.get()).open(use);
    return this.#secure(stream, String(headers[KEY]));
  }

  /**
   * Performs the TLS handshake with a timeout. The other end may never respond, for example if a
   * different program is listening at the node's address.
   */
  async #secure(connection: Duplex, key: string): Promise<Tunnel> {
    const { clock, identity } = this.#components;
    const cancelTimer = clock.startTimer(limits.handshakeTimeoutMs, () => connection.destroy());
    return new Tunnel(await secureAsClient(connection, identity(), key).finally(cancelTimer));
  }
}

function headersOf({ host, isPooled, name, number, origin, protocol }: TargetPort): StreamHeaders {
  return {
    [PROTOCOL]: protocol,
    [PORT]: name,
    [PORT_NUMBER]: number?.toString(),
    [HOST]: host,
    [POOLED]: isPooled ? '1' : undefined,
    [ORIGIN]: origin?.address,
    [ORIGIN_MS]: origin?.roundTripMs.toFixed(1),
  };
}
