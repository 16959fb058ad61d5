/** The names and addresses of an orchestrator, which its certificate lists. */
import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { hostname, networkInterfaces } from 'node:os';
import { limits } from '../../core/base/limits/limits.ts';

const HOST_NAME = /^[A-Za-z0-9]([A-Za-z0-9._-]{0,251}[A-Za-z0-9])?$/;

/**
 * Whether the string is a host name or an address. Anything else could have a different meaning in
 * a certificate.
 */
export function isServerName(text: string): boolean {
  return isIP(text) !== 0 || HOST_NAME.test(text);
}

/**
 * Returns the host names and addresses for the certificate. `advertised` comes first, so that the
 * operator's names are kept if the list is truncated.
 */
export function serverNames(advertised: readonly string[] = []): readonly string[] {
  const addresses = Object.values(networkInterfaces()).flatMap((list) =>
    (list ?? []).map(({ address }) => address),
  );
  const all = [...advertised, 'localhost', '127.0.0.1', '::1', hostname(), ...addresses];
  return [...new Set(all.filter(isServerName))].slice(0, limits.certificateNames);
}

/**
 * Whether the current certificate lists all the names, in which case a restart needs no new one.
 */
export function coversNames(certificatePem: string, names: readonly string[]): boolean {
  const certificate = new X509Certificate(certificatePem);
  return names.every(
    (name) => (isIP(name) ? certificate.checkIP(name) : certificate.checkHost(name)) !== undefined,
  );
}
