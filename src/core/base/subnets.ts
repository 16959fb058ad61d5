/** IPv4 and IPv6 subnets in CIDR notation, such as `172.28.0.0/16`. */
import { addressBytes } from './networks.ts';

/**
 * Returns the prefix of a subnet as a string of bits, after a character for the address family. An
 * address without a length is a subnet of one address. Null if the string is neither.
 */
function prefixOf(subnet: string): string | null {
  const [, address = '', written] = /^([0-9a-fA-F:.]+)(?:\/(\d{1,3}))?$/.exec(subnet) ?? [];
  const bits = addressBytes(address)?.map((byte) => byte.toString(2).padStart(8, '0'));
  if (bits === undefined || address.includes(':') !== (bits.length === 16)) return null;
  const length = written === undefined ? bits.length * 8 : Number(written);
  if (length > bits.length * 8) return null;
  return `${bits.length === 4 ? '4' : '6'}${bits.join('').slice(0, length)}`;
}

export function isSubnet(text: string): boolean {
  return text.includes('/') && prefixOf(text) !== null;
}

export function isAddress(text: string): boolean {
  return !text.includes('/') && prefixOf(text) !== null;
}

/** Whether the address or subnet `inner` lies within `outer`. False if either is invalid. */
export function subnetContains(outer: string, inner: string): boolean {
  const prefix = prefixOf(outer);
  return prefix !== null && prefixOf(inner)?.startsWith(prefix) === true;
}

export function subnetsOverlap(one: string, other: string): boolean {
  return subnetContains(one, other) || subnetContains(other, one);
}
