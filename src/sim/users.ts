/**
 * The users of self-organising services in a simulated deployment. A user is data: its position, a
 * network of its own, and where DNS has sent it. Once a second it sends a request. Users reach all
 * machines, whatever happens to the links between orchestrators and nodes.
 */
import { must } from '../core/base/assert.ts';
import { networkOf } from '../core/base/networks.ts';
import { distanceKm } from '../core/capacity/geo.ts';
import type { ServiceDirectory } from '../core/model/spec/self-organising.ts';
import type { Position } from '../core/model/spec/service.ts';
import type { Clock } from '../ports/clock.ts';
import type { UserConnections, UserRoundTrip } from '../ports/latency-probe.ts';
import { chooseDestination } from '../services/self-organising/core/choose-destination.ts';
import type { NodeMachine, OrchestratorMachine } from './node-machine.ts';

const REQUEST_EACH_MS = 1_000;
/** The lifetime of an answer of the DNS server. */
const TTL_MS = 5_000;

export interface UsersComponents {
  readonly clock: Clock;
  /** The orchestrators with a DNS server. The first one is asked first. */
  readonly nameServers: () => readonly OrchestratorMachine[];
  readonly nodeAt: (address: string) => NodeMachine | undefined;
  readonly fail: (error: unknown) => void;
}

/** The round trip between a user and an instance. */
export interface RoundTripModel {
  readonly lastMileMs: number;
  readonly msPerKm: number;
}

export class User {
  readonly service: string;
  readonly address: string;
  position: Position;
  /** The last answer of DNS. */
  destination: { readonly node: NodeMachine | undefined; readonly port: number } | null = null;
  nextQueryMs = 0;
  /** The name servers that have not answered in a row. */
  silentServers = 0;
  /** Of the last request. Null: no instance has answered. */
  latencyMs: number | null = null;

  constructor(service: string, address: string, position: Position) {
    this.service = service;
    this.address = address;
    this.position = position;
  }
}

export class SimulatedUsers {
  readonly all: User[] = [];
  roundTrip: RoundTripModel = { lastMileMs: 2, msPerKm: 0.02 };
  readonly #components: UsersComponents;
  readonly #byNetwork = new Map<string, User>();
  /** The requests of the last second, by the address and port of their instance. */
  #requests = new Map<string, UserRoundTrip[]>();
  /** Those that were read in this second. */
  readonly #directories = new Map<string, ServiceDirectory | null>();

  constructor(components: UsersComponents) {
    this.#components = components;
  }

  add(service: string, position: Position): User {
    const number = this.all.length;
    if (number === 0)
      this.#components.clock.startTimer(REQUEST_EACH_MS, () => this.#secondPassed());
    const address = `20.${number >> 8}.${number & 255}.1`;
    const user = new User(service, address, position);
    this.all.push(user);
    this.#byNetwork.set(must(networkOf(address), 'a network'), user);
    return user;
  }

  positionOf(network: string): Position | null {
    return this.#byNetwork.get(network)?.position ?? null;
  }

  /** What the kernel of a node knows about the connections to these ports. */
  connectionsTo(address: string, ports: readonly number[]): UserConnections {
    const roundTrips = ports.flatMap((port) => this.#requests.get(`${address}:${port}`) ?? []);
    return { connected: roundTrips.map((one) => one.address), roundTrips };
  }

  #secondPassed(): void {
    const { clock } = this.#components;
    this.#directories.clear();
    this.#requests = new Map();
    for (const user of this.all) {
      if (clock.nowMs() >= user.nextQueryMs) this.#ask(user);
      user.latencyMs = this.#request(user);
    }
    clock.startTimer(REQUEST_EACH_MS, () => this.#secondPassed());
  }

  /** A server that is down costs a second. One without an instance costs nothing. */
  #ask(user: User): void {
    const { clock, nameServers, nodeAt } = this.#components;
    const servers = nameServers();
    for (const server of servers.slice(user.silentServers % servers.length)) {
      if (!server.isReady) {
        user.silentServers += 1;
        return;
      }
      const directory = this.#directoryOf(server, user);
      const chosen = directory && chooseDestination(directory, user);
      if (!chosen) continue;
      const { address, port } = chosen.destination;
      user.destination = { node: nodeAt(address), port };
      user.nextQueryMs = clock.nowMs() + TTL_MS;
      break;
    }
    user.silentServers = 0;
  }

  #directoryOf(server: OrchestratorMachine, { position, service }: User): ServiceDirectory | null {
    const key = `${server.name} ${service}`;
    const known = this.#directories.get(key);
    if (known !== undefined) return known;
    const driver = must(server.driver, `${server.name} runs`);
    const directory = driver.core.directoryOf(service, server.clock.nowMs());
    this.#directories.set(key, directory);
    if (directory?.startsOnDemand)
      driver
        .submit({ type: 'wakeService', name: service, near: position })
        .catch((error) => this.#components.fail(error));
    return directory;
  }

  #request({ address, destination, position }: User): number | null {
    const { node, port = 0 } = destination ?? {};
    const instance = node?.host.instanceAt(port);
    if (!node || !instance || !node.host.isAnswering(instance)) return null;
    const { lastMileMs, msPerKm } = this.roundTrip;
    const km = node.init.position ? distanceKm(position, node.init.position) : 0;
    const latencyMs = lastMileMs + km * msPerKm;
    const key = `${node.name}:${port}`;
    const requests = this.#requests.get(key) ?? [];
    this.#requests.set(key, requests);
    requests.push({ address, latencyMs });
    return latencyMs;
  }
}
