/** Updates that once stopped halfway, reduced from seeds of the deployment simulation. */
import { describe, expect, test } from 'vitest';
import { Scenario } from './scenario.ts';

const versionsOf = (s: Scenario) => s.versionsByNode().flat();

describe.each([0, 1])('with %i sites', (clusters) => {
  test.each([1, 2])(
    'state/exclusive-volumes: two replicas on a node cannot both gain a volume, %i at a time',
    async (maxParallel) => {
      const s = await Scenario.boot({ clusters }, 1, 'container');
      const update = { maxParallel, deadline: '20s' };
      const web = { runtime: 'container', image: 'web:1', replicas: 2, update };
      await s.apply('web', { ...web, env: { VERSION: '1' } });
      await s.world.run(15_000);
      const volumes = [{ name: 'data', path: '/data' }];
      await s.apply('web', { ...web, env: { VERSION: '2' }, volumes });
      await s.world.run(15_000);
      expect(versionsOf(s).sort()).toEqual(['1', '2']);
      await s.world.run(45_000);
      expect(versionsOf(s)).toEqual(['1', '1']);
    },
  );

  test('a failed version makes way for its rollback, despite `order: start-first`', async () => {
    const s = await Scenario.boot({ clusters }, 1);
    const release = (VERSION: string, order: string) =>
      s.apply('web', { resources: { cpu: 1.5 }, env: { VERSION }, update: { order } });
    await release('1', 'start-first');
    await s.world.run(15_000);
    await release('2', 'stop-first');
    await s.keepCrashing('2', 40_000);
    expect(versionsOf(s)).toEqual(['1']);
  });
});

test('a rollback reaches a drained site whose instance has nowhere to go', async () => {
  const scenario = await Scenario.boot({ clusters: 1 }, 1);
  const { root, world } = scenario;
  const update = { order: 'stop-first', provenAfter: '2s', deadline: '10s' };
  await scenario.apply('web', { env: { VERSION: '1' }, update });
  await world.run(10_000);
  await scenario.apply('web', { env: { VERSION: '2' }, update });
  await world.until(() => scenario.versionsByNode().flat().includes('2'), 10_000, 'the switch');
  await world.submit(root, { type: 'drainChild', child: 'c1', draining: true, isForced: true });
  await world.submit(root, { type: 'rollbackService', name: 'web' });
  await world.run(60_000);
  expect(scenario.versionsByNode()).toEqual([['1']]);
  await scenario.settled();
});
