/** The rollback of a release that has reached places where the earlier version cannot run. */
import { describe, expect, test } from 'vitest';
import { applicationRequest } from '../../src/services/applications/core/testing/manifests.ts';
import {
  boot,
  CONTAINER,
  DATABASE,
  PROCESS,
  testRollbacks,
  versionsOf,
} from './unsuitable-nodes.ts';

// test/long/fleet/sim-release-layouts.test.ts has more layouts.
describe.each([
  { clusters: 1, replicas: 'per-node', isApplication: false },
  { clusters: 3, replicas: 'per-site', isApplication: true },
])('rollouts/skip-unsuitable-nodes: %j', testRollbacks);

test('a skipped node keeps a member that only the newer version has', async () => {
  const s = await boot(2);
  const release = async (programs: Record<string, object>, VERSION: string) => {
    const members = Object.entries(programs).map(([name, program]) => [
      name,
      { ...program, replicas: 'per-node', env: { VERSION }, update: { deadline: '30s' } },
    ]);
    await s.world.submit(s.root, applicationRequest('shop', Object.fromEntries(members)));
    await s.world.run(90_000);
  };
  await release({ till: CONTAINER }, '1');
  await release({ till: PROCESS, db: DATABASE }, '2');
  await s.world.submit(s.root, { type: 'rollbackApplication', name: 'shop' });
  await s.world.run(120_000);
  expect(versionsOf(s)).toEqual(['22', '1', '1']);
  await release({ till: PROCESS }, '3');
  expect(versionsOf(s)).toEqual(['3', '3', '3']);
});

test('`strategy: recreate` rolls back once the unsuitable node is drained', async () => {
  const s = await boot(0);
  const common = { replicas: 'per-node', update: { strategy: 'recreate' } };
  await s.apply('till', { ...CONTAINER, ...common, env: { VERSION: '1' } });
  await s.world.run(20_000);
  await s.apply('till', { ...PROCESS, ...common, env: { VERSION: '2' } });
  await s.world.run(30_000);
  await s.world.submit(s.root, { type: 'rollbackService', name: 'till' });
  await s.world.run(20_000);
  expect(versionsOf(s)).toEqual(['2', '2', '2']);
  await s.world.submit(s.root, { type: 'drainChild', child: 'n1', draining: true });
  await s.world.run(20_000);
  expect(versionsOf(s)).toEqual(['', '1', '1']);
});
