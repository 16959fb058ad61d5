/** Builds the records and responses of the zone. */
import type { Answer, RecordType } from 'dns-packet';
import { addressBytes, addressText } from '../../core/base/networks.ts';
import { DNS_TTL_MS } from '../../core/model/messages/handover.ts';
import type { DnsResponse, Rcode } from './wire.ts';

const TTL_SECONDS = DNS_TTL_MS / 1_000;
/** The TTL of the replicas' names, which seldom change. */
export const SERVER_TTL_SECONDS = 300;
const HOST_NAME = /^(?=.{1,253}$)[a-z0-9_-]{1,63}(\.[a-z0-9_-]{1,63})*$/i;

export interface NameServer {
  /** The name of the replica. */
  readonly name: string;
  /** An address or a host name. */
  readonly host: string;
}

export type DnsRecords = Pick<DnsResponse, 'answers' | 'additionals'>;

/** A response without records. */
export function emptyResponse(rcode: Rcode): DnsResponse {
  return { rcode, answers: [], authorities: [], additionals: [], isForNetwork: false };
}

/**
 * The A or AAAA record of a host, if its address is of the requested type. For a host name, returns
 * a CNAME record.
 */
export function addressRecords(
  name: string,
  type: RecordType,
  host: string,
  ttl = TTL_SECONDS,
): readonly Answer[] {
  const bytes = addressBytes(host);
  if (bytes === null) return HOST_NAME.test(host) ? [{ type: 'CNAME', name, ttl, data: host }] : [];
  const own = bytes.length === 4 ? 'A' : 'AAAA';
  return type === own ? [{ type: own, name, ttl, data: addressText(bytes) }] : [];
}

/**
 * Builds the SRV record for an instance's port, or no records if `port` is null. The record points
 * to the node's host name or, if the node has only an IP address, to `target`, the DNS name of the
 * instance.
 */
export function portRecords(
  name: string,
  target: string,
  { address, port }: { readonly address: string; readonly port: number | null },
): DnsRecords {
  if (port === null) return { answers: [], additionals: [] };
  const isNamed = addressBytes(address) === null;
  const data = { priority: 0, weight: 0, port, target: isNamed ? address : target };
  return {
    answers: [{ type: 'SRV', name, ttl: TTL_SECONDS, data }],
    additionals: isNamed ? [] : bothAddresses(target, address),
  };
}

export function serverRecords(zone: string, servers: readonly NameServer[]): DnsRecords {
  const ttl = SERVER_TTL_SECONDS;
  return {
    answers: servers.map((one) => ({ type: 'NS', name: zone, ttl, data: nameOf(one, zone) })),
    additionals: servers
      .filter(({ host }) => addressBytes(host) !== null)
      .flatMap((one) => bothAddresses(nameOf(one, zone), one.host, ttl)),
  };
}

function bothAddresses(name: string, host: string, ttl = TTL_SECONDS): readonly Answer[] {
  return [...addressRecords(name, 'A', host, ttl), ...addressRecords(name, 'AAAA', host, ttl)];
}

function nameOf({ name, host }: NameServer, zone: string): string {
  return addressBytes(host) === null ? host : `${name}.ns.${zone}`;
}

/** The SOA record. `minimum` is how long resolvers cache that a name or a type does not exist. */
export function authorityRecord(zone: string, servers: readonly NameServer[]): Answer {
  const [first] = servers;
  return {
    type: 'SOA',
    name: zone,
    ttl: TTL_SECONDS,
    data: {
      mname: first ? nameOf(first, zone) : zone,
      rname: `hostmaster.${zone}`,
      serial: 1, // no server copies the zone
      refresh: 3_600,
      retry: 600,
      expire: 86_400,
      minimum: TTL_SECONDS,
    },
  };
}
