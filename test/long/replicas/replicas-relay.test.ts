/**
 * A replica that reaches the leader only through another replica, from its first start; real
 * processes, each in its own network.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Group, startGroup } from '../../rig/group.ts';
import { Network } from '../../rig/network.ts';

let network: Network;
let group: Group;
/** The leader when n3 joins, which n3 cannot reach. */
let leader: string;

beforeAll(async () => {
  network = await Network.open();
  const add = async (name: string) => {
    const host = await network.add(name);
    if (name === 'n3') {
      await network.cutOneWay(leader, 'n3');
      await network.cutOneWay('n3', leader);
    }
    return host;
  };
  group = await startGroup({ voters: 2, network: { add } });
});
afterAll(async () => {
  try {
    await group?.close();
  } finally {
    await network?.close();
  }
});

test('a replica joins, follows and works through another one, until that one dies', async () => {
  const { site } = group;
  leader = await group.leader();
  const relay = leader === 'root' ? 'n2' : 'root';
  await group.join('n3', 'voter', [], relay);
  await group.run('on-n3', { placement: { node: 'n3' } });
  await site.apply('n3', 'through-the-relay', { replicas: 0 });
  const replicas = await site.cli('--context', 'n3', 'get', 'replicas');
  expect(replicas.stdout).toMatch(new RegExp(`^${leader} .* through ${relay} `, 'm'));

  await site.node(relay).kill();
  await group.isAlone('n3');
  await network.heal();
  await site.apply('n3', 'over-the-direct-link', { replicas: 0 });
  await site.node(relay).start();
  await group.settled();
});
