/**
 * The address of this machine that others can reach. A machine can have several, and those of
 * container networks exist only on the machine itself.
 */
import { existsSync, readFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { addressBytes } from '../../core/base/networks.ts';

/** This machine's IPv4 address as seen from the direction of `host`, or loopback if it has none. */
export function ownAddress(host = ''): string {
  const own = Object.entries(networkInterfaces()).flatMap(([device, addresses = []]) =>
    addresses.flatMap(({ address, family, internal }) =>
      family === 'IPv4' && !internal ? { device, address } : [],
    ),
  );
  const device = deviceTowards(host, readRoutes());
  const found =
    own.find((one) => one.device === device) ??
    own.find((one) => !existsSync(`/sys/class/net/${one.device}/bridge`)) ??
    own[0];
  return found?.address ?? '127.0.0.1';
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
