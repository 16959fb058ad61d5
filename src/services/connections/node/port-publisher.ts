/** Opens the published ports of services, and connects their users (ADR 0040). */

import type { Duplex } from 'node:stream';
import { abort } from '../../../adapters/streams/join.ts';
import { shareConnections } from '../../../async/share-connections.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError, withoutTitle } from '../../../core/model/errors.ts';
import {
  identityOf,
  type PortFailure,
  type PublishedPort,
} from '../../../core/model/messages/publication.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Logger } from '../../../ports/logger.ts';
import { readClientHello } from '../core/client-hello.ts';
import { proxyHeader } from '../core/proxy-header.ts';
import { sharePort } from '../core/share-port.ts';

/** The delay before retrying a port that could not be opened. */
const RETRY_MS = 5_000;

/**
 * The TLS alert `unrecognized_name` (RFC 8446, section 6), which lets the client report why the
 * connection failed.
 */
const UNKNOWN_NAME = Uint8Array.of(21, 3, 3, 0, 2, 2, 112);

/** The connection of a user. */
export interface UserConnection extends Duplex {
  readonly remoteAddress?: string | undefined;
  readonly remotePort?: number | undefined;
  readonly localAddress?: string | undefined;
}

/** Serves the published ports that have a `path` or a `redirectTo`. */
export interface HttpRoutes {
  /** Takes all open ports. Returns the routes whose certificates are unusable. */
  update(open: readonly PublishedPort[]): readonly PortFailure[];
  /** Returns false, and leaves the connection alone, if the host has no certificate. */
  serveTls(port: number, host: string, user: UserConnection): boolean;
  servePlain(port: number, user: UserConnection): void;
}

export interface PortPublisherComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Connects to a ready instance, whose node terminates TLS for `host`. */
  readonly connect: (
    service: string,
    host: string | undefined,
    user: UserConnection,
  ) => Promise<Duplex>;
  readonly listen: (
    port: number,
    accept: (user: UserConnection) => void,
  ) => Promise<{ readonly close: () => void }>;
  /** Passes data in both directions. */
  readonly join: (one: Duplex, other: Duplex) => void;
  /** Called after each change, with all ports that are not open. */
  readonly onClosed: (ports: readonly PortFailure[]) => void;
}

/** How many user connections a port has, and how many it has refused since it was opened. */
export interface PortUse {
  readonly port: number;
  readonly open: number;
  readonly refused: number;
}

export class PortPublisher {
  readonly #components: PortPublisherComponents;
  readonly #ports = new Map<number, PortListener>();
  #closedRoutes: readonly PortFailure[] = [];

  constructor(components: PortPublisherComponents) {
    this.#components = components;
  }

  /** Opens and closes ports until exactly these are open. Routes need `routes`. */
  publish(wanted: readonly PublishedPort[], routes: HttpRoutes | null = null): void {
    const numbers = new Set(wanted.map(({ port }) => port));
    for (const [number, listener] of this.#ports) {
      if (numbers.has(number)) continue;
      this.#ports.delete(number);
      listener.close();
    }
    for (const number of numbers) {
      const published = wanted.filter(({ port }) => port === number);
      const listener =
        this.#ports.get(number) ??
        new PortListener(this.#components, number, () => this.#reportClosed());
      this.#ports.set(number, listener);
      listener.update(published, routes);
    }
    const open = [...this.#ports.values()].flatMap(({ shared }) => shared.open);
    this.#closedRoutes = routes?.update(open) ?? [];
    this.#reportClosed();
  }

  get uses(): readonly PortUse[] {
    return [...this.#ports].map(([port, { open, refused }]) => ({ port, open, refused }));
  }

  close(): void {
    for (const listener of this.#ports.values()) listener.close();
  }

  #reportClosed(): void {
    const closed = [...this.#ports.values()].flatMap((listener) => listener.closed);
    this.#components.onClosed([...closed, ...this.#closedRoutes]);
  }
}

class PortListener {
  shared = sharePort([]);
  refused = 0;
  #published: readonly PublishedPort[] = [];
  #routes: HttpRoutes | null = null;
  readonly #port: number;
  readonly #components: PortPublisherComponents;
  readonly #changed: () => void;
  readonly #users = new Set<Duplex>();
  readonly #httpUsers = new WeakSet<UserConnection>();
  readonly #admit = shareConnections(limits.publishedConnections);
  /** Why the port is not open. Empty if it is open or being opened. */
  #problem = '';
  #isClosed = false;
  /** Closes the port, or cancels the next attempt to open it. */
  #end = (): void => undefined;

  constructor(components: PortPublisherComponents, port: number, changed: () => void) {
    this.#components = components;
    this.#changed = changed;
    this.#port = port;
    void this.#open();
  }

  /** `published` lists the services that share this port. */
  update(published: readonly PublishedPort[], routes: HttpRoutes | null): void {
    this.#published = published;
    this.#routes = routes;
    this.shared = sharePort(published);
  }

  get open(): number {
    return this.#users.size;
  }

  get closed(): readonly PortFailure[] {
    if (this.#problem === '') return this.shared.closed;
    return this.#published.map((port) => ({ ...identityOf(port), reason: this.#problem }));
  }

  close(): void {
    this.#isClosed = true;
    this.#end();
    // HTTP shows by itself whether a response is complete, and a reset could discard one that is.
    for (const user of this.#users)
      if (this.#httpUsers.has(user)) user.destroy();
      else abort(user);
  }

  async #open(): Promise<void> {
    const { clock, listen } = this.#components;
    const before = this.#problem;
    try {
      const listener = await listen(this.#port, (user) => this.#accept(user));
      this.#problem = '';
      this.#end = () => listener.close();
    } catch (error) {
      this.#problem = describeListenFailure(error);
      this.#end = clock.startTimer(RETRY_MS, () => void this.#open());
    }
    if (this.#isClosed) this.#end();
    else if (this.#problem !== before) this.#changed();
  }

  #accept(user: UserConnection): void {
    user.on('error', () => user.destroy());
    if (!this.#admit(user)) {
      this.refused += 1;
      abort(user);
      return;
    }
    this.#users.add(user);
    user.once('close', () => this.#users.delete(user));
    this.#connect(user).catch((error: unknown) => {
      this.refused += 1;
      this.#components.logger.debug(
        { port: this.#port, problem: String(error) },
        'cannot connect a client to the service',
      );
      abort(user);
    });
  }

  async #connect(user: UserConnection): Promise<void> {
    const { connect, join } = this.#components;
    if (this.#routes && this.shared.open[0]?.redirectTo) {
      this.#httpUsers.add(user);
      this.#routes.servePlain(this.#port, user);
      return;
    }
    const published = await this.#choose(user);
    if (published?.path && this.#routes?.serveTls(this.#port, published.host ?? '', user)) {
      this.#httpUsers.add(user);
      return;
    }
    if (published === null || published.path || published.redirectTo) {
      this.refused += 1;
      user.end(UNKNOWN_NAME, () => user.destroy());
      return;
    }
    const { host, port, proxyProtocol, service } = published;
    const stream = await connect(service, host, user);
    if (proxyProtocol) {
      const { localAddress = '', remoteAddress = '', remotePort = 0 } = user;
      const from = { address: remoteAddress, port: remotePort };
      stream.write(proxyHeader(from, { address: localAddress, port }));
    }
    join(user, stream);
  }

  /** Selects the service by the host that the user requests. Returns null if no service matches. */
  async #choose(user: Duplex): Promise<PublishedPort | null> {
    const [first] = this.shared.open;
    if (first && first.host === undefined) return first;
    const name = await readServerName(this.#components.clock, user);
    return this.shared.open.find(({ host }) => host === name) ?? null;
  }
}

/**
 * Reads the server name from the TLS ClientHello. Rejects if the user sends anything other than
 * TLS, or takes too long.
 */
function readServerName(clock: Clock, user: Duplex): Promise<string | null> {
  return new Promise((resolve, reject) => {
    let received = Buffer.alloc(0);
    let packets = 0;
    const finish = (): void => {
      cancel();
      user.off('data', take);
      user.off('close', ended);
      user.pause();
    };
    const fail = (problem: string): void => {
      finish();
      reject(new CodedError('invalid_request', problem));
    };
    const ended = (): void => fail('the client disconnected');
    const cancel = clock.startTimer(limits.clientHelloMs, () =>
      fail('timed out waiting for the TLS handshake'),
    );
    const take = (bytes: Uint8Array): void => {
      received = Buffer.concat([received, bytes]);
      packets += 1;
      const hello = readClientHello(received);
      if (hello.kind === 'read') {
        finish();
        user.unshift(received);
        resolve(hello.name);
      } else if (hello.kind === 'invalid') fail('the client did not start a TLS handshake');
      else if (received.length > limits.clientHelloBytes)
        fail('the client sent too many bytes before the TLS handshake');
      else if (packets >= limits.clientHelloPackets)
        fail('the client sent too many packets before the TLS handshake');
    };
    user.on('data', take);
    user.once('close', ended);
  });
}

function describeListenFailure(error: unknown): string {
  const message = error instanceof Error ? error.message : String(error);
  const remedy = 'choose another port or httpPort in publish';
  if (error instanceof CodedError) return `${withoutTitle(error.code, message)}; ${remedy}`;
  if (message.includes('EADDRINUSE')) return `another program is using it; stop that, or ${remedy}`;
  return message.includes('EACCES')
    ? `tendril may not open it; run as root, or ${remedy}`
    : message;
}
