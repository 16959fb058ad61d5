/**
 * How the services of a file reach each other. In Docker Compose, a service can reach every port of
 * the services with which it shares a network, without declaring anything. Tendril needs to know
 * which services a service uses, and on which ports.
 */
import { limits } from '../../core/base/limits/limits.ts';
import type { Place } from './place.ts';
import type { DeclaredPort } from './ports.ts';
import type { ComposeService } from './schema.ts';

export interface Neighbour {
  /** The service's name in Tendril. */
  readonly name: string;
  /** The service's name in the Compose file. */
  readonly key: string;
  readonly place: Place;
  readonly service: ComposeService;
  /**
   * The strings in which the service can mention other services: its environment, command and
   * configs.
   */
  readonly texts: readonly string[];
}

/** A service that another one connects to, in the format of `uses` in a service's spec. */
export interface UsedNeighbour {
  readonly service: string;
  readonly names: readonly string[];
  /** The name of a port. Default: the first port. */
  readonly port?: string;
}

/**
 * The ports of databases and brokers, which Compose files rarely list. Taken from the `EXPOSE` of
 * their images.
 */
const KNOWN_PORTS: Readonly<Record<string, number>> = {
  elasticsearch: 9200,
  influxdb: 8086,
  mariadb: 3306,
  memcached: 11211,
  mongo: 27017,
  mosquitto: 1883,
  'eclipse-mosquitto': 1883,
  mysql: 3306,
  nats: 4222,
  postgis: 5432,
  postgres: 5432,
  postgresql: 5432,
  rabbitmq: 5672,
  redis: 6379,
  timescaledb: 5432,
  valkey: 6379,
};

/**
 * Matches a possible host name with an optional port. A name after a single `/` is part of a path,
 * and does not match.
 */
const HOST = /(?<![\w.-]|(?<!\/)\/)([\w.-]+)(?::(\d{1,5})(?![\w.-]))?/g;

/** An occurrence of a host name in one of a service's strings. */
interface Mention {
  readonly by: Neighbour;
  readonly port: number | null;
}

export class Neighbours<Service extends Neighbour> {
  readonly #all: readonly Service[];
  readonly #mentions = new Map<string, Mention[]>();
  /** Services that others name in `depends_on` or `links`. */
  readonly #dependencies: ReadonlySet<string>;

  readonly #links: ReadonlyMap<string, readonly string[]>;
  readonly #names: ReadonlySet<string>;

  constructor(all: readonly Service[]) {
    this.#all = all;
    this.#links = linksOf(all);
    this.#names = new Set(all.map(({ name }) => name));
    this.#dependencies = new Set(all.flatMap(({ service }) => dependenciesOf(service)));
    for (const by of all)
      for (const text of by.texts)
        for (const [, host = '', port] of text.matchAll(HOST)) {
          const known = this.#mentions.get(host) ?? [];
          this.#mentions.set(host, known);
          known.push({ by, port: port === undefined ? null : Number(port) });
        }
  }

  /** Reports missing services and networks, and any start order that Tendril does not honour. */
  checkDependencies(networks: ReadonlySet<string>): void {
    const keys = new Set(this.#all.map(({ key }) => key));
    for (const { place, service } of this.#all) {
      const { depends_on: declared } = service;
      const at = place.at('depends_on');
      for (const name of Array.isArray(declared) ? declared : Object.keys(declared)) {
        const { condition, required } = (Array.isArray(declared) ? {} : declared[name]) ?? {};
        if (required !== false && !keys.has(name)) at.refuse(`there is no service ${name}`);
        if (condition === 'service_completed_successfully')
          at.refuse(`${name} runs to completion: declare it as a task, and remove it here`);
      }
      for (const name of networksOf(service))
        if (name !== 'default' && !networks.has(name))
          place
            .at('networks')
            .refuse(`${name} is not declared: add it to networks at the top of the file`);
    }
    const first = this.#all.find(({ service }) => dependenciesOf(service).length > 0);
    first?.place
      .at('depends_on')
      .note('all services start at the same time, and a program that exits is restarted');
  }

  /** Reports names that have to change, and names that would collide. */
  checkNames(): void {
    const keys = new Map<string, string>();
    for (const { key, name, place, service } of this.#all) {
      const same = keys.get(name);
      if (same !== undefined)
        place.refuse(`${same} and ${key} would both be called ${name}: rename one`);
      keys.set(name, key);
      if (key !== name) place.note(`is called ${name}; other services also find it as ${key}`);
      if (service.container_name !== undefined && service.container_name !== name)
        place.at('container_name').note('only other services can reach the service by this name');
    }
  }

  /** The ports of a service to which the others connect, the most likely one first. */
  usedPortsOf(used: Service, declared: readonly number[]): readonly number[] {
    const named = portsIn(this.#mentionsOf(used).filter(({ by }) => by !== used));
    if (named.length > 0) return named;
    const known = knownPortOf(used.service);
    if (known !== undefined && (declared.length === 0 || declared.includes(known))) return [known];
    if (declared.length === 0 && this.#dependencies.has(used.key))
      used.place.note(
        'other services cannot connect to it, because its port is not known; if they should, add expose: [PORT]',
      );
    return declared.slice(0, 1);
  }

  /**
   * Returns the services to which `user` can connect. `ports` holds the TCP ports of each service.
   */
  usesOf(user: Service, ports: ReadonlyMap<Service, readonly DeclaredPort[]>): UsedNeighbour[] {
    const networks = networksOf(user.service);
    const others = [...ports.keys()].filter(
      (other) => other !== user && networksOf(other.service).some((one) => networks.includes(one)),
    );
    const useOf = (other: Service) => this.#useOf(user, other, ports.get(other) ?? []);
    if (others.length <= limits.usedServices) return others.map(useOf);
    user.place.note(
      `can connect to at most ${limits.usedServices} services: only those in depends_on and those named in its environment, command or configs`,
    );
    const dependencies = dependenciesOf(user.service);
    const isUsed = (other: Service) =>
      dependencies.includes(other.key) || this.#mentionsOf(other).some(({ by }) => by === user);
    return others.filter(isUsed).map(useOf);
  }

  #useOf(user: Service, used: Service, ports: readonly DeclaredPort[]): UsedNeighbour {
    const mentions = this.#mentionsOf(used).filter(({ by }) => by === user);
    const [named, ...more] = portsIn(mentions);
    if (more.length > 0)
      user.place.refuse(
        `connects to ports ${[named, ...more].join(' and ')} of ${used.key}, but a name maps to only one port`,
      );
    const port = ports.find(({ containerPort }) => containerPort === named);
    const isFirst = port === undefined || port === ports[0];
    const names = this.#otherNamesOf(used);
    return { service: used.name, names, ...(!isFirst && { port: port.name }) };
  }

  #mentionsOf(used: Service): Mention[] {
    const hosts = [used.name, ...this.#otherNamesOf(used)];
    return hosts.flatMap((host) => this.#mentions.get(host) ?? []);
  }

  /**
   * The additional names that Docker Compose gives a service. The names of other services take
   * precedence.
   */
  #otherNamesOf({ key, service }: Service): string[] {
    const { container_name, networks = [] } = service;
    const aliases = Array.isArray(networks)
      ? []
      : Object.values(networks).flatMap((network) => network?.aliases ?? []);
    const names = [key, container_name ?? key, ...aliases, ...(this.#links.get(key) ?? [])];
    return [...new Set(names)].filter((name) => !this.#names.has(name));
  }
}

function portsIn(mentions: readonly Mention[]): number[] {
  return [...new Set(mentions.flatMap(({ port }) => port ?? []))];
}

/**
 * Returns the well-known port of the service's image. The registry, path, tag and digest are
 * ignored, so `registry:5000/library/redis:7@sha256:...` counts as `redis`.
 */
function knownPortOf({ image }: ComposeService): number | undefined {
  const [name = ''] = (image.split('/').at(-1) ?? '').split(/[:@]/, 1);
  return Object.hasOwn(KNOWN_PORTS, name) ? KNOWN_PORTS[name] : undefined;
}

function dependenciesOf({ depends_on, links }: ComposeService): string[] {
  const names = Array.isArray(depends_on) ? depends_on : Object.keys(depends_on);
  return [...names, ...links.map((link) => link.split(':', 1)[0] ?? link)];
}

function networksOf({ networks }: ComposeService): readonly string[] {
  const names = Array.isArray(networks) ? networks : Object.keys(networks ?? {});
  return names.length > 0 ? names : ['default'];
}

/** The names that `links: [SERVICE:NAME]` gives services, by service. */
function linksOf(all: readonly Neighbour[]): ReadonlyMap<string, readonly string[]> {
  const names = new Map<string, string[]>();
  for (const link of all.flatMap(({ service }) => service.links)) {
    const [key = '', name] = link.split(':');
    const known = names.get(key) ?? [];
    names.set(key, known);
    if (name !== undefined) known.push(name);
  }
  return names;
}
