/** Where a replica listens, and the URL by which others reach it. */
import { isServerAddress, parseUrl } from '../../core/base/urls.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { Membership } from '../../core/raft/membership.ts';
import { ownAddress } from './own-address.ts';
import type { Profile } from './profile.ts';

/**
 * Parses `HOST:PORT`, `:PORT` or `[::]:PORT`. Throws `invalid_request` with a message that names
 * the flag.
 */
export function parseListen(text: string, flag = '--listen'): { host: string; port: number } {
  const match = /^(?:\[([0-9a-fA-F:]+)\]|([^:]*)):(\d{1,5})$/.exec(text);
  const port = Number(match?.[3]);
  if (!match || port > 65535)
    throw new CodedError(
      'invalid_request',
      `${flag} ${text}: expected HOST:PORT such as 0.0.0.0:${flag === '--dns' ? 53 : 7443}`,
    );
  return { host: match[1] ?? (match[2] || '0.0.0.0'), port };
}

/**
 * The URL for users, children and other replicas: `publicUrl`, otherwise the first advertised name,
 * otherwise the address on which this replica listens.
 */
export function portUrl(profile: Profile, port: number): string {
  if (profile.publicUrl !== undefined) return profile.publicUrl;
  const { host } = parseListen(profile.listen);
  return urlOf(profile.advertise[0] ?? (isAnyAddress(host) ? ownAddress() : host), port);
}

/** Whether `portUrl` follows the address of the machine, which may change at any time. */
export function followsOwnAddress({ advertise, listen, publicUrl }: Profile): boolean {
  return (
    publicUrl === undefined && advertise.length === 0 && isAnyAddress(parseListen(listen).host)
  );
}

export function urlOf(host: string, port: number): string {
  const bracketed = host.includes(':') && !host.startsWith('[') ? `[${host}]` : host;
  return `https://${bracketed}:${port}`;
}

/** Parses the replica's public URL. Throws `invalid_request` if it is invalid. */
export function parsePublicUrl(text: string): string {
  const url = URL.canParse(text) ? new URL(text) : null;
  if (url && isServerAddress(url.origin) && url.origin === text.replace(/\/$/, ''))
    return url.origin;
  throw new CodedError(
    'invalid_request',
    `--public-url ${text}: expected an address such as https://203.0.113.7:17443`,
  );
}

/**
 * The initial membership until the log contains one: the members of the joined group, or this
 * replica alone. Sorted by id, as in the log.
 */
export function groupOf(profile: Profile): Membership {
  const { uid: id, name, group } = profile;
  if (group) return [...group.replicas].sort((a, b) => (a.id < b.id ? -1 : 1));
  return [{ id, name, url: portUrl(profile, parseListen(profile.listen).port), role: 'voter' }];
}

/** `host` is a name or an address, with or without brackets. */
export function isLoopback(host: string): boolean {
  return /^(localhost|127(\.\d+){3}|\[?::1\]?)$/.test(host);
}

export function isLoopbackUrl(url: string): boolean {
  return isLoopback(parseUrl(url)?.hostname ?? '');
}

export function isAnyAddress(host: string): boolean {
  return host === '0.0.0.0' || host === '::';
}
