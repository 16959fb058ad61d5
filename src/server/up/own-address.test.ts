import { expect, test } from 'vitest';
import { chooseAddress, deviceTowards } from './own-address.ts';

/** A machine with Docker, a local network, and two ways to the Internet. */
const ROUTES = `Iface	Destination	Gateway 	Flags	RefCnt	Use	Metric	Mask		MTU	Window	IRTT
docker0	000011AC	00000000	0001	0	0	0	0000FFFF	0	0	0
wwan0	00000000	010A0A0A	0003	0	0	700	00000000	0	0	0
eth0	00000000	0101A8C0	0003	0	0	100	00000000	0	0	0
eth0	0001A8C0	00000000	0001	0	0	100	00FFFFFF	0	0	0
vpn0	0000A8C0	00000000	0001	0	0	50	00F0FFFF	0	0	0
`;

test.each([
  ['192.168.1.7', 'eth0'],
  ['192.168.2.7', 'vpn0'],
  ['172.17.0.2', 'docker0'],
  ['203.0.113.7', 'eth0'],
  ['root.example.org', 'eth0'],
  ['', 'eth0'],
])('packets to "%s" leave through %s', (host, device) => {
  expect(deviceTowards(host, ROUTES)).toBe(device);
});

test.each([
  ['both families', { eth0: ['fd21::2', '10.0.0.2'], docker0: ['172.17.0.1'] }, '10.0.0.2'],
  ['only IPv6', { eth0: ['fd21::2', 'fe80::2'], docker0: ['172.17.0.1'] }, 'fd21::2'],
  ['no lease yet', { eth0: ['169.254.3.4', 'fe80::2'], docker0: ['172.17.0.1'] }, undefined],
  ['no cable and no engine', { tdn0123456789ab: ['172.27.4.1'] }, undefined],
  ['a bridged LAN', { docker0: ['172.17.0.1'], br0: ['10.0.0.2'] }, '10.0.0.2'],
])('a machine with %s and no route', (_, devices, expected) => {
  const all = Object.entries(devices).flatMap(([device, addresses]) =>
    addresses.map((address) => ({ device, address })),
  );
  expect(chooseAddress(all, undefined, ({ device }) => device !== 'eth0')).toBe(expected);
});

test('without a route there is no device', () => {
  expect(
    deviceTowards('203.0.113.7', ROUTES.replace(/^.*\t00000000\t.*\t00000000\t0\t0\t0$/gm, '')),
  ).toBeUndefined();
  expect(deviceTowards('', '')).toBeUndefined();
});
