/** The floating address, and the link-local addresses by which the boxes need no DHCP server. */
import { addressBytes } from '../../../core/base/networks.ts';
import type { BoxId } from './rules.ts';

export const BOX_IDS = 32 * 254;
export const LAN_PREFIX = 19;

/** In 169.254.64.0/19, on the LAN. */
export function lanAddressOf(box: BoxId): string {
  return `169.254.${64 + Math.floor(box / 254)}.${1 + (box % 254)}`;
}

/** In 169.254.96.0/19, inside WireGuard or on the cable. */
export function mirrorAddressOf(box: BoxId): string {
  return lanAddressOf(box + BOX_IDS);
}

export function withoutPrefix(address: string): string {
  return address.replace(/\/\d{1,2}$/, '');
}

function parse(cidr: string): { readonly network: number; readonly host: number; size: number } {
  const size = 2 ** (32 - Number(/\/(\d{1,2})$/.exec(cidr)?.[1]));
  const bytes = addressBytes(withoutPrefix(cidr));
  const value = bytes?.length === 4 ? bytes.reduce((sum, byte) => sum * 256 + byte) : Number.NaN;
  return { network: Math.floor(value / size), host: value % size, size };
}

/** Whether `cidr` names one host of an IPv4 network, such as `192.168.1.10/24`. */
export function isHostAddress(cidr: string): boolean {
  const { host, size } = parse(cidr);
  return !cidr.includes(':') && size <= 2 ** 24 && host > 0 && host < size - 1;
}

export function isSameNetwork(cidr: string, other: string): boolean {
  const [one, two] = [parse(cidr), parse(other)];
  return one.network === two.network && one.size === two.size;
}
