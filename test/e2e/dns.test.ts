/** Users find a service by DNS: real processes on two nodes, asked by `dig`. */
import { execFile } from 'node:child_process';
import { rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { freePort } from '../rig/free-port.ts';
import { type Group, startGroup } from '../rig/group.ts';
import { WEB_SPEC } from '../rig/web.ts';

const ZONE = 'edge.example.org';
const NODES = {
  root: { address: '198.51.100.1', position: '48.14,11.58', subnet: '+subnet=203.0.113.0/24' },
  n2: { address: '198.51.100.2', position: '52.52,13.40', subnet: '+subnet=2001:db8::/56' },
} as const;
type NodeName = keyof typeof NODES;
const POSITIONS = '203.0.113.0/24,48.25,11.65\n2001:db8::/32,52.40,13.06\n';

const CLUSTER = 'till';
type ServerName = NodeName | typeof CLUSTER;

const ports: Record<ServerName, number> = { root: 0, n2: 0, till: 0 };
const positions = join(tmpdir(), `tendril-users-${process.pid}.csv`);
let group: Group;

beforeAll(async () => {
  await writeFile(positions, POSITIONS);
  for (const name of ['root', 'n2', CLUSTER] as const) ports[name] = await freePort();
  const flags = (node: string) => {
    const name = node as ServerName;
    const dns = ['--dns', `127.0.0.1:${ports[name]}`, '--dns-zone', ZONE];
    if (name === CLUSTER) return dns;
    const { address, position } = NODES[name];
    return [...dns, '--user-positions', positions, '--address', address, '--position', position];
  };
  group = await startGroup({ voters: 2, clusters: { [CLUSTER]: 0 }, flags });
});
afterAll(async () => {
  await rm(positions, { force: true });
  await group?.close();
});

/** The lines of the answer, without the comments. */
async function dig(at: ServerName, ...words: readonly string[]): Promise<string> {
  const server = ['@127.0.0.1', '-p', String(ports[at]), '+tries=1', '+timeout=5'];
  const { stdout } = await promisify(execFile)('dig', [...server, ...words]);
  return stdout.trim();
}

const addressFor = (user: NodeName, at: NodeName, ...words: readonly string[]) =>
  dig(at, '+short', NODES[user].subnet, ...words, `web.${ZONE}`);

test('each replica sends users to the nearest instance, also without a leader', async () => {
  const { site } = group;
  const areReady = async () =>
    (await site.api('root').nodes()).items.filter(({ state }) => state === 'ready').length === 2;
  await site.until('both nodes are ready', areReady, 10_000);
  await site.apply('root', 'web', { ...WEB_SPEC, replicas: 2 });
  const instances = await site.running('root', 'web', 2);
  expect(new Set(instances.map(({ node }) => node)).size).toBe(2);
  const areServed = async () => {
    for (const at of ['root', 'n2'] as const)
      for (const user of ['root', 'n2'] as const)
        if ((await addressFor(user, at)) !== NODES[user].address) return false;
    return true;
  };
  await site.until('both replicas know both instances', areServed, 10_000);
  expect(await addressFor('n2', 'n2', '+tcp')).toBe(NODES.n2.address);

  const remote = instances.find(({ node }) => node === 'n2');
  const port = await dig('root', '+short', NODES.n2.subnet, `_http._tcp.web.${ZONE}`, 'SRV');
  expect(port).toBe(`0 0 ${remote?.endpoints[0]?.port} ${remote?.id}.web.${ZONE}.`);
  expect(await dig('n2', `db.${ZONE}`)).toContain('status: NXDOMAIN');
  expect(await dig('n2', 'example.com')).toContain('status: REFUSED');
  expect(await dig('n2', `web.${ZONE}`, 'AAAA')).toMatch(/status: NOERROR.* ANSWER: 0/s);
  const servers = (await dig('n2', '+short', ZONE, 'NS')).split('\n');
  expect(servers.sort()).toEqual([`n2.ns.${ZONE}.`, `root.ns.${ZONE}.`]);

  const { stdout } = await site.cli('--context', 'n2', 'resolve', 'web', '--for', '203.0.113.9');
  expect(stdout).toMatch(/^INSTANCE +ADDRESS +PORT +WHY\nweb-\d+ +198\.51\.100\.1 +\d+ +nearest, /);

  await site.node('root').kill();
  await group.isAlone('n2');
  expect(await addressFor('root', 'n2')).toBe(NODES.root.address);
  expect(await addressFor('n2', 'n2')).toBe(NODES.n2.address);
  await site.node('root').start();
  await group.settled();
});

test('a cluster cannot tell that its parent has no such service', async () => {
  expect(await dig(CLUSTER, `db.${ZONE}`)).toContain('status: SERVFAIL');
});

test('a question starts the first instance of a service that has ended for lack of users', async () => {
  const { site } = group;
  const manifest = `apiVersion: tendril/v1
kind: Service
metadata: { name: shop }
spec:
  runtime: process
  command: ${JSON.stringify(WEB_SPEC.command)}
  replicas: 0
  ports: [{ hostPort: ${await freePort()} }]
  selfOrganising: { min: 0, max: 2 }
`;
  const context = ['--context', await group.leader()];
  const applied = await site.cliWithInput(manifest, ...context, 'apply', '-f', '-');
  expect(applied).toMatchObject({ exitCode: 0 });
  // A follower learns of the service a moment after the leader, and a busy machine starts slowly.
  const find = (at: NodeName) =>
    site.until(
      `${at} finds the shop`,
      () => dig(at, '+short', `shop.${ZONE}`).then(orNull),
      10_000,
    );
  const found = await Promise.all([find('root'), find('n2')]);
  const [instance] = await site.running(await group.leader(), 'shop', 1);
  const address = instance?.endpoints[0]?.address;
  expect(found).toEqual([address, address]);
});

test('resolve says why a service has no instance for users', async () => {
  const { site } = group;
  const leader = await group.leader();
  const told = async () =>
    (await site.cli('--context', leader, 'resolve', 'broken', '--for', '203.0.113.9')).stderr;
  const spec = { command: ['false'], ports: [{ hostPort: await freePort() }] };
  const selfOrganising = { min: 0, max: 1 };
  await site.apply(leader, 'broken', { ...spec, replicas: 0, selfOrganising });
  expect(await told()).toContain('with a port (has no users; the next DNS query starts');
  await site.apply(leader, 'broken', { ...spec, replicas: 1 });
  const hasFailed = async () => (await told()).includes('with a port (exited with code 1');
  await site.until('the reason is the failure', hasFailed, 20_000);
});

const orNull = (text: string) => (text === '' ? null : text);
