/** A container of a Compose project forges packets, with a real Docker and firewall (ADR 0041). */
import { execFileSync } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { type DockerRig, startDockerRig } from '../../rig/docker.ts';
import { inOwnNetwork } from '../../rig/own-network.ts';

const IMAGE = 'tendril-raw:1';
const WAIT_MS = 120_000;
const PORT = 7999;
/** Arguments: the next hop, the source, the destination and the payload. Addresses are in hex. */
const FORGE = `my ($hop, $from, $to) = map { pack 'H*', $_ } @ARGV[0..2];
my $size = 8 + length $ARGV[3];
my $udp = pack 'nnnna*', ${PORT}, ${PORT}, $size, 0, $ARGV[3];
my $sum = unpack '%32n*', $from . $to . pack('nn', 17, $size) . $udp . chr 0;
substr($udp, 6, 2) = pack 'n', 65535 - $sum % 65535;
my ($family, $header, $address) = length $to == 4
  ? (2, pack('nnNCCn', 0x4500, 0, 0, 9, 17, 0), pack('Sna4x8', 2, 0, $hop))
  : (10, pack('NnCC', 6 << 28, $size, 17, 9), pack('SnNa16N', 10, 0, 0, $hop, 0));
socket(S, $family, 3, 255) && send(S, $header . $from . $to . $udp, 0, $address) or die $!`;
const v4 = (address: string) => Buffer.from(address.split('.').map(Number)).toString('hex');
const v6 = (prefix: string, host: string) => prefix + host.padStart(28, '0');
const [GATEWAY, GATEWAY_6, SHARED] = [v4('10.71.0.1'), v6('fd71', '1'), v4('10.72.0.1')];
const FORGED = {
  'to the gateway': [GATEWAY, v4('10.72.0.9'), GATEWAY],
  'to another network': [GATEWAY, v4('10.72.0.9'), SHARED],
  'with IPv6': [GATEWAY_6, v6('fd72', '9'), GATEWAY_6],
  'as the node': [GATEWAY_6, GATEWAY_6, GATEWAY_6],
  'through a neighbour': [v4('10.71.0.3'), v4('10.72.0.9'), SHARED],
};
const HONEST = {
  own: [GATEWAY, v4('10.71.0.2'), GATEWAY],
  'own IPv6': [GATEWAY_6, v6('fd71', '2'), GATEWAY_6],
};
const IDLE = { image: IMAGE, command: 'sleep 100000', stop_signal: 'SIGKILL', restart: 'always' };
const PROJECT = {
  name: 'shop',
  services: {
    till: { ...IDLE, networks: { own: { ipv4_address: '10.71.0.2' } } },
    proxy: { ...IDLE, networks: { own: { ipv4_address: '10.71.0.3' }, shared: {} } },
    plain: { ...IDLE, network_mode: 'bridge' },
  },
  networks: {
    own: {
      enable_ipv6: true,
      ipam: { config: [{ subnet: '10.71.0.0/24' }, { subnet: 'fd71::/64' }] },
    },
    shared: { external: true },
  },
};

let engine: DockerRig;
let site: Deployment;
let perl: readonly string[];
const run = (program: string, ...words: string[]) => String(execFileSync(program, words));
const findContainer = (service: string) =>
  engine.docker('ps', '-q', '--filter', `label=tendril.service=shop-${service}`);

/** Copies the machine's Perl into the container, because busybox cannot forge packets. */
async function installPerl(container: string): Promise<string[]> {
  const libraries: string[] = run('ldd', '/usr/bin/perl').match(/\/\S+/g) ?? [];
  const inside = (file = '') => file.slice(file.lastIndexOf('/'));
  for (const file of ['/usr/bin/perl', ...libraries])
    await engine.docker('cp', '-L', file, `${container}:${inside(file)}`);
  const loader = inside(libraries.find((file) => file.includes('/ld-')));
  return ['exec', container, loader, '--library-path', '/', '/perl'];
}

/** Resolves with the names of the forged packets that reach the node. The honest ones go last. */
async function sendPackets(): Promise<string[]> {
  const received: string[] = [];
  const socket = createSocket('udp6', (payload) => received.push(String(payload))).bind(PORT);
  for (const [name, addresses] of Object.entries({ ...FORGED, ...HONEST }))
    await engine.docker(...perl, '-e', FORGE, ...addresses, name);
  const haveArrived = () => Object.keys(HONEST).every((name) => received.includes(name));
  await site.until('the honest packets arrive', haveArrived, 20_000).finally(() => socket.close());
  return received.filter((name) => name in FORGED).sort();
}

function setBridgeFiltering(value: string): void {
  for (const file of ['iptables', 'ip6tables'].map(
    (one) => `/proc/sys/net/bridge/bridge-nf-call-${one}`,
  ))
    if (existsSync(file)) writeFileSync(file, value);
}

inOwnNetwork('raw sockets stay within a project', import.meta.filename, () => {
  beforeAll(async () => {
    for (const name of ['all', 'default'])
      writeFileSync(`/proc/sys/net/ipv4/conf/${name}/rp_filter`, '0');
    engine = await startDockerRig({ place: { command: [] } });
    await engine.makeBusyboxImage(IMAGE);
    await engine.docker('network', 'create', '--subnet', '10.72.0.0/24', 'shared');
    site = await startDeployment({ env: { DOCKER_HOST: engine.dockerHost } });
    await site.addNode('box', 'root');
    writeFileSync(join(site.directory, 'compose.yaml'), JSON.stringify(PROJECT));
    const applied = await site.cli('--context', 'root', 'apply', '-f', 'compose.yaml');
    expect(applied.exitCode, applied.stderr).toBe(0);
    for (const name of Object.keys(PROJECT.services))
      await site.running('root', `shop-${name}`, 1, WAIT_MS);
    perl = await installPerl(await findContainer('till'));
  }, 300_000);
  afterAll(async () => {
    await site?.abandon();
    await engine?.stop();
  }, WAIT_MS);

  test.each(['proxy', 'plain'])(
    '%s shares a network with others, and lacks NET_RAW',
    async (name) => {
      const own = await installPerl(await findContainer(name));
      await expect(engine.docker(...own, '-e', FORGE, ...HONEST.own, 'x')).rejects.toThrow(
        'not permitted',
      );
    },
    WAIT_MS,
  );

  test.each(['1', '0'])(
    'forged packets are dropped with br_netfilter set to %s',
    async (value) => {
      setBridgeFiltering(value);
      expect(await sendPackets()).toEqual([]);
    },
    WAIT_MS,
  );

  test(
    'they all arrive without the protection, and a restart restores the filter',
    async () => {
      const pid = await engine.docker(
        'inspect',
        '-f',
        '{{.State.Pid}}',
        await findContainer('proxy'),
      );
      const inProxy = (...settings: string[]) =>
        run('nsenter', '-t', pid, '-n', 'sysctl', ...settings.map((one) => `net.ipv4.${one}`));
      await site.node('box').stop();
      run('nft', 'flush', 'ruleset', 'inet');
      inProxy('ip_forward=1', ...['all', 'eth0', 'eth1'].map((one) => `conf.${one}.rp_filter=0`));
      expect(await sendPackets()).toEqual(Object.keys(FORGED).sort());
      await site.node('box').start();
      expect(await sendPackets()).toEqual(['through a neighbour']);
      // A container inherits the machine's setting, which may have been off anyway.
      const sysctls = await engine.docker(
        'inspect',
        '-f',
        '{{.HostConfig.Sysctls}}',
        await findContainer('proxy'),
      );
      expect(sysctls).toContain('ip_forward:0');
    },
    WAIT_MS,
  );
});
