/**
 * Chooses the subnets and gateways that Docker would choose, so that a request can state them.
 *
 * Docker before 24 removes a network in several transactions, and one of them stores the network
 * without its allocated addresses. After a crash at that point, every start looks there for each
 * gateway that the creation request left open, and panics (moby/moby#45057, `reservePools`). If the
 * request stated all gateways, the engine starts and completes the removal.
 */
import { addressBytes, addressText } from '../../../core/base/networks.ts';
import { subnetContains } from '../../../core/base/subnets.ts';
import type { NetworkSpec } from '../../../core/model/spec/container-networks.ts';

export type SubnetSpec = NonNullable<NetworkSpec['subnets']>[number];

/** An entry of `default-address-pools`: `Base` is divided into subnets of prefix length `Size`. */
export interface AddressPool {
  readonly Base: string;
  readonly Size: number;
}

/** Docker uses these if it has no configured pools, and does not report them. */
export const BUILT_IN_POOLS: readonly AddressPool[] = [
  { Base: '172.17.0.0/16', Size: 16 },
  { Base: '172.18.0.0/15', Size: 16 },
  { Base: '172.20.0.0/14', Size: 16 },
  { Base: '172.24.0.0/13', Size: 16 },
  { Base: '192.168.0.0/16', Size: 20 },
];

/**
 * Returns a subnet for each address family that the network needs and has none for, or null if the
 * pools are exhausted. `taken` lists subnets and addresses.
 */
export function chooseMissingSubnets(
  { enableIpv6, subnets = [] }: NetworkSpec,
  pools: readonly AddressPool[],
  taken: readonly string[],
): SubnetSpec[] | null {
  const chosen: SubnetSpec[] = [];
  for (const family of enableIpv6 ? ['0.0.0.0/0', '::/0'] : ['0.0.0.0/0']) {
    const isOfFamily = (subnet: string) => subnetContains(family, subnet);
    if (subnets.some(({ subnet }) => isOfFamily(subnet))) continue;
    const spans = taken.filter(isOfFamily).map(spanOf);
    const [subnet] = pools.flatMap((pool) => (isOfFamily(pool.Base) && freeIn(pool, spans)) || []);
    if (subnet === undefined) return null;
    chosen.push({ subnet });
  }
  return chosen;
}

/** Docker's default gateway is the first address that it could assign to a container. */
export function withGateway({ gateway, range, subnet }: SubnetSpec): SubnetSpec {
  const { bits, start } = spanOf(subnet);
  const first = spanOf(range ?? subnet).start;
  return { subnet, range, gateway: gateway ?? textOf(first > start ? first : start + 1n, bits) };
}

/** The addresses from `start` up to, but not including, `end`. */
interface AddressSpan {
  readonly start: bigint;
  readonly end: bigint;
  readonly bits: number;
}

function freeIn({ Base, Size }: AddressPool, taken: readonly AddressSpan[]): string | undefined {
  const { bits, end, start } = spanOf(Base);
  if (Size > bits) return undefined;
  const step = 1n << BigInt(bits - Size);
  for (let at = start; at + step <= end;) {
    const holder = taken.find((one) => one.start < at + step && at < one.end);
    if (holder === undefined) return `${textOf(at, bits)}/${Size}`;
    at = ((holder.end + step - 1n) / step) * step;
  }
  return undefined;
}

export function spanOf(subnet: string): AddressSpan {
  const [address = '', length] = subnet.split('/');
  const bytes = addressBytes(address) ?? [];
  const bits = bytes.length * 8;
  const size = 1n << BigInt(bits - Number(length ?? bits));
  const value = bytes.reduce((sum, byte) => sum * 256n + BigInt(byte), 0n);
  const start = value - (value % size);
  return { start, end: start + size, bits };
}

export function textOf(address: bigint, bits: number): string {
  return addressText(Buffer.from(address.toString(16).padStart(bits / 4, '0'), 'hex'));
}
