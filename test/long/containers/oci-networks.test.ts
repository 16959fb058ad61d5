/** The networks of daemonless containers, with real namespaces, nftables and dnsmasq. */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { promisify } from 'node:util';
import {
  afterAll,
  afterEach,
  beforeAll,
  beforeEach,
  describe,
  expect,
  onTestFinished,
  test,
} from 'vitest';
import { Nftables } from '../../../src/adapters/nftables/nftables.ts';
import { bridgeNameOf } from '../../../src/adapters/oci/networks/bridge-plans.ts';
import { readRecords } from '../../../src/adapters/oci/networks/network-records.ts';
import { defaultResolverOf } from '../../../src/adapters/oci/networks/network-ruleset.ts';
import { OciNetworks } from '../../../src/adapters/oci/networks/oci-networks.ts';
import { systemClock } from '../../../src/adapters/system-clock/clock.ts';
import type { Assignment } from '../../../src/core/model/messages/messages.ts';
import { serviceSpecSchema } from '../../../src/core/model/spec/service.ts';
import type { Client } from '../../../src/ports/network-rules.ts';
import type { StartRequest } from '../../../src/ports/runtime.ts';
import { inOwnNetwork } from '../../rig/own-network.ts';
import { until } from '../../rig/until.ts';

const [BOX, LAN, FAR] = ['10.50.0.1', '10.50.0.2', '10.60.0.2'];
const WAIT_MS = 30_000;
/** Responds on TCP and UDP port 80 with its name and the client's address. */
const SERVER = `
import select, sys
from socket import *
tcp, udp = create_server(('', 80)), socket(AF_INET, SOCK_DGRAM)
udp.bind(('', 80))
print(flush=True)
while True:
  if tcp in select.select([tcp, udp], [], [])[0]:
    client, peer = tcp.accept()
    client.send(f'{sys.argv[1]} {peer[0]}'.encode())
    client.close()
  else:
    udp.sendto(sys.argv[1].encode(), udp.recvfrom(9)[1])`;
const CLIENT = `
import sys
from socket import *
host, port, protocol = sys.argv[1:]
s = socket(AF_INET, SOCK_DGRAM if protocol == 'udp' else SOCK_STREAM)
s.settimeout(1.5)
if protocol == 'udp': s.bind(('', 4000))
try:
  s.connect((host, int(port)))
  if protocol == 'udp': s.send(b'?')
  print(s.recv(99).decode())
except OSError: print('unreachable')`;
const DELETE_BRIDGE = 'ip link delete $(grep -o "tdn[0-9a-f]*" /proc/net/dev)';
const APP = { networks: [{ name: 'app' }] };
const web = (more: object = {}) => ({
  ports: [{ name: 'web', containerPort: 80, hostPort: 8080, reach: 'network', ...more }],
});

async function execute([program = '', ...args]: readonly string[]): Promise<string> {
  return (await promisify(execFile)(program, args)).stdout.trim();
}

class NetworkPlace {
  readonly process: ChildProcess;
  address = '';

  constructor(name: string, prefix: readonly string[]) {
    this.process = spawn('env', [...prefix, '/usr/bin/python3', '-Sc', SERVER, name]);
  }

  async ready(): Promise<this> {
    await once(this.process.stdout ?? this.process, 'data');
    return this;
  }

  sh(script: string, ...args: string[]): Promise<string> {
    const enter = ['nsenter', '-t', `${this.process.pid}`, '-n', '-m'];
    return execute([...enter, 'sh', '-ec', script, 'sh', ...args]);
  }

  dial(host: string, port = 80, protocol = 'tcp'): Promise<string> {
    return this.sh('/usr/bin/python3 -Sc "$@"', CLIENT, host, `${port}`, protocol);
  }

  dig(query: string): Promise<string> {
    return this.sh(`dig +short +tries=1 +time=2 ${query} || true`);
  }

  async kill(): Promise<void> {
    if (this.process.kill('SIGKILL')) await once(this.process, 'exit');
  }
}

let folder: string;
let box: NetworkPlace;
let lan: NetworkPlace;
let node: string;
let networks: OciNetworks;
const containers: NetworkPlace[] = [];

const open = (name = node, listServers?: () => string[]) =>
  new OciNetworks(
    { clock: systemClock, listServers },
    { node: name, directory: `${folder}/${name}` },
  );

function requestOf(service: string, fields: object): StartRequest {
  const spec = serviceSpecSchema.parse({ runtime: 'container', image: 'any', ...fields });
  const hostPorts = Object.fromEntries(spec.ports.map((one) => [one.name, one.hostPort ?? 0]));
  return {
    assignment: { id: `${service}-1`, service, spec } as Assignment,
    hostPorts,
    address: BOX,
  };
}

async function start(
  service: string,
  fields = {},
  more: Partial<StartRequest> = {},
  on = networks,
) {
  const attached = await on.attach({ ...requestOf(service, fields), ...more }, `host-${service}`);
  const { hostsFile, namespace = '/proc/self/ns/net', resolverFile } = attached;
  const mounts = `mount -B ${hostsFile} /etc/hosts; mount -B ${resolverFile} /etc/resolv.conf`;
  const enter = ['nsenter', `--net=${namespace}`, 'unshare', '-m', 'sh', '-ec'];
  const place = new NetworkPlace(service, [...enter, `${mounts}; exec "$@"`, 'sh']);
  containers.push(place);
  place.address = (await on.networkClient(`${service}-1`))?.address ?? '';
  return await place.ready();
}

async function addNeighbour(name: string, prefix: string): Promise<NetworkPlace> {
  const place = await new NetworkPlace(name, ['unshare', '-n']).ready();
  await box.sh(`ip link add ${name} up type veth peer name eth0 netns ${place.process.pid}
    ip address add ${prefix}.1/24 dev ${name}`);
  await place.sh(`ip address add ${prefix}.2/24 dev eth0; ip link set eth0 up
    ip route add default via ${prefix}.1`);
  return place;
}

const eventually = (ask: () => Promise<string>, expected: string) =>
  until(expected, async () => (await ask()).startsWith(expected), WAIT_MS);
const useNameServer = (address: string) =>
  writeFileSync(`${folder}/resolv.conf`, `nameserver ${address}\n`);

inOwnNetwork(
  'the networks of daemonless containers',
  'test/long/containers/oci-networks.test.ts',
  () => {
    beforeAll(async () => {
      folder = mkdtempSync(`${tmpdir()}/tendril-networks-`);
      useNameServer('127.0.0.53');
      box = await new NetworkPlace('box', []).ready();
      await box.sh(`mount -B ${folder}/resolv.conf /etc/resolv.conf; sysctl net.ipv4.ip_forward=0`);
      lan = await addNeighbour('lan', '10.50.0');
      await addNeighbour('far', '10.60.0');
      const dnsmasq = 'dnsmasq -C /dev/null -Rhz --pid-file=';
      await box.sh(`${dnsmasq} -a 127.0.0.53 -A /#/192.0.2.1`);
      await lan.sh(`${dnsmasq} -a ${LAN} -A /#/192.0.2.2`);
    }, WAIT_MS);
    afterAll(() => rmSync(folder, { recursive: true }));
    beforeEach(() => {
      useNameServer('127.0.0.53');
      node = randomUUID();
      networks = open();
    });
    afterEach(async () => {
      await Promise.all(containers.splice(0).map((one) => one.kill()));
      await networks.restore([]);
      await networks.close();
      const rest = await box.sh(
        'ip link show type bridge; nft list tables; ls /run/tendril-networks',
      );
      expect(rest).not.toMatch(new RegExp(`tdn|${node}`));
    }, WAIT_MS);

    describe.each([0, 1])('with bridge-nf-call-iptables=%i', { timeout: 120_000 }, (value) => {
      beforeAll(() => box.sh(`sysctl -e net.bridge.bridge-nf-call-iptables=${value}`));
      testPorts();
      testIsolation();
      testNames();
    });
    describe('over time', { timeout: 120_000 }, testRecovery);
    describe('offline', { timeout: 120_000 }, testOffline);
    describe('faults', { timeout: 120_000 }, testFaults);
    describe('oci/no-shared-by-collision', { timeout: 120_000 }, testCollisions);
    describe('modes', { timeout: 120_000 }, testModes);
  },
);

/** Returns the fields for two networks whose name servers would have the same address. */
function findCollidingNetworks(scope: string): object[] {
  const names = new Map<string, string>();
  for (;;) {
    const name = `n${names.size}`;
    const address = defaultResolverOf({ device: bridgeNameOf(node, scope, { name }) });
    const other = names.get(address);
    if (other) return [other, name].map((one) => ({ networks: [{ name: one, aliases: ['db'] }] }));
    names.set(address, name);
  }
}

function testCollisions(): void {
  test('each network keeps its own names, also after a restart', async () => {
    const readBridges = () => readRecords(`/run/tendril-networks/${node}`).bridges;
    await start('probe', APP);
    const [first, second] = findCollidingNetworks(readBridges()[0]?.scope ?? '');
    const [bank, evil] = [await start('bank', first), await start('evil', second)];
    for (const one of [bank, evil]) expect(await one.dig('db')).toBe(one.address);
    expect(readBridges().filter(({ preferredDevice }) => preferredDevice)).toHaveLength(1);
    await networks.close();
    networks = open();
    await networks.restore(['bank-1', 'evil-1']);
    const later = await start('later', second);
    expect(await later.dial(evil.address)).toBe(`evil ${later.address}`);
    expect(await bank.dig('db')).toBe(bank.address);
  });
}

function testPorts(): void {
  test('a published port is reached from everywhere, and shows the address of a LAN client', async () => {
    const all = await Promise.all([
      start('web', { ...APP, ...web() }),
      start('a', APP),
      start('b'),
    ]);
    expect(await lan.dial(BOX, 8080)).toBe(`web ${LAN}`);
    expect(await box.dial('127.0.0.1', 8080)).toMatch(/^web/);
    for (const client of [box, ...all]) expect(await client.dial(BOX, 8080)).toMatch(/^web/);
    expect(await all[0].dial(LAN)).toBe(`lan ${BOX}`);
    for (const hostPort of [8080, 80])
      await expect(start('late', web({ hostPort }))).rejects.toMatchObject({ code: 'port_in_use' });
    await networks.detach('web-1');
    await start('bound', web({ hostAddress: '10.60.0.1' }));
    expect(await lan.dial(BOX, 8080)).toBe('unreachable');
    for (const host of ['10.60.0.1', '127.0.0.1'])
      expect(await box.dial(host, 8080)).toMatch(/^bound/);
  });

  test('publishing a further port leaves the table in place', async () => {
    const listRules = () => box.sh(`nft -a --terse list table ip tendril-${node}-networks`);
    await start('first');
    const before = await listRules();
    await start('second', web());
    await start('third', { ...web({ hostPort: 8081, hostAddress: BOX }), dns: [LAN] });
    expect(await lan.dial(BOX, 8080)).toMatch(/^second/);
    expect(await lan.dial(BOX, 8081)).toMatch(/^third/);
    expect(await listRules()).toBe(before);
  });

  test('a UDP flow from a fixed port follows the container', async () => {
    await start('other');
    expect(await lan.dial(BOX, 8080, 'udp')).toBe('unreachable');
    for (const name of ['first', 'second']) {
      await start(name, web({ protocol: 'udp' }));
      expect(await lan.dial(BOX, 8080, 'udp')).toBe(name);
      await networks.detach(`${name}-1`);
    }
  });

  test('closed ports and used services have their rules first (oci/rules-before-program)', async () => {
    const rules = new Nftables(node);
    const closed = [{ port: 8080, containerPort: 80, protocol: 'tcp', reach: 'services' }] as const;
    const listener = { host: await networks.hostAddress(), port: 80 };
    const admit = async (client: Client) => {
      await rules.replace([{ client, closed, services: [{ address: '198.18.0.9', listener }] }]);
      if ('address' in client) expect(await rules.closeInside(client, closed)).toBeNull();
      return undefined;
    };
    const network = { hosts: { used: '198.18.0.9' }, admit };
    const [db, other] = [
      await start('db', web({ reach: 'services' }), { network }),
      await start('b'),
    ];
    expect(await box.dial('127.0.0.1', 8080)).toMatch(/^db/);
    expect(await db.dial('used', 5432)).toBe(`box ${db.address}`);
    await lan.sh(`sysctl net.ipv4.conf.eth0.route_localnet=1`);
    const refused = [
      other.dial(db.address),
      other.dial(listener.host),
      lan.dial(BOX, 8080),
      lan.dial('127.0.0.1', 8080),
    ];
    expect(await Promise.all(refused)).toEqual(refused.map(() => 'unreachable'));
    await rules.replace([]);
  });
}

function testIsolation(): void {
  test('networks, teams and nodes are separate (oci/isolated-bridges, oci/no-open-router)', async () => {
    const second = open(randomUUID());
    const inner = { name: 'inner', internal: true };
    const [a, ofNode, ofTeam, plain, hidden] = await Promise.all([
      start('a', { networks: [inner, { name: 'app' }], ...web() }),
      start('b', APP, {}, second),
      start('c.team', APP),
      start('d'),
      start('e', { networks: [inner] }),
    ]);
    expect(await hidden.dial('a')).toBe(`a ${hidden.address}`);
    expect(await a.dial('e')).toMatch(/^e/);
    for (const client of [a, ofNode, plain]) expect(await client.dial(FAR)).toMatch(/^far/);
    expect(await hidden.dig('example.org')).toBe('');
    expect(await ofTeam.dig('-q a')).toBe('192.0.2.1');
    await plain.sh('sysctl net.ipv4.conf.eth0.route_localnet=1; ip address flush dev lo');
    await hidden.sh(`ip route add default via ${(await networks.networkClient('e-1'))?.gateway}`);
    const refused = [
      ...[lan, ofNode, ofTeam, plain].map((client) => client.dial(a.address)),
      ...[lan.dial(FAR), plain.dial('127.0.0.1'), hidden.dial(LAN), hidden.dial(BOX, 8080)],
    ];
    expect(await Promise.all(refused)).toEqual(refused.map(() => 'unreachable'));
    await second.detach('b-1');
    await second.close();
  });
}

function testNames(): void {
  test('names and aliases resolve at 127.0.0.11, and other queries are forwarded', async () => {
    const named = { networks: [{ name: 'app', aliases: ['db.example.org'] }] };
    const [client, plain, db] = [
      await start('a', APP),
      await start('b'),
      await start('dev', named),
    ];
    for (const query of ['dev', '+tcp dev', 'db.example.org', 'host-dev'])
      expect(await client.dig(`@127.0.0.11 ${query}`)).toBe(db.address);
    // musl discards the IPv4 address if the query for the IPv6 address fails.
    expect(await client.sh('dig AAAA db.example.org')).toContain('status: NOERROR');
    for (const one of [client, plain]) expect(await one.dig('web.dev')).toBe('192.0.2.1');
    const own = await start('c', { ...APP, dns: [LAN] });
    expect([await own.dig('example.org'), await own.dig('dev')]).toEqual(['192.0.2.2', db.address]);
    await db.sh(`dnsmasq -C /dev/null -Rh --pid-file= -A /#/192.0.2.3`);
    const peer = await start('d', { ...APP, dns: [db.address] });
    const foreign = await start('e.team', { ...APP, dns: [db.address] });
    expect(await peer.dig('example.org')).toBe('192.0.2.3');
    expect(await foreign.dig('example.org')).not.toContain('192.0.2.3');
    await networks.detach('dev-1');
    await start('f', APP);
    expect((await start('dev', APP)).address).toBe(db.address);
    expect(await client.dial('dev')).toBe(`dev ${client.address}`);
    useNameServer(LAN);
    for (const one of [client, plain]) await eventually(() => one.dig('example.org'), '192.0.2.2');
  });
}

function testOffline(): void {
  test('a reverse lookup of the gateway is answered locally', async () => {
    useNameServer('10.50.0.99');
    const db = await start('db', APP);
    const gateway = (await networks.networkClient('db-1'))?.gateway;
    expect(await db.sh(`dig +tries=1 -x ${gateway}`)).toContain('NXDOMAIN');
  });

  test('the networks of a boot share one lookup of the parent', async () => {
    const silentServer = createSocket('udp4').bind(53, '127.0.0.54');
    onTestFinished(() => void silentServer.close());
    const clientPorts = new Set<number>();
    silentServer.on('message', (_, { port }) => clientPorts.add(port));
    useNameServer('127.0.0.54\noptions timeout:20 attempts:1');
    await networks.close();
    networks = open(node, () => ['hq.example.org']);
    for (const name of ['a', 'b', 'c']) await start(name, { networks: [{ name }] });
    expect(clientPorts.size).toBe(1);
  });

  test.each(['db', 'db.example.org'])(
    '%s resolves although it was queried before it started (oci/names-need-no-uplink)',
    async (name) => {
      useNameServer('10.50.0.99');
      const till = await start('till', APP);
      const query = (type: string) => till.sh(`dig +tries=1 +time=2 ${type} ${name} || true`);
      const queryBoth = () => Promise.all(['A', 'AAAA'].map(query));
      for (const event of ['a boot', 'an update']) {
        for (const response of await queryBoth()) expect(response).toContain('timed out');
        const db = await start('db', { networks: [{ name: 'app', aliases: [name] }] });
        await eventually(() => till.dig(name), db.address);
        for (const response of await queryBoth()) expect(response, event).toContain('NOERROR');
        await networks.detach('db-1');
      }
    },
  );
}

function testRecovery(): void {
  test('everything works while Tendril is stopped, and is adopted (oci/names-outlast-tendril)', async () => {
    const [a, b, gone] = [
      await start('a', APP),
      await start('b', { ...APP, ...web() }),
      await start('c', APP),
    ];
    await networks.close();
    await gone.kill();
    expect(await a.dial('b')).toBe(`b ${a.address}`);
    expect(await a.dig('example.org')).toBe('192.0.2.1');
    expect(await lan.dial(BOX, 8080)).toMatch(/^b/);
    networks = open();
    expect(await networks.networkClient('b-1')).toMatchObject({ address: b.address });
    expect(await networks.networkClient('c-1')).toBeNull();
    await networks.restore(['a-1', 'b-1']);
    await expect(start('d', web())).rejects.toMatchObject({ code: 'port_in_use' });
    expect(await (await start('e', APP)).dial('b')).toMatch(/^b/);
  });

  test('after a reboot, a network has the same subnet', async () => {
    const before = await start('a', web());
    await networks.close();
    await before.kill();
    await box.sh(`nft flush ruleset; ${DELETE_BRIDGE}; sysctl net.ipv4.ip_forward=0`);
    networks = open();
    await networks.restore([]);
    expect((await start('a', web())).address).toBe(before.address);
    expect(await lan.dial(BOX, 8080)).toMatch(/^a/);
  });

  test('rules, bridges and name servers are repaired, and intact rules are left alone', async () => {
    const a = await start('a', { ...APP, ...web(), dns: [LAN] });
    const table = `ip tendril-${node}-networks`;
    const listing = await box.sh(`nft -a list table ${table}`);
    await box.sh(
      'iptables -P FORWARD DROP; iptables -A INPUT ! -i lo -m state --state NEW -j DROP',
    );
    await eventually(() => a.dial(LAN), 'lan');
    await eventually(() => a.dial('a'), 'a');
    expect(await lan.dial(BOX, 8080)).toMatch(/^a/);
    expect(await box.sh(`nft -a list table ${table}`)).toBe(listing);
    for (const damage of [
      'nft flush ruleset',
      `nft flush map ${table} ports`,
      `nft flush chain ${table} lead_received`,
      'sysctl net.ipv4.ip_forward=0',
      DELETE_BRIDGE,
      `kill -9 $(cat /run/tendril-networks/${node}/*/pid)`,
    ]) {
      await box.sh(damage);
      await eventually(() => lan.dial(BOX, 8080), 'a');
      await eventually(() => a.dig('-q a'), a.address);
    }
    expect(await lan.dial(FAR)).toBe('unreachable');
  });
}

function testModes(): void {
  test('fixed addresses and subnets (oci/no-shadowed-routes)', async () => {
    const on = (subnet: string, ipv4Address?: string) => ({
      networks: [{ name: 'app', subnets: [{ subnet }], ipv4Address }],
    });
    const a = await start('a', on('10.70.0.0/24'));
    const b = await start('b', {
      ...on('10.70.0.0/24', '10.70.0.2'),
      macAddress: '02:00:00:00:00:07',
    });
    expect(await a.dial('10.70.0.2')).toMatch(/^b/);
    expect(await b.sh('ip link show eth0')).toContain('02:00:00:00:00:07');
    await expect(start('c', on('10.70.0.0/24', '10.70.0.2'))).rejects.toThrow('fixed address');
    await expect(networks.stage(requestOf('c', on('10.50.0.0/16')))).rejects.toThrow('overlaps');
    await expect(start('c.team', on('10.70.0.0/16'))).rejects.toThrow('overlaps');
    await networks.stage(requestOf('a', on('10.70.0.0/16')));
    await expect(start('a', on('10.70.0.0/16'))).rejects.toThrow('in use by b-1');
    expect(await (await start('b', on('10.70.0.0/16'))).dial(LAN)).toMatch(/^lan/);
    await box.sh(`ip route add 172.16.0.0/12 via ${LAN}`);
    expect((await start('d')).address).toMatch(/^10\.213\./);
    await box.sh('ip route delete 172.16.0.0/12');
  });

  test('noNetwork, hostNetwork and networkOf', async () => {
    const alone = await start('alone', { noNetwork: true });
    expect([await alone.dial('localhost'), await alone.dial(BOX)]).toEqual([
      'alone 127.0.0.1',
      'unreachable',
    ]);
    const onHost = await networks.attach(
      requestOf('host', { hostNetwork: true, ...web({ containerPort: undefined }) }),
      'box',
    );
    expect(onHost).toMatchObject({ namespace: undefined, endpoints: [{ port: 8080 }] });
    expect(readFileSync(onHost.resolverFile, 'utf8')).toBe('nameserver 127.0.0.53\n');
    const share = (networkOf: string, name = 'side') =>
      networks.attach(requestOf(name, { networkOf }), name);
    await expect(share('host')).rejects.toThrow('hostNetwork');
    const vpn = await start('vpn', APP);
    await expect(share('vpn', 'side.team')).rejects.toThrow('no running container');
    const { namespace } = await share('vpn');
    expect(await box.sh(`nsenter --net=${namespace} ip address`)).toContain(vpn.address);
    await networks.detach('vpn-1');
    expect(networks.listOrphans()).toEqual([]);
    await start('vpn', APP);
    expect(networks.listOrphans()).toEqual(['side-1']);
  });
}

function testFaults(): void {
  test("the owner's iptables rules restrict outbound connections", async () => {
    await box.sh(`iptables -F; iptables -A FORWARD -d ${LAN} -j DROP; iptables -A FORWARD -j DROP`);
    const a = await start('a', web());
    const responses = [await a.dial(LAN), await a.dial(FAR), await lan.dial(BOX, 8080)];
    await box.sh('iptables -F');
    expect(responses).toEqual(['unreachable', 'far 10.60.0.1', `a ${LAN}`]);
  });

  test('a fixed subnet survives a reboot, unless it would cut the node off', async () => {
    const reboot = async () => {
      await networks.restore([]);
      await networks.close();
      networks = open();
    };
    const fixed = { networks: [{ name: 'app', subnets: [{ subnet: '172.27.0.0/16' }] }] };
    const { address } = await start('a', fixed);
    await reboot();
    await start('plain');
    expect((await start('a', fixed)).address).toBe(address);
    for (const modem of ['172.20.0.9/12', '172.27.9.9/30', '172.27.9.9/12', '172.27.9.9/16']) {
      await reboot();
      await box.sh(`ip address add ${modem} dev far`);
      const outcome = await start('a', fixed).then((a) => a.dial(LAN), String);
      await box.sh(`ip address delete ${modem} dev far`);
      expect(outcome, modem).toContain(modem.includes('9.9/1') ? 'overlaps' : `lan ${BOX}`);
    }
  });

  test('a name server that cannot start affects only its own containers', async () => {
    await start('a', { ...APP, ...web() });
    await box.sh(`cd /run/tendril-networks/${node}/127.*; pid=$(cat pid); rm hosts; mkdir hosts
      kill -9 $pid; ${DELETE_BRIDGE}`);
    expect(await (await start('b')).dig('example.org')).toBe('192.0.2.1');
    await expect(start('c', APP)).rejects.toThrow('cannot set up its network');
    await eventually(() => lan.dial(BOX, 8080), 'a');
  });

  test("bridges and the machine's loopback stay closed after a flush while Tendril is stopped", async () => {
    const [a, db, till] = [await start('a'), await start('db', APP), await start('till', APP)];
    const gateway = await networks.hostAddress();
    await networks.close();
    await box.sh('nft flush ruleset');
    await a.sh('sysctl net.ipv4.conf.eth0.route_localnet=1; ip address flush dev lo');
    const responses = [await a.dial(gateway), await a.dial('127.0.0.1')];
    const ofDb = await Promise.all([till, box, a, lan].map((one) => one.dial(db.address)));
    networks = open();
    expect(responses).toEqual([`box ${a.address}`, 'unreachable']);
    expect(ofDb.map((one) => one.split(' ')[0])).toEqual([
      'db',
      'db',
      'unreachable',
      'unreachable',
    ]);
  });
}
