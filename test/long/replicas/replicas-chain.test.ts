/**
 * Five replicas in a chain, in which each one reaches only its neighbours (RODS, figure 9); real
 * processes, each in its own network.
 */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { LEADERSHIP_MODES } from '../../../src/core/model/views/replicas.ts';
import { type Group, startGroup } from '../../rig/group.ts';
import { Network } from '../../rig/network.ts';

const CHAIN = ['root', 'n2', 'n3', 'n4', 'n5'];

describe.each(LEADERSHIP_MODES)('a chain with %s leadership', (leadership) => {
  let network: Network;
  let group: Group;

  beforeAll(async () => {
    network = await Network.open();
    const add = async (name: string) => {
      const host = await network.add(name);
      for (const other of CHAIN.slice(0, CHAIN.indexOf(name)).slice(0, -1))
        await network.setCut(name, other, true);
      return host;
    };
    group = await startGroup({
      network: { add },
      flags: (name) => (name === 'root' ? ['--leadership', leadership] : []),
    });
  });
  afterAll(async () => {
    try {
      await group?.close();
    } finally {
      await network?.close();
    }
  });

  const untilPath = (from: string, to: string, path: string) =>
    group.site.until(
      `${from} reaches ${to} through ${path}`,
      async () => {
        const { replicas } = await group.view(from);
        return replicas.find(({ name }) => name === to)?.relays?.join(', ') === path;
      },
      60_000,
    );

  test('grows at its end, runs work there, and routes around a dead relay', async () => {
    const { site } = group;
    // Only the two ends vote, so every commit has to cross the whole chain.
    for (const [at, name] of CHAIN.slice(1).entries())
      await group.join(name, 'learner', [], CHAIN[at]);
    await group.setRole('n5', 'voter');
    await group.run('on-n5', { placement: { node: 'n5' } });
    await site.apply('n5', 'along-the-chain', { replicas: 0 });
    await untilPath('root', 'n5', 'n2, n3, n4');
    const { stdout } = await site.cli('--context', 'n5', 'get', 'replicas');
    expect(stdout).toMatch(/^root .* through n4, n3, n2 /m);

    await site.node('n3').kill();
    await group.isAlone('n5');
    await network.setCut('n2', 'n4', false);
    await untilPath('n5', 'root', 'n4, n2');
    await site.apply('n5', 'around-the-gap', { replicas: 0 });
    await site.node('n3').start();
    await group.settled();
    expect(group.startedTwice()).toEqual([]);
  }, 240_000);
});
