/**
 * Checks the address that a node announces. `--address` may be that of a NAT or a load balancer, so
 * it is missed only if the machine has had it before. That fact is stored, because a machine
 * usually gets a new address at a boot.
 */
import type { Store } from '../../../ports/store.ts';

const DOCUMENT = 'own-address';
/** Loopback, and what a machine assigns to itself without DHCP. */
const UNUSABLE = /^(127\.|169\.254\.)/;

export interface AddressCheckComponents {
  readonly store: Store;
  readonly listOwn: () => readonly string[];
  /** Whether the whole deployment is meant to stay on this machine. */
  readonly isLocalOnly: () => boolean;
}

/** Returns a function that describes what is wrong with the announced address, or returns null. */
export async function openAddressCheck(
  { isLocalOnly, listOwn, store }: AddressCheckComponents,
  isFixed: boolean,
): Promise<(address: string) => string | null> {
  if (!isFixed)
    return (address) =>
      UNUSABLE.test(address) && !isLocalOnly() ? 'the node has no usable network address' : null;
  const stored = await store.read(DOCUMENT).catch(() => null);
  let known = stored && new TextDecoder().decode(stored);
  return (address) => {
    if (!listOwn().includes(address))
      return address === known ? `the machine no longer has its fixed address ${address}` : null;
    // A disk that fails has a condition of its own.
    if (address !== known)
      store.write(DOCUMENT, new TextEncoder().encode(address)).catch(() => undefined);
    known = address;
    return null;
  };
}
