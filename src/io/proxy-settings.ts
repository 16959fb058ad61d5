/**
 * Chooses the HTTP proxy for a destination from `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY`
 * (ADR 0008). No standard defines these variables, so the rules follow Go's, which Docker and K3s
 * apply on the same machine.
 */
import { BlockList, isIP } from 'node:net';
import { withoutBrackets } from '../core/base/urls.ts';

export interface HostAndPort {
  /** A name or an address, without brackets. */
  readonly host: string;
  readonly port: number;
}

export interface HttpProxy extends HostAndPort {
  /** The host and port, for messages. Never contains the password. */
  readonly name: string;
  /** The value of the `Proxy-Authorization` header, if the variable has a user. */
  readonly authorization: string | null;
}

/** The proxy is misconfigured, unreachable or has refused. The message says what to do. */
export class ProxyError extends Error {}

const LOOPBACK = 'localhost,127.0.0.0/8,::1';

/**
 * Returns null for a direct connection. Throws a `ProxyError` if the variable is invalid, because
 * silently connecting directly would hide the mistake or bypass a policy.
 */
export function findProxy(
  scheme: 'http' | 'https',
  to: HostAndPort,
  environment: NodeJS.ProcessEnv = process.env,
): HttpProxy | null {
  const read = (name: string) => environment[name] || environment[name.toLowerCase()] || '';
  const variable = `${scheme.toUpperCase()}_PROXY`;
  const value = read(variable).trim();
  if (value === '') return null;
  return isHostListed(`${LOOPBACK},${read('NO_PROXY')}`, to) ? null : parseProxy(variable, value);
}

/** `list` has the syntax of `NO_PROXY`. */
export function isHostListed(list: string, to: HostAndPort): boolean {
  return list.split(/[\s,]/).some((entry) => covers(entry.toLowerCase(), to));
}

function parseProxy(variable: string, value: string): HttpProxy {
  const text = value.includes('://') ? value : `http://${value}`;
  const url = URL.canParse(text) ? new URL(text) : null;
  // The value may contain a password, so the message does not repeat it.
  if (url?.protocol !== 'http:' || url.pathname !== '/' || url.search || url.hash)
    throw new ProxyError(
      `${variable} is not of the form http://[USER:PASSWORD@]HOST:PORT; percent-encode special characters in the password`,
    );
  const credentials = `${url.username}:${url.password}`.replace(/%[\da-f]{2}/gi, (encoded) =>
    String.fromCharCode(Number.parseInt(encoded.slice(1), 16)),
  );
  return {
    host: withoutBrackets(url.hostname),
    port: Number(url.port || 80),
    name: url.host,
    authorization:
      url.username === '' ? null : `Basic ${Buffer.from(credentials, 'latin1').toString('base64')}`,
  };
}

/** Whether one entry of `NO_PROXY` applies. Names are compared as written, and never resolved. */
function covers(entry: string, { host, port }: HostAndPort): boolean {
  if (entry === '*') return true;
  const colon = isIP(entry) || entry.includes('/') ? -1 : entry.search(/:\d{1,5}$/);
  if (colon >= 0 && Number(entry.slice(colon + 1)) !== port) return false;
  const pattern = withoutBrackets(colon >= 0 ? entry.slice(0, colon) : entry);
  if (isIP(host)) return isInNetwork(host, pattern);
  const name = host.toLowerCase().replace(/\.$/, '');
  const domain = pattern.replace(/^\*?\./, '');
  return domain !== '' && (name.endsWith(`.${domain}`) || name === pattern);
}

/** `network` is an address or a CIDR range. Anything else contains no address. */
function isInNetwork(address: string, network: string): boolean {
  const [base = '', length] = network.split('/');
  const familyOf = (one: string) => (isIP(one) === 4 ? 'ipv4' : 'ipv6');
  const lengthMax = isIP(base) === 4 ? 32 : 128;
  const prefix = length === undefined ? lengthMax : Number.parseInt(length, 10);
  if (!isIP(base) || !(prefix >= 0 && prefix <= lengthMax)) return false;
  const list = new BlockList();
  list.addSubnet(base, prefix, familyOf(base));
  return list.check(address, familyOf(address));
}
