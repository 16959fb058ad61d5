/**
 * The network of a user is the first 24 bits of an IPv4 address, or the first 56 of an IPv6
 * address. DNS resolvers reveal no more about the client (RFC 7871, section 11.1).
 */

const IPV4_BITS = 24;
const IPV6_BITS = 56;
const IPV4_MAPPED = /^::ffff:(\d+\.\d+\.\d+\.\d+)$/i;

/** Matches a user's network, such as `10.1.2.0/24` or `2001:db8:1:200::/56`. */
export const NETWORK_PATTERN =
  /^(?:\d{1,3}\.\d{1,3}\.\d{1,3}\.0\/24|[0-9a-f]{0,4}(?::[0-9a-f]{0,4}){1,7}\/56)$/;

/** The network of a user's address, or null if the address is invalid. */
export function networkOf(address: string): string | null {
  const bytes = addressBytes(address);
  if (bytes === null) return null;
  if (bytes.length === 4) return `${bytes[0]}.${bytes[1]}.${bytes[2]}.0/${IPV4_BITS}`;
  const groups = [0, 2, 4, 6].map((at) => {
    const low = at === 6 ? 0 : (bytes[at + 1] ?? 0);
    return ((bytes[at] ?? 0) * 256 + low).toString(16);
  });
  while (groups.length > 0 && groups.at(-1) === '0') groups.pop();
  return `${groups.join(':')}::/${IPV6_BITS}`;
}

/**
 * Returns the first host address of a network, such as `172.17.0.1` for `172.17.0.0/16`, or null if
 * the network is invalid.
 */
export function firstAddressOf(network: string): string | null {
  const bytes = addressBytes(network.replace(/\/\d+$/, ''));
  return bytes && addressText([...bytes.slice(0, -1), (bytes.at(-1) ?? 0) + 1]);
}

/** The 4 or 16 bytes of an address. An IPv4-mapped IPv6 address counts as IPv4. */
export function addressBytes(text: string): readonly number[] | null {
  const address = IPV4_MAPPED.exec(text)?.[1] ?? text;
  return address.includes(':') ? ipv6Bytes(address) : ipv4Bytes(address);
}

/** Formats 4 or 16 bytes as an address (RFC 5952). An IPv4-mapped IPv6 address counts as IPv4. */
export function addressText(bytes: ArrayLike<number>): string {
  if (bytes.length === 4) return `${bytes[0]}.${bytes[1]}.${bytes[2]}.${bytes[3]}`;
  const groups = Array.from({ length: 8 }, (_, at) =>
    ((bytes[2 * at] ?? 0) * 256 + (bytes[2 * at + 1] ?? 0)).toString(16),
  );
  const text = groups.join(':');
  if (text.startsWith('0:0:0:0:0:ffff:')) return addressText(Array.from(bytes).slice(12));
  const zeros = (text.match(/\b0(?::0)+\b/g) ?? []).reduce(longerText, '');
  if (zeros === '') return text;
  const [before = '', ...after] = `:${text}:`.split(`:${zeros}:`);
  return `${before.slice(1)}::${after.join(`:${zeros}:`).slice(0, -1)}`;
}

function longerText(a: string, b: string): string {
  return b.length > a.length ? b : a;
}

function ipv4Bytes(text: string): readonly number[] | null {
  const parts = text.split('.');
  if (parts.length !== 4 || !parts.every((part) => /^\d{1,3}$/.test(part))) return null;
  const bytes = parts.map(Number);
  return bytes.every((byte) => byte <= 255) ? bytes : null;
}

function ipv6Bytes(text: string): readonly number[] | null {
  const [head = '', tail, ...rest] = text.replace(/%.*/s, '').split('::');
  if (rest.length > 0) return null;
  const before = groupsOf(head);
  const after = tail === undefined ? [] : groupsOf(tail);
  if (before === null || after === null) return null;
  const missing = 8 - before.length - after.length;
  if (tail === undefined ? missing !== 0 : missing < 1) return null;
  const groups = [...before, ...new Array<number>(missing).fill(0), ...after];
  return groups.flatMap((group) => [group >> 8, group & 255]);
}

function groupsOf(text: string): number[] | null {
  if (text === '') return [];
  const parts = text.split(':');
  return parts.every((part) => /^[0-9a-f]{1,4}$/i.test(part))
    ? parts.map((part) => Number.parseInt(part, 16))
    : null;
}

/**
 * Whether the address is reachable only within a private network: an RFC 1918, RFC 6598, RFC 4193,
 * loopback or link-local address.
 */
export function isPrivateAddress(address: string): boolean {
  const bytes = addressBytes(address);
  if (bytes === null) return false; // a host name
  const [a = 0, b = 0] = bytes;
  if (bytes.length === 4)
    return (
      a === 10 ||
      a === 127 ||
      (a === 172 && b >= 16 && b < 32) ||
      (a === 192 && b === 168) ||
      (a === 169 && b === 254) ||
      (a === 100 && b >= 64 && b < 128)
    );
  const isLoopback = bytes.slice(0, 15).every((byte) => byte === 0) && bytes[15] === 1;
  return isLoopback || (a & 0xfe) === 0xfc || (a === 0xfe && (b & 0xc0) === 0x80);
}
