/** Updates and rollbacks on a node of two cores that has no capacity to spare, in virtual time. */
import { describe, expect, it } from 'vitest';
import { SECOND } from './application-fleet.ts';
import { Scenario } from './scenario.ts';
import { LAYOUTS, release, type Shares, startWith } from './seeded/full-nodes.ts';
import { runSeed } from './simulations.ts';

describe.each(LAYOUTS)('with $clusters sites', (layout) => {
  it('rolls back a release that gave the capacity of a removed member to another', async () => {
    const { fleet, versions } = await startWith(layout, { db: 10, till: 10 });
    await release(fleet, { db: 20 }, 'db');
    await fleet.cutOnReceipt();
    await fleet.run(40 * SECOND);
    expect(fleet.versions()).toEqual(versions);
  });

  it('applications/fit-as-a-whole: stops nothing for a release that is too large', async () => {
    const { fleet, versions } = await startWith(layout, { db: 8, web: 8 });
    await release(fleet, { db: 11, web: 11 });
    await fleet.run(40 * SECOND, () => expect(fleet.versions()).toEqual(versions));
    expect(fleet.view.failedUpdate).toBeTruthy();
  });

  it.each<Shares>([{ db: 5, till: 10 }, { db: 10 }])(
    'rollouts/hold-rollback-capacity: another service waits until %j has worked',
    async (smaller) => {
      const { fleet, versions } = await startWith(layout, { db: 10, till: 10 });
      const report = { resources: { cpu: 0.5 }, env: { VERSION: '1' } };
      const { clusters, root } = fleet.scenario.world;
      await fleet.scenario.apply('report', report, clusters[0] ?? root);
      await release(fleet, smaller, 'db');
      await fleet.run(40 * SECOND);
      expect(fleet.versions()).toEqual(versions);
      const next = await release(fleet, smaller);
      await fleet.run(40 * SECOND);
      expect(fleet.versions()).toEqual({ ...next, report: '1' });
    },
  );
});

it('rollouts/hold-rollback-capacity: the update of another service waits, too', async () => {
  const { fleet, versions } = await startWith({ clusters: 0, nodes: 1, replicas: 1 }, { db: 15 });
  const applyReport = (cpu: number) =>
    fleet.scenario.apply('report', { resources: { cpu }, env: { VERSION: String(cpu) } });
  await applyReport(0.5);
  await fleet.run(15 * SECOND);
  await release(fleet, { db: 10 }, 'db');
  await applyReport(1);
  await fleet.run(40 * SECOND);
  expect(fleet.versions()).toEqual({ ...versions, report: '0.5' });
});

it.each([1, 2])(
  'runs the last release that fits and works, however capacity moves between members: seed %i',
  async (seed) => {
    await runSeed('full-nodes', seed);
  },
);

it('holds no capacity on a node that is too small for the rollback anyway', async () => {
  const s = await Scenario.boot({ clusters: 0 }, 2);
  const onFirst = (cpu: number) => ({ resources: { cpu }, placement: { node: 'n1' } });
  await s.apply('db', onFirst(1.5));
  await s.apply('camera', { resources: { cpu: 1.5 } });
  await s.settled();
  const smaller = { replicas: 2, resources: { cpu: 0.2 }, placement: { policy: 'spread' } };
  await s.apply('camera', { ...smaller, update: { provenAfter: '1h' } });
  await s.world.run(10 * SECOND);
  expect(s.places('camera')).toContain('n1');
  await s.apply('report', onFirst(0.2));
  await s.world.until(() => s.places('report').length > 0, 10 * SECOND, 'report runs');
});
