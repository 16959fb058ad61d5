/** The settings of the DNS server: the options `--dns` and `--dns-zone`, and their stored form. */
import * as z from 'zod/mini';
import { CodedError } from '../../../core/model/errors.ts';
import { parseListen } from '../../../server/up/listen.ts';

export const dnsSettingsSchema = z.object({
  /** The listen address, as `ADDRESS:PORT`. */
  listen: z.string(),
  /** The DNS zone, in lower case and without a trailing dot. */
  zone: z.string(),
});
export type DnsSettings = z.output<typeof dnsSettingsSchema>;

export interface DnsFlags {
  /** False for `--no-dns`. */
  readonly dns?: string | false;
  readonly dnsZone?: string;
}

/**
 * Leaves space for an instance name before the zone, since a full name has at most 253 characters.
 */
const ZONE =
  /^(?=.{1,100}$)[a-z0-9_]([a-z0-9_-]{0,61}[a-z0-9_])?(\.[a-z0-9_]([a-z0-9_-]{0,61}[a-z0-9_])?)*$/;

/**
 * Parses the DNS flags. Returns null if they turn the server off, and undefined if none was given.
 * Throws `invalid_request`.
 */
export function parseDnsFlags({
  dns: listen,
  dnsZone,
}: DnsFlags): Partial<DnsSettings> | null | undefined {
  if (listen === false) return null;
  if (listen === undefined && dnsZone === undefined) return undefined;
  if (listen !== undefined) parseListen(listen, '--dns');
  const zone = dnsZone?.toLowerCase().replace(/\.$/, '');
  if (zone !== undefined && !ZONE.test(zone))
    throw new CodedError(
      'invalid_request',
      `--dns-zone ${dnsZone}: expected a domain such as edge.example.org`,
    );
  return { ...(listen !== undefined && { listen }), ...(zone !== undefined && { zone }) };
}

/**
 * Merges the requested DNS settings into the stored ones. Returns undefined if there is no DNS
 * server. Throws `invalid_request`.
 */
export function settleDns(
  requested: Partial<DnsSettings> | null | undefined,
  stored: DnsSettings | undefined,
): DnsSettings | undefined {
  if (requested === null) return undefined;
  const { listen, zone } = { ...stored, ...requested };
  if (listen !== undefined && zone !== undefined) return { listen, zone };
  if (listen === undefined && zone === undefined) return undefined;
  throw new CodedError(
    'invalid_request',
    '--dns and --dns-zone must be used together: --dns 203.0.113.7:53 --dns-zone edge.example.org',
  );
}
