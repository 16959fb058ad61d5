/** The machine changes around a real Docker and its running containers (ADR 0041, 0039). */
import { execFile, spawn } from 'node:child_process';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { serviceSchema } from '../../../src/core/model/spec/service.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { type DockerRig, startDockerRig } from '../../rig/docker.ts';
import { inOwnNetwork } from '../../rig/own-network.ts';

const IMAGE = 'tendril-surroundings:1';
const LIMIT_MS = 180_000;

let rig: DockerRig;
let site: Deployment;

async function sh(script: string): Promise<string> {
  return (await promisify(execFile)('sh', ['-ec', script])).stdout.trim();
}

async function runServer(name: string, more: object = {}): Promise<void> {
  const command = ['nc', '-ll', '-p', '80', '-e', 'echo', name];
  const ports = [{ name: 'http', containerPort: 80, reach: 'network' }];
  const spec = { runtime: 'container', image: IMAGE, command, ports, stopGrace: '1s', ...more };
  const manifest = { apiVersion: 'tendril/v1', kind: 'Service', metadata: { name }, spec };
  await site.api('root').apply([serviceSchema.parse(manifest)], { dryRun: false });
  await site.running('root', name, 1, 60_000);
}

const containerOf = (name: string) => rig.docker('ps', '-qf', `label=tendril.service=${name}`);
const pidOf = async (name: string) =>
  rig.docker('inspect', '-f', '{{.State.Pid}}', await containerOf(name));
const listRules = () =>
  sh(
    'for p in iptables ip6tables; do for t in filter nat; do $p -t $t -S | sort -sk2,2; done; done',
  );

function untilNode(pattern: RegExp): Promise<unknown> {
  const isShown = async () => pattern.test((await site.cli('get', 'nodes')).stdout);
  return site.until(`get nodes shows ${pattern}`, isShown, 90_000);
}

inOwnNetwork('containers survive changes of their machine', import.meta.filename, () => {
  beforeAll(async () => {
    await sh('echo 0 > /proc/sys/net/ipv4/ip_forward'); // Docker then sets the policy to DROP
    const flags = ['--experimental', '--ip6tables', '--ipv6', '--fixed-cidr-v6=fd00:77::/64'];
    rig = await startDockerRig({ place: { command: [] }, flags });
    await rig.makeBusyboxImage(IMAGE);
    await sh(`iptables -N office; iptables -A office -s 192.0.2.9 -j DROP
      iptables -I DOCKER-USER -j office`);
    site = await startDeployment({ rootWorks: true, env: { DOCKER_HOST: rig.dockerHost } });
  }, LIMIT_MS);
  afterAll(async () => {
    await site?.close();
    await rig?.stop();
  }, LIMIT_MS);
  firewallTests();

  test('running containers follow a change of the name servers', {
    timeout: LIMIT_MS,
  }, async () => {
    // The test has its own mount and network namespaces.
    const useNameServer = (address: string) =>
      sh(`echo nameserver ${address} > ${site.directory}/resolv.conf`);
    await useNameServer('192.0.2.53');
    await sh(`mount --bind ${site.directory}/resolv.conf /etc/resolv.conf
      ip address add 192.0.2.54/32 dev lo`);
    const server = spawn('dnsmasq', [
      ...['--no-daemon', '--conf-file=/dev/null', '--no-resolv', '--bind-interfaces'],
      ...['--listen-address=192.0.2.54', '--address=/bank.example/192.0.2.7'],
    ]);
    onTestFinished(() => void server.kill());
    await runServer('till');
    await runServer('shop', { networks: [{ name: 'back' }] });
    const pids = [await pidOf('till'), await pidOf('shop')];
    await useNameServer('192.0.2.54');
    for (const name of ['till', 'shop']) {
      const query = ['nslookup', '-type=a', '-timeout=1', 'bank.example'];
      const lookUp = async () =>
        rig.docker('exec', await containerOf(name), ...query).catch(String);
      await expect.poll(lookUp, { timeout: 60_000, interval: 500 }).toContain('192.0.2.7');
    }
    expect([await pidOf('till'), await pidOf('shop')]).toEqual(pids);
  });
});

function firewallTests(): void {
  const options = { timeout: LIMIT_MS };
  const untilCopied = (text: string) => {
    const copies = `/run/tendril/firewall/${site.root.uid} /dev/shm/*-firewall/${site.root.uid}`;
    const find = () => sh(`grep -rsl -e '${text}' ${copies} || true`);
    return site.until(`the copy has ${text}`, async () => (await find()) !== '', 30_000);
  };

  test('the first containers start after a firewall reload', options, async () => {
    await untilCopied('office');
    await sh('nft flush ruleset');
    await runServer('web');
    await runServer('db', { networks: [{ name: 'back' }] });
    await untilCopied('-i br-.*DNAT');
  });

  for (const reload of ['nft flush ruleset', 'iptables -F', 'iptables -t nat -F'])
    test(`the same rules are back after \`${reload}\`, without a restart`, options, async () => {
      const [rules, pid] = [await listRules(), await pidOf('db')];
      expect(rules).toMatch(/-A DOCKER-USER -j office.*-P FORWARD DROP/s);
      await sh(reload);
      await expect.poll(listRules, { timeout: 15_000, interval: 500 }).toBe(rules);
      expect(await pidOf('db')).toBe(pid);
      await untilNode(/ready /);
    });

  test('docker/no-stale-rules, after a reload while tendril is down', options, async () => {
    await rig.docker('run', '-d', '--name=other', '-p', '18099:99', IMAGE, 'sleep', '1000');
    await untilCopied('18099');
    await site.root.kill();
    await sh('nft flush ruleset');
    await rig.docker('kill', 'other', await containerOf('db'));
    await site.root.start();
    await site.until('db runs again', async () => (await containerOf('db')) !== '', 60_000);
    expect(await listRules()).not.toMatch(/dport (18099|99) /);
    const port = /:(\d+)$/.exec(await rig.docker('port', await containerOf('db')))?.[1];
    expect(await sh(`busybox nc 172.17.0.1 ${port} < /dev/null`)).toBe('db');
  });

  test('a network that the copy lacks is reported until it is gone', options, async () => {
    await site.root.kill();
    await rig.docker('network', 'create', 'late');
    await sh('nft flush ruleset');
    await site.root.start();
    await expect.poll(listRules, { timeout: 30_000, interval: 500 }).toContain('DNAT');
    await untilNode(/containers cut off/);
    await rig.docker('network', 'rm', 'late');
    await untilNode(/ready /);
  });
}
