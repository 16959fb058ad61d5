/**
 * Gives each instance a local address for each service that it uses (ADR 0040). The address stays
 * the same while the instance runs, also across restarts of this program.
 */

import type { Duplex } from 'node:stream';
import * as z from 'zod/mini';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { TARGET_CHOICES } from '../../../core/model/messages/connections.ts';
import type { Assignment } from '../../../core/model/messages/messages.ts';
import type { UserConnections } from '../../../core/model/spec/self-organising.ts';
import type { PortProtocol } from '../../../core/model/spec/service.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Logger } from '../../../ports/logger.ts';
import { KEPT_PORT_SOURCE } from '../../../ports/network-rules.ts';
import { writeWithSpare } from '../../../ports/spare-copies.ts';
import type { Store } from '../../../ports/store.ts';
import { readNetworkDocument } from './network-documents.ts';

const DOCUMENT = 'used-services.json';
/** The delay before retrying a port that another program has taken. */
const RETRY_MS = 5_000;
const placeSchema = z.object({
  /** The address to which the instance connects. */
  address: z.string(),
  /** The address on which this program listens. For a process, it equals `address`. */
  host: z.string(),
  port: z.int(),
  /** See `ServiceAddress`. */
  keepsPort: z.optional(z.boolean()),
  /** The `choose` and the `port` of the entry in `uses`. */
  choose: z.optional(z.enum(TARGET_CHOICES)),
  portName: z.optional(z.string()),
});
/** Keyed by instance, then by service. */
const storedSchema = z.record(z.string(), z.record(z.string(), placeSchema));

export type ServicePlace = z.output<typeof placeSchema>;

interface ConnectionSource {
  readonly address: string | undefined;
  readonly port: number | undefined;
}

export interface ServiceProxySupport {
  /** Opens a connection from the instance to the service. */
  readonly connect: (
    instance: string,
    service: string,
    protocol: PortProtocol,
    port?: number,
  ) => Promise<Duplex>;
  /** Called when the instance has ended. */
  readonly forget: (instance: string) => void;
  /** The users that have connected through Tendril since the last call, by instance. */
  readonly readRemoteUsers: () => Promise<ReadonlyMap<string, UserConnections>>;
  readonly listen: (
    place: Pick<ServicePlace, 'host' | 'port'>,
    accept: (connection: Duplex, protocol: PortProtocol, source?: ConnectionSource) => void,
  ) => Promise<{ close(): void }>;
  /** Passes data in both directions. */
  readonly join: (one: Duplex, other: Duplex) => void;
  /** Closes a connection with a reset. */
  readonly abort: (connection: Duplex) => void;
}

export interface ServiceProxyComponents extends ServiceProxySupport {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly store: Store;
  /**
   * Called when a port that another program had taken is listening again, which changes the result
   * of `placesOf`.
   */
  readonly onReopened: () => void;
}

interface ServiceListener {
  readonly place: ServicePlace;
  /** False while another program occupies the port. */
  readonly isOpen: boolean;
  close(): void;
}

export class ServiceProxy {
  readonly #components: ServiceProxyComponents;
  /** Keyed by instance, then by service. */
  readonly #listeners = new Map<string, Map<string, ServiceListener>>();
  /** The connections of all instances. */
  readonly #connections = new Set<Duplex>();

  constructor(components: ServiceProxyComponents) {
    this.#components = components;
  }

  async restore(): Promise<void> {
    const stored = await readNetworkDocument(this.#components, DOCUMENT, storedSchema);
    for (const [instance, places] of Object.entries(stored ?? {}))
      for (const [service, place] of Object.entries(places))
        await this.#listen(instance, service, place).catch((error: unknown) => {
          this.#components.logger.warn(
            { instance, service, ...place, problem: String(error) },
            'the instance cannot reach a service because another program is using its port',
          );
          this.#listenLater(instance, service, place);
        });
  }

  /** The instances and tasks that have listeners. */
  get clients(): readonly string[] {
    return [...this.#listeners.keys()];
  }

  /** Opens the listeners for an instance that is starting. */
  async open(
    { id, spec: { uses } }: Assignment,
    choosePlace: () => Promise<ServicePlace>,
  ): Promise<void> {
    const missing = uses.filter(({ service }) => !this.#listeners.get(id)?.get(service)?.isOpen);
    for (const { allPorts: keepsPort, choose, port: portName, service } of missing)
      await this.#listen(id, service, { ...(await choosePlace()), keepsPort, choose, portName });
    if (missing.length > 0) await this.#save();
  }

  /**
   * Returns the instance's local address for each service. Ports that another program has taken are
   * omitted.
   */
  placesOf(instance: string): ReadonlyMap<string, ServicePlace> {
    const open = [...(this.#listeners.get(instance) ?? [])].filter(([, { isOpen }]) => isOpen);
    return new Map(open.map(([service, { place }]) => [service, place]));
  }

  /** Like `placesOf`, but includes the ports that another program has taken. */
  listenersOf(instance: string): ReadonlyMap<string, Pick<ServiceListener, 'isOpen' | 'place'>> {
    return this.#listeners.get(instance) ?? new Map();
  }

  /**
   * Closes the instance's listeners and deletes its stored addresses. The caller must retry if this
   * fails.
   */
  async forget(instance: string): Promise<void> {
    const listeners = this.#listeners.get(instance);
    if (!listeners) return;
    for (const listener of listeners.values()) listener.close();
    listeners.clear();
    this.#components.forget(instance);
    await this.#save();
    this.#listeners.delete(instance);
  }

  /** Closes all listeners and connections, which would otherwise keep the process running. */
  close(): void {
    for (const listeners of this.#listeners.values())
      for (const listener of listeners.values()) listener.close();
    for (const connection of this.#connections) this.#components.abort(connection);
  }

  async #listen(instance: string, service: string, place: ServicePlace): Promise<void> {
    this.#keep(instance, service, await this.#openPort(instance, service, place));
  }

  /**
   * Retries listening until the port is free. A different port would not do, because the running
   * instance only knows this one.
   */
  #listenLater(instance: string, service: string, place: ServicePlace): void {
    let isWanted = true;
    const retry = async () => {
      const listener = await this.#openPort(instance, service, place).catch(() => null);
      if (!isWanted) listener?.close();
      else if (listener === null) this.#listenLater(instance, service, place);
      else {
        this.#keep(instance, service, listener);
        this.#components.onReopened();
      }
    };
    const cancel = this.#components.clock.startTimer(RETRY_MS, () => void retry());
    const close = () => {
      isWanted = false;
      cancel();
    };
    this.#keep(instance, service, { place, isOpen: false, close });
  }

  #keep(instance: string, service: string, listener: ServiceListener): void {
    const listeners = this.#listeners.get(instance) ?? new Map<string, ServiceListener>();
    this.#listeners.set(instance, listeners);
    listeners.get(service)?.close();
    listeners.set(service, listener);
  }

  async #openPort(
    instance: string,
    service: string,
    place: ServicePlace,
  ): Promise<ServiceListener> {
    const { abort, join, listen, connect, logger } = this.#components;
    let open = 0;
    const listener = await listen(place, (connection, protocol, source) => {
      connection.on('error', () => connection.destroy());
      open += 1;
      this.#connections.add(connection);
      connection.once('close', () => {
        open -= 1;
        this.#connections.delete(connection);
      });
      const opening =
        open > limits.serviceConnections
          ? Promise.reject(new CodedError('limit_reached', `too many connections to ${service}`))
          : connect(instance, service, protocol, dialledPortOf(place, source));
      opening.then(
        (stream) => join(connection, stream),
        (error: unknown) => {
          logger.warn({ instance, service, problem: String(error) }, 'cannot connect to a service');
          abort(connection);
        },
      );
    });
    return { place, isOpen: true, close: () => listener.close() };
  }

  async #save(): Promise<void> {
    const stored = [...this.#listeners].flatMap(([instance, listeners]) => {
      const places = [...listeners].map(([service, { place }]) => [service, place]);
      return places.length === 0 ? [] : [[instance, Object.fromEntries(places)]];
    });
    const text = JSON.stringify(Object.fromEntries(stored));
    await writeWithSpare(this.#components.store, DOCUMENT, new TextEncoder().encode(text));
  }
}

/**
 * Returns the port number that the instance has dialled, if the firewall has kept it. The
 * listener's own port, which the instance finds in its environment, selects the default port.
 */
function dialledPortOf(place: ServicePlace, source?: ConnectionSource): number | undefined {
  const isKept = place.keepsPort && KEPT_PORT_SOURCE.test(source?.address ?? '');
  return isKept && source?.port !== place.port ? source?.port : undefined;
}
