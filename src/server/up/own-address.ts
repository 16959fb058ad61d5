/**
 * The address of this machine that others can reach. A machine can have several, and those of
 * container networks exist only on the machine itself.
 */
import { existsSync, readFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import type { LanAddress } from '../../adapters/udp/lan-queries.ts';
import { addressBytes } from '../../core/base/networks.ts';

interface DeviceAddress {
  readonly device: string;
  readonly address: string;
}

/** The bridges of Docker, Podman and the built-in backend, which no other machine can reach. */
const CONTAINER_BRIDGE = /^(docker\d|(br-|tdn)[0-9a-f]{12}$|podman\d|cni)/;
/** A machine assigns these to itself, for example while it waits for DHCP. */
const LINK_LOCAL = /^(fe[89ab]|169\.254\.)/;

/** This machine's address as seen from the direction of `host`, or loopback if it has none. */
export function ownAddress(host = ''): string {
  const own = Object.entries(networkInterfaces()).flatMap(([device, addresses = []]) =>
    addresses.flatMap(({ address, internal }) => (internal ? [] : { device, address })),
  );
  const isBridge = ({ device }: DeviceAddress) => existsSync(`/sys/class/net/${device}/bridge`);
  const routed = deviceTowards(host, readRoutes());
  return chooseAddress(own, routed, isBridge) ?? '127.0.0.1';
}

export function allAddresses(): string[] {
  return Object.values(networkInterfaces()).flatMap((all = []) => all.map((one) => one.address));
}

/** This machine's addresses on networks that it may share with other machines. */
export function lanAddresses(): LanAddress[] {
  return Object.entries(networkInterfaces()).flatMap(([device, addresses = []]) =>
    addresses.flatMap(({ address, cidr, internal, scopeid }) =>
      // A URL cannot contain the device that a link-local IPv6 address needs.
      internal || scopeid || cidr === null || CONTAINER_BRIDGE.test(device)
        ? []
        : { device, address, prefixLength: Number(cidr.split('/')[1]) },
    ),
  );
}

/**
 * Prefers the IPv4 address of the device `routed`, and then any other IPv4 address, because many
 * programs do not listen on IPv6.
 */
export function chooseAddress(
  all: readonly DeviceAddress[],
  routed: string | undefined,
  isBridge: (one: DeviceAddress) => boolean,
): string | undefined {
  const isV4 = ({ address }: DeviceAddress) => !address.includes(':');
  const direct = all.filter((one) => one.device === routed && isV4(one));
  const usable = all.filter(
    ({ address, device }) =>
      !LINK_LOCAL.test(address) && (device === routed || !CONTAINER_BRIDGE.test(device)),
  );
  const found =
    direct.find((one) => usable.includes(one)) ??
    usable.find((one) => isV4(one) && !isBridge(one)) ??
    usable.find(isV4) ??
    // Linux lists the newest IPv6 address first, which is often a temporary one.
    usable.at(-1) ??
    direct[0];
  return found?.address;
}

function readRoutes(): string {
  try {
    return readFileSync('/proc/net/route', 'utf8');
  } catch {
    return ''; // not on Linux
  }
}

/**
 * The network device that routes packets to `host`, or to the Internet if `host` is not an IPv4
 * address. `routes` is the content of /proc/net/route, where addresses are little-endian numbers.
 * The route with the longest mask wins, then the one with the lowest metric.
 */
export function deviceTowards(host: string, routes: string): string | undefined {
  const bytes = addressBytes(host);
  const target = bytes?.length === 4 ? Buffer.from(bytes).readUInt32LE() : 0;
  const [best] = routes
    .split('\n')
    .slice(1)
    .flatMap((line) => {
      const [device = '', to = '', , , , , metric, mask = ''] = line.split(/\s+/);
      const bits = Number.parseInt(mask, 16);
      const isRoute = (target & bits) >>> 0 === Number.parseInt(to, 16);
      const { length } = bits.toString(2).replaceAll('0', '');
      return isRoute ? { device, length, metric: Number(metric) } : [];
    })
    .sort((a, b) => b.length - a.length || a.metric - b.metric);
  return best?.device;
}
