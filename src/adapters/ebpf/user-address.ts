import { addressText } from '../../core/base/networks.ts';

export const AF_INET = 2;

/** Formats an address from the kernel as a string. */
export function userAddress(family: number, bytes: Buffer, at: number): string {
  return addressText(bytes.subarray(at, at + (family === AF_INET ? 4 : 16)));
}
