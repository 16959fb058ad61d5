/**
 * Answers queries for one zone:
 *
 *   SERVICE.ZONE               A, AAAA   the instance for this user
 *   _PORT._tcp.SERVICE.ZONE    SRV       the same, with its port
 *   INSTANCE.SERVICE.ZONE      A, AAAA   one instance, the target of an SRV record
 *   _acme-challenge.ZONE       TXT       pending DNS-01 challenges, also below other labels
 *   ZONE                       SOA, NS
 *   REPLICA.ns.ZONE            A, AAAA   a replica of the orchestrator
 *
 * Outside the namespace `default`, SERVICE is `NAME.NAMESPACE`. A service may also be called `ns`,
 * in which case `ns.ZONE` refers to that service.
 */
import type { Answer, Question, RecordType } from 'dns-packet';
import { DEFAULT_NAMESPACE, FULL_NAME_PATTERN, fullName } from '../../core/base/namespaces.ts';
import type { Destination, ServiceDirectory } from '../../core/model/spec/self-organising.ts';
import { locateUser, type UserPositions } from '../../ports/user-positions.ts';
import {
  chooseDestination,
  type QueryingUser,
} from '../../services/self-organising/core/choose-destination.ts';
import {
  addressRecords,
  authorityRecord,
  type DnsRecords,
  emptyResponse,
  type NameServer,
  portRecords,
  SERVER_TTL_SECONDS,
  serverRecords,
} from './records.ts';
import type { DnsResponse } from './wire.ts';

export interface ZoneServices {
  isKnown(service: string): boolean;
  /** Whether a service of this namespace is declared or runs here. */
  hasNamespace(namespace: string): boolean;
  /**
   * Locates the instances of a known service. May start an instance for this user and wait for it.
   * Rejects if this replica cannot tell where they are.
   */
  directoryFor(service: string, user: QueryingUser): Promise<ServiceDirectory>;
}

export interface DnsZoneComponents {
  readonly services: ZoneServices;
  readonly positions: UserPositions | null;
  readonly nameServers: () => readonly NameServer[];
  /** Whether this orchestrator has a parent, which may have services that are unknown here. */
  readonly hasParent: () => boolean;
  /** The responses to pending DNS-01 challenges. Null if another server may know better. */
  readonly challenges: () => readonly string[] | null;
}

export class DnsZone {
  readonly #components: DnsZoneComponents;
  readonly #name: string;

  /** `name`: the zone in lower case, without a trailing dot. */
  constructor(components: DnsZoneComponents, name: string) {
    this.#components = components;
    this.#name = name;
  }

  /**
   * Answers one question. `user` is the address of the client, or of the user on whose behalf a
   * resolver asks. Rejects if `directoryFor` rejects.
   */
  answer(question: Question, user: string): Promise<DnsResponse> | DnsResponse {
    const { type } = question;
    const name = question.name.toLowerCase();
    const isOurs = name === this.#name || name.endsWith(`.${this.#name}`);
    if (!isOurs || type === 'AXFR' || type === 'IXFR') return emptyResponse('REFUSED');
    const labels = name.slice(0, -this.#name.length).split('.').filter(Boolean);
    if (labels.length === 0) return this.#aboutZone(type);
    if (labels[0] === '_acme-challenge') return this.#aboutChallenges(question);
    const { below, service } = this.#findService(labels);
    if (service === 'ns') {
      const server = this.#components.nameServers().find((one) => one.name === below);
      if (server)
        return this.#found(addressRecords(question.name, type, server.host, SERVER_TTL_SECONDS));
    }
    if (!FULL_NAME_PATTERN.test(service)) return this.#notFound();
    if (!this.#components.services.isKnown(service)) {
      // `ns.ZONE` and `NAMESPACE.ZONE` must exist, because resolvers query them while resolving
      // longer names.
      if (below === '' && (service === 'ns' || this.#components.services.hasNamespace(service)))
        return this.#found([]);
      return this.#components.hasParent() ? emptyResponse('SERVFAIL') : this.#notFound();
    }
    const recordsOf = this.#recordsOf(question, service, below);
    return recordsOf ? this.#forUser(service, user, recordsOf) : this.#found([]);
  }

  /**
   * Splits a name into the service and the labels before it. The service is named by the last two
   * labels or, in the namespace `default`, by the last one.
   */
  #findService(labels: readonly string[]): { readonly service: string; readonly below: string } {
    const full = fullName(labels.slice(-2).join('.'), DEFAULT_NAMESPACE);
    const isFull =
      labels.length > 1 &&
      labels.at(-1) !== 'ns' &&
      FULL_NAME_PATTERN.test(full) &&
      this.#components.services.isKnown(full);
    if (isFull) return { service: full, below: labels.slice(0, -2).join('.') };
    return { service: labels.at(-1) ?? '', below: labels.slice(0, -1).join('.') };
  }

  /** All hosts share the record, because a CA accepts any value that matches (RFC 8555, 8.4). */
  #aboutChallenges({ name, type }: Question): DnsResponse {
    const values = type === 'TXT' ? this.#components.challenges() : [];
    if (values === null) return emptyResponse('SERVFAIL');
    return this.#found(values.map((data) => ({ type: 'TXT', name, ttl: 1, data })));
  }

  #aboutZone(type: RecordType): DnsResponse {
    const servers = this.#components.nameServers();
    if (type === 'NS')
      return { ...emptyResponse('NOERROR'), ...serverRecords(this.#name, servers) };
    return this.#found(type === 'SOA' ? [authorityRecord(this.#name, servers)] : []);
  }

  /**
   * Returns a function that builds a destination's records for the query. Null if no destination
   * has such records.
   */
  #recordsOf(
    { name, type }: Question,
    service: string,
    below: string,
  ): ((destination: Destination) => DnsRecords) | null {
    const [, port, protocol] = /^_([^.]+)\._(tcp|udp)$/.exec(below) ?? [];
    if (port !== undefined && type === 'SRV')
      return (destination) =>
        portRecords(name, `${labelsOf(destination)}.${service}.${this.#name}`, {
          address: destination.address,
          port: portOf(destination, port, protocol),
        });
    // `_tcp.SERVICE` must exist even though it has no records, because resolvers query it while
    // resolving the full SRV name.
    if (below.startsWith('_') || (type !== 'A' && type !== 'AAAA')) return null;
    return (destination) => ({
      answers:
        below === '' || below === labelsOf(destination)
          ? addressRecords(name, type, destination.address)
          : [],
      additionals: [],
    });
  }

  async #forUser(
    service: string,
    address: string,
    recordsOf: (destination: Destination) => DnsRecords,
  ): Promise<DnsResponse> {
    const user = locateUser(address, this.#components.positions);
    const directory = await this.#components.services.directoryFor(service, user);
    // With no instance to offer, return SERVFAIL so that resolvers try the zone's next server
    // instead of caching an empty response. Per-site services are exempt, because the next server
    // would return another site's instance.
    if (directory.destinations.length === 0 && !directory.published && !directory.staysInSite)
      return emptyResponse('SERVFAIL');
    const hasRecords = (destination: Destination) => recordsOf(destination).answers.length > 0;
    const chosen = chooseDestination(directory, user, hasRecords);
    return chosen
      ? { ...emptyResponse('NOERROR'), ...recordsOf(chosen.destination), isForNetwork: true }
      : this.#found([]);
  }

  #notFound(): DnsResponse {
    return { ...this.#found([]), rcode: 'NXDOMAIN' };
  }

  /** An empty `answers` means that the name exists but has no records of this type. */
  #found(answers: readonly Answer[]): DnsResponse {
    const authority = () => authorityRecord(this.#name, this.#components.nameServers());
    return {
      ...emptyResponse('NOERROR'),
      answers,
      authorities: answers.length === 0 ? [authority()] : [],
    };
  }
}

/**
 * Converts an instance id to DNS labels. Colons and underscores become hyphens, because resolvers
 * reject host names that contain them, and an instance at another site is identified by
 * ADDRESS:PORT.
 */
function labelsOf({ instance }: Destination): string {
  return instance.replace(/[:_]/g, '-');
}

/** Null if the instance has no such port. */
function portOf({ port, ports }: Destination, name: string, protocol = 'tcp'): number | null {
  if (ports === undefined) return protocol === 'tcp' ? port : null;
  return ports.find((one) => one.name === name && one.protocol === protocol)?.port ?? null;
}
