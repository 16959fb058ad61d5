/**
 * The header that tells a program the address of its user: version 2 of the PROXY protocol of
 * HAProxy (https://www.haproxy.org/download/1.8/doc/proxy-protocol.txt, section 2.2).
 */
import { addressBytes } from '../../../core/base/networks.ts';

export interface SocketAddress {
  readonly address: string;
  readonly port: number;
}

const SIGNATURE = [0x0d, 0x0a, 0x0d, 0x0a, 0x00, 0x0d, 0x0a, 0x51, 0x55, 0x49, 0x54, 0x0a];
const LOCAL = 0x20;
const PROXY = 0x21;
const TCP4 = 0x11;
const TCP6 = 0x21;

/** The first byte of the header. No TLS connection begins with it. */
export const [PROXY_HEADER_START = 0] = SIGNATURE;
/** The size of the header's fixed part, whose last two bytes give the length of the rest. */
export const PROXY_HEADER_FIXED = SIGNATURE.length + 4;

/** Builds the PROXY protocol header for a connection from `user` to the address `to`. */
export function proxyHeader(user: SocketAddress, to: SocketAddress): Uint8Array {
  const [source, target] = [user, to].map(({ address }) => addressBytes(address));
  // Fall back to the LOCAL command, which tells the program to use the connection's own addresses.
  if (!source || source.length !== target?.length)
    return Uint8Array.of(...SIGNATURE, LOCAL, 0, 0, 0);
  const ports = [user, to].flatMap(({ port }) => [port >> 8, port & 0xff]);
  const addresses = [...source, ...target, ...ports];
  const family = source.length === 4 ? TCP4 : TCP6;
  return Uint8Array.of(...SIGNATURE, PROXY, family, 0, addresses.length, ...addresses);
}
