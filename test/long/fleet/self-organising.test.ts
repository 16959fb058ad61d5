/** A service that follows its users, at a site that is cut off from the root (ADR 0047). */
import { rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { must } from '../../../src/core/base/assert.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { Network, type NetworkHost } from '../../rig/network.ts';
import { NetworkUser, SERVICE_FOR_USERS } from '../../rig/network-user.ts';

const POSITIONS: Readonly<Record<string, string>> = {
  'city-1': '48.137,11.575',
  'city-2': '48.249,11.651',
};
const ZONE = 'edge.test';

/** The tests around it need all of the machine. */
const loadFile = join(tmpdir(), `tendril-load-${process.pid}.json`);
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
    const position = POSITIONS[name];
    return position === undefined ? [] : ['--position', position, '--load-from', loadFile];
  };
  site = await startDeployment({ clusters: { city: 2 }, network, flags });
});
afterAll(async () => {
  user?.stop();
  await network?.heal();
  await site?.close();
  await network?.close();
  await rm(loadFile);
});

const addressOf = (name: string) => must(site.processes.get(name)?.place, name).address;

const GAME = {
  ...SERVICE_FOR_USERS,
  selfOrganising: { max: 4, latency: 50, idleAfter: '4s' },
};

function startUser(): NetworkUser {
  user = new NetworkUser(host, addressOf('city'), `game.${ZONE}`);
  return user;
}

test('moves users, adds an instance and ends one, without the root', async () => {
  await site.apply('root', 'game', GAME);
  await site.running('root', 'game', 1);
  const shareOf = async () => {
    const [service] = await site.api('city').services();
    return service?.spec.selfOrganising?.max;
  };
  await site.until('the site has its share', async () => (await shareOf()) === 2, 30_000);
  await network.cut(['root']);

  const player = startUser();
  const first = await site.until('the user has an instance', async () => player.served, 20_000);
  const near = must(
    Object.keys(POSITIONS).find((name) => addressOf(name) === first),
    'a node of the site',
  );
  await network.setDelay('user', near, 100);
  const isServedElsewhere = async () => player.served !== first;
  await site.until('the user has another instance', isServedElsewhere, 30_000);
  const running = async () =>
    (await site.api('city').instances()).filter(({ state }) => state === 'RUNNING').length;
  await site.until('one of two instances has ended', async () => (await running()) === 1, 30_000);
  user?.stop();
  expect(player.failures).toEqual([]);
  const { stdout } = await site.cli('--context', 'city', 'describe', 'service', 'game');
  expect(stdout).toMatch(/Moved users:\n.*\n.* game-1\.1 +game-1\.2 +(moving|arrived)\n/);

  await network.heal();
  const isWhole = async () => (await site.api('root').service('game')).running === 1;
  await site.until('the root sees the service again', isWhole, 30_000);
});

test('an update and a drain break no request of its users', async () => {
  for (const name of Object.keys(POSITIONS)) await network.setDelay('user', name, 1);
  const isAlone = async () => (await site.api('city').instances()).length === 1;
  await site.until('the other node is free', isAlone, 30_000);
  const player = startUser();
  await site.until('the user has an instance', async () => player.served, 20_000);
  await site.apply('root', 'game', { ...GAME, env: { VERSION: '2' } });
  const isUpdated = async () => {
    const { generation, phase } = await site.api('root').service('game');
    return generation === 2 && phase === 'RUNNING';
  };
  await site.until('the update is complete', isUpdated, 60_000);
  const instances = await site.api('city').instances();
  const used = must(instances.find(({ ready }) => ready)?.child, 'a node with the instance');
  await site.api('city').drain('node', used, true);
  const hasLeft = async () =>
    (await site.api('city').instances()).every(({ child }) => child !== used);
  await site.until('the node is empty', hasLeft, 60_000);
  user?.stop();
  expect(player.failures).toEqual([]);
});
