/** The leader of an orchestrator is killed while it moves users to another instance. */
import { rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { must } from '../../../src/core/base/assert.ts';
import { startGroup } from '../../rig/group.ts';
import { Network } from '../../rig/network.ts';
import { NetworkUser, SERVICE_FOR_USERS } from '../../rig/network-user.ts';

const POSITIONS: Readonly<Record<string, string>> = {
  n2: '48.137,11.575',
  n3: '48.249,11.651',
};
const ZONE = 'edge.test';

test('another leader finishes what a killed one has begun', async () => {
  const loadFile = join(tmpdir(), `tendril-load-${process.pid}.json`);
  await writeFile(loadFile, JSON.stringify({ cpu: 0.1, memory: 0.1, disk: 0.1 }));
  const network = await Network.open();
  const host = await network.add('user');
  const flags = (name: string) => {
    const position = POSITIONS[name];
    const dns = ['--dns', '0.0.0.0:53', '--dns-zone', ZONE, '--load-from', loadFile];
    return position === undefined ? dns : [...dns, '--position', position];
  };
  const group = await startGroup({ voters: 3, network, flags });
  let user: NetworkUser | undefined;
  try {
    const { site } = group;
    const addressOf = (name: string) => must(site.node(name).place, name).address;
    await site.apply('root', 'game', {
      ...SERVICE_FOR_USERS,
      placement: { near: { latitude: 48.137, longitude: 11.575 }, policy: 'nearest' },
      selfOrganising: { max: 2, latency: 50 },
    });
    await site.running('root', 'game', 1);
    const player = new NetworkUser(host, addressOf('n3'), `game.${ZONE}`);
    user = player;
    await site.until('n2 serves the user', async () => player.served === addressOf('n2'), 20_000);

    await network.setDelay('user', 'n2', 100);
    const isNeeded = async () => site.node('n2').log.some(({ networks }) => networks !== undefined);
    await site.until('n2 reports a slow user', isNeeded, 20_000);
    await site.node(await group.leader()).kill();
    await site.until('n3 serves the user', async () => player.served === addressOf('n3'), 60_000);
    expect(player.failures).toEqual([]);
  } finally {
    user?.stop();
    await group.close();
    await network.close();
    await rm(loadFile);
  }
});
