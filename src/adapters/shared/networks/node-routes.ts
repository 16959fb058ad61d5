/** The routes of this machine, which a container network must not overlap. */
import { readFile } from 'node:fs/promises';
import { networkInterfaces } from 'node:os';
import { addressText } from '../../../core/base/networks.ts';

/** Shorter prefixes are default routes. A VPN often splits its default route into two halves. */
const SHORTEST_PREFIX = 8;

export async function readNodeRoutes(): Promise<string[]> {
  const routes = [
    ...(await readRows('/proc/net/route')).slice(1).map(([, target = '', , , , , , mask = '']) => ({
      bytes: Buffer.from(target, 'hex').reverse(), // the kernel prints a little-endian number
      length: Number.parseInt(mask, 16).toString(2).replaceAll('0', '').length,
    })),
    ...(await readRows('/proc/net/ipv6_route')).map(([target = '', length = '']) => ({
      bytes: Buffer.from(target, 'hex'),
      length: Number.parseInt(length, 16),
    })),
  ];
  // The IPv4 list has only the main table, so add the subnets of all interfaces.
  const interfaces = Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? []);
  return [
    ...routes
      .filter(({ length }) => length >= SHORTEST_PREFIX)
      .map(({ bytes, length }) => `${addressText(bytes)}/${length}`),
    ...interfaces.flatMap(({ cidr }) => cidr ?? []),
  ];
}

/** The first address of each IPv4 route, with the route's interface. */
export async function readDeviceRoutes(): Promise<{ device: string; address: string }[]> {
  return (await readRows('/proc/net/route')).slice(1).map(([device = '', target = '']) => {
    return { device, address: addressText(Buffer.from(target, 'hex').reverse()) };
  });
}

/** The machine's own addresses, and its IPv4 gateways. */
export async function readLinkAddresses(): Promise<string[]> {
  const rows = (await readRows('/proc/net/route')).slice(1);
  return [
    ...rows.map(([, , gateway = '']) => addressText(Buffer.from(gateway, 'hex').reverse())),
    ...Object.values(networkInterfaces()).flatMap((all = []) => all.map(({ address }) => address)),
  ];
}

/** A file in /proc is missing if the kernel lacks the protocol. */
async function readRows(path: string): Promise<string[][]> {
  const text = await readFile(path, 'utf8').catch(() => '');
  return text.split('\n').flatMap((line) => (line === '' ? [] : [line.split(/\s+/)]));
}
