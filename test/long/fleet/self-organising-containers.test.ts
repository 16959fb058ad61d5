/**
 * A containerised service that follows its users (ADR 0047). Each node has a Docker engine of its
 * own. One leads users to its containers through docker-proxy, the other by NAT.
 */
import { rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { must } from '../../../src/core/base/assert.ts';
import { serviceSchema } from '../../../src/core/model/spec/service.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { type DockerRig, startDockerRig } from '../../rig/docker.ts';
import { Network, type NetworkHost } from '../../rig/network.ts';
import { NetworkUser } from '../../rig/network-user.ts';

const NODES: Readonly<Record<string, { readonly position: string; readonly docker: string[] }>> = {
  'city-1': { position: '48.137,11.575', docker: ['--iptables=false'] },
  'city-2': { position: '48.249,11.651', docker: [] },
};
const ZONE = 'edge.test';
const IMAGE = 'tendril-test/game:1';
const GAME = serviceSchema.parse({
  apiVersion: 'tendril/v1',
  kind: 'Service',
  metadata: { name: 'game' },
  spec: {
    runtime: 'container',
    image: IMAGE,
    command: ['httpd', '-f', '-p', '80', '-h', '/etc'],
    ports: [{ containerPort: 80, hostPort: 8080 }],
    resources: { cpu: 0.1, memory: '64Mi' },
    placement: { near: { latitude: 48.137, longitude: 11.575 }, policy: 'nearest' },
    stopGrace: '100ms',
    selfOrganising: { max: 2, latency: '50ms', idleAfter: '3s' },
  },
});

const loadFile = join(tmpdir(), `tendril-load-${process.pid}.json`);
const engines: DockerRig[] = [];
let network: Network;
let site: Deployment;
let host: NetworkHost;
let user: NetworkUser | undefined;

beforeAll(async () => {
  await writeFile(loadFile, JSON.stringify({ cpu: 0.1, memory: 0.1, disk: 0.1 }));
  network = await Network.open();
  host = await network.add('user');
  const flags = (name: string): readonly string[] => {
    if (name === 'city') return ['--dns', '0.0.0.0:53', '--dns-zone', ZONE];
    const node = NODES[name];
    return node ? ['--position', node.position, '--load-from', loadFile] : [];
  };
  site = await startDeployment({ clusters: { city: 2 }, network: { add: addHost }, flags });
});
afterAll(async () => {
  user?.stop();
  await site?.close();
  await Promise.all(engines.map((engine) => engine.stop()));
  await network?.close();
  await rm(loadFile);
});

async function addHost(name: string): Promise<NetworkHost> {
  const place = await network.add(name);
  const node = NODES[name];
  if (!node) return place;
  const engine = await startDockerRig({ place, flags: node.docker });
  engines.push(engine);
  await engine.makeBusyboxImage(IMAGE);
  // With a container, the network of Docker has an address of its own.
  await engine.docker('run', '--detach', IMAGE, 'sleep', '1000000');
  return { ...place, command: [...place.command, 'env', `DOCKER_HOST=${engine.dockerHost}`] };
}

test('moves users and ends the idle container, with docker-proxy and with NAT', async () => {
  const addressOf = (name: string) => must(site.node(name).place, name).address;
  await site.api('root').apply([GAME], { dryRun: false });
  await site.running('root', 'game', 1, 30_000);
  const player = new NetworkUser(host, addressOf('city'), `game.${ZONE}`);
  user = player;
  const isServedBy = (name: string) => async () => player.served === addressOf(name);
  await site.until('city-1 serves the user', isServedBy('city-1'), 20_000);

  await network.setDelay('user', 'city-1', 100);
  await site.until('city-2 serves the user', isServedBy('city-2'), 30_000);
  const isAlone = async () => (await site.api('city').instances()).length === 1;
  await site.until('the idle instance has ended', isAlone, 30_000);
  expect(player.failures).toEqual([]);

  await network.setDelay('user', 'city-2', 100);
  const isMeasured = async () =>
    site.node('city-2').log.some(({ networks }) => networks !== undefined);
  await site.until('city-2 has measured the user', isMeasured, 20_000);
});
