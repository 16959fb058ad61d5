import type { Answer, RecordType } from 'dns-packet';
import { describe, expect, test } from 'vitest';
import type { Destination, ServiceDirectory } from '../../core/model/spec/self-organising.ts';
import { DnsZone } from './zone.ts';

const ZONE = 'edge.example.org';
const SERVERS = [
  { name: 'n1', host: '198.51.100.7' },
  { name: 'n2', host: '2001:db8::7' },
  { name: 'n3', host: 'n3.example.net' },
];
const PORTS = [
  { name: 'http', protocol: 'tcp', port: 31_000 },
  { name: 'sync', protocol: 'udp', port: 31_001 },
] as const;

const destination = (instance: string, address: string): Destination => ({
  instance,
  address,
  port: 31_000,
  ports: [...PORTS],
});

const DIRECTORIES: Readonly<Record<string, readonly Destination[]>> = {
  web: [destination('web-1', '198.51.100.1')],
  both: [destination('both-1', '198.51.100.1'), destination('both-2', '2001:db8::1')],
  named: [destination('named-1.4', 'shop.example.net')],
  elsewhere: [destination('2001:db8::9:8080', '2001:db8::9')],
  hostile: [destination('hostile-1', `${'x'.repeat(64)}.example.net`)],
  asleep: [],
  local: [],
  'web.shop': [destination('shop_web-2', '198.51.100.2')],
};

const directoryOf = (
  service: string,
  destinations: readonly Destination[] = [],
): ServiceDirectory => ({
  service,
  moves: [],
  measured: [],
  startsOnDemand: false,
  destinations: [...destinations],
  ...(service === 'local' && { staysInSite: true }),
});

const zoneWith = (directories: typeof DIRECTORIES, hasParent = false) =>
  new DnsZone(
    {
      services: {
        isKnown: (service) => service in directories,
        hasNamespace: (name) => Object.keys(directories).some((one) => one.endsWith(`.${name}`)),
        directoryFor: (service) => Promise.resolve(directoryOf(service, directories[service])),
      },
      positions: null,
      nameServers: () => SERVERS,
      hasParent: () => hasParent,
      challenges: () => (hasParent ? null : ['proof']),
    },
    ZONE,
  );
const root = zoneWith(DIRECTORIES);

const ask = async (type: RecordType, name: string, zone = root) =>
  zone.answer({ type, name, class: 'IN' }, '203.0.113.7');

const dataOf = (records: readonly Answer[]) =>
  records.map((record) => ('data' in record ? [record.type, record.data] : record.type));

describe('the answer to', () => {
  test.each<[RecordType, string, readonly unknown[]]>([
    ['A', `web.${ZONE}`, [['A', '198.51.100.1']]],
    ['A', `WeB.${ZONE.toUpperCase()}`, [['A', '198.51.100.1']]],
    ['A', `both.${ZONE}`, [['A', '198.51.100.1']]],
    ['AAAA', `both.${ZONE}`, [['AAAA', '2001:db8::1']]],
    ['A', `named.${ZONE}`, [['CNAME', 'shop.example.net']]],
    ['A', `web-1.web.${ZONE}`, [['A', '198.51.100.1']]],
    ['A', `web.shop.${ZONE}`, [['A', '198.51.100.2']]],
    ['A', `shop-web-2.web.shop.${ZONE}`, [['A', '198.51.100.2']]],
    ['A', `web.default.${ZONE}`, [['A', '198.51.100.1']]],
    ['A', `shop.${ZONE}`, []],
    ['TXT', `_acme-challenge.${ZONE}`, [['TXT', 'proof']]],
    ['TXT', `_acme-challenge.web.${ZONE}`, [['TXT', 'proof']]],
    ['A', `_acme-challenge.${ZONE}`, []],
    [
      'SRV',
      `_http._tcp.web.shop.${ZONE}`,
      [['SRV', { priority: 0, weight: 0, port: 31_000, target: `shop-web-2.web.shop.${ZONE}` }]],
    ],
    ['A', `named-1.4.named.${ZONE}`, [['CNAME', 'shop.example.net']]],
    [
      'SRV',
      `_http._tcp.web.${ZONE}`,
      [['SRV', { priority: 0, weight: 0, port: 31_000, target: `web-1.web.${ZONE}` }]],
    ],
    [
      'SRV',
      `_sync._udp.named.${ZONE}`,
      [['SRV', { priority: 0, weight: 0, port: 31_001, target: 'shop.example.net' }]],
    ],
    [
      'SRV',
      `_http._tcp.elsewhere.${ZONE}`,
      [
        [
          'SRV',
          { priority: 0, weight: 0, port: 31_000, target: `2001-db8--9-8080.elsewhere.${ZONE}` },
        ],
      ],
    ],
    ['AAAA', `2001-db8--9-8080.elsewhere.${ZONE}`, [['AAAA', '2001:db8::9']]],
    [
      'NS',
      ZONE,
      [
        ['NS', `n1.ns.${ZONE}`],
        ['NS', `n2.ns.${ZONE}`],
        ['NS', 'n3.example.net'],
      ],
    ],
    ['A', `n1.ns.${ZONE}`, [['A', '198.51.100.7']]],
  ])('%s %s', async (type, name, records) => {
    const answer = await ask(type, name);
    expect([answer.rcode, dataOf(answer.answers)]).toEqual(['NOERROR', records]);
  });

  test.each<[string, RecordType, string]>([
    ['no address of this kind', 'AAAA', `web.${ZONE}`],
    ['no record of this type', 'MX', `web.${ZONE}`],
    ['no port of this name', 'SRV', `_ftp._tcp.web.${ZONE}`],
    ['no instance of this name', 'A', `web-7.web.${ZONE}`],
    ['no address of the zone', 'A', ZONE],
    ['only longer names', 'A', `_tcp.web.${ZONE}`],
    ['only longer names', 'NS', `ns.${ZONE}`],
    ['an invalid host name', 'A', `hostile.${ZONE}`],
  ])('a name with %s is empty: %s %s', async (_, type, name) => {
    const { rcode, answers, authorities } = await ask(type, name);
    expect([rcode, answers, authorities[0]?.type]).toEqual(['NOERROR', [], 'SOA']);
  });

  test.each<[RecordType, string, string]>([
    ['A', `db.${ZONE}`, 'NXDOMAIN'],
    ['A', `parent:web-1.${ZONE}`, 'NXDOMAIN'],
    ['A', `constructor_.${ZONE}`, 'NXDOMAIN'],
    ['A', 'example.org', 'REFUSED'],
    ['A', `not${ZONE}`, 'REFUSED'],
    ['A', '.', 'REFUSED'],
    ['AXFR', ZONE, 'REFUSED'],
    ['A', `asleep.${ZONE}`, 'SERVFAIL'],
    ['A', `local.${ZONE}`, 'NOERROR'],
  ])('%s %s is %s', async (type, name, rcode) => {
    expect((await ask(type, name)).rcode).toBe(rcode);
  });
});

test.each([
  [`db.${ZONE}`, 'SERVFAIL'],
  [`web.${ZONE}`, 'NOERROR'],
  [`ns.${ZONE}`, 'NOERROR'],
  [`constructor_.${ZONE}`, 'NXDOMAIN'],
])('with a parent, which may have more services, %s is %s', async (name, rcode) => {
  expect((await ask('A', name, zoneWith(DIRECTORIES, true))).rcode).toBe(rcode);
});

test('a service can be called ns, like the names of the replicas', async () => {
  const zone = zoneWith({ ...DIRECTORIES, ns: [destination('ns-1', '198.51.100.9')] });
  const addressOf = async (name: string) => dataOf((await ask('A', name, zone)).answers);
  expect(await addressOf(`ns.${ZONE}`)).toEqual([['A', '198.51.100.9']]);
  expect(await addressOf(`ns-1.ns.${ZONE}`)).toEqual([['A', '198.51.100.9']]);
  expect(await addressOf(`n1.ns.${ZONE}`)).toEqual([['A', '198.51.100.7']]);
});

test('names that lead to others bring their addresses', async () => {
  const port = await ask('SRV', `_http._tcp.web.${ZONE}`);
  expect(dataOf(port.additionals)).toEqual([['A', '198.51.100.1']]);
  const servers = await ask('NS', ZONE);
  expect(dataOf(servers.additionals)).toEqual([
    ['A', '198.51.100.7'],
    ['AAAA', '2001:db8::7'],
  ]);
});
