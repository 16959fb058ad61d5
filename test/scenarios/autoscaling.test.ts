/** Autoscaled services in virtual time, with the real agents and orchestrators (ADR 0035). */
import { describe, expect, it } from 'vitest';
import { CodedError } from '../../src/core/model/errors.ts';
import { Scenario, specOf } from '../sim/scenario.ts';
import { PER_SITE, shareDemand, viewAt, WEB } from '../sim/seeded/autoscaling.ts';
import { runSeed } from '../sim/simulations.ts';

const countAt = (s: Scenario, site: string) =>
  s.places('web').filter((node) => node.startsWith(`${site}/`)).length;

const logLengths = ({ world }: Scenario) =>
  world.orchestrators.map(({ driver }) => driver?.core.logPosition.index);

it('each site follows its own load, also offline and across a power cut', async () => {
  const s = await Scenario.boot({}, 1);
  const demand = shareDemand(s);
  await s.apply('web', PER_SITE);
  await s.settled();
  s.cutOff('c1');
  demand.c1 = 0.19;
  await s.world.until(() => countAt(s, 'c1') === 4, 30_000, 'the offline site grows');
  expect(countAt(s, 'c2')).toBe(1);

  const box = [s.world.orchestrator('c1'), s.world.node('c1/n1')];
  for (const machine of box) machine.cutPower();
  await s.world.run(5_000);
  for (const machine of box) machine.start();
  await s.world.run(60_000);
  expect(countAt(s, 'c1')).toBe(4);
  expect(viewAt(s.root).scaling).toMatchObject([{ site: 'c1', count: 1, isOffline: true }, {}]);

  s.reconnect('c1');
  await s.settled();
  expect(viewAt(s.root)).toMatchObject({
    generation: 1,
    phase: 'RUNNING',
    scaling: [
      { site: 'c1', count: 4, state: 'steady', lastChange: { from: 1, to: 4 } },
      { site: 'c2', count: 1, state: 'steady' },
    ],
  });
  demand.c1 = 0;
  await s.world.run(25_000);
  expect(countAt(s, 'c1')).toBe(4);
  await s.world.until(() => countAt(s, 'c1') === 1, 30_000, 'the site shrinks');
});

it('a group does not grow onto a faulty node', async () => {
  const s = await Scenario.boot({ clusters: 1 }, 2);
  shareDemand(s).c1 = 3;
  s.world.node('c1/n2').host.findings = { DiskUnwritable: 'the disk is read-only' };
  await s.world.run(15_000);
  await s.apply('web', { ...PER_SITE, resources: { cpu: 1 } });
  await s.world.run(60_000);
  expect(s.places('web')).toEqual(['c1/n1', 'c1/n1']);
});

it('a steady load writes nothing, and scaling never makes the site unready', async () => {
  const s = await Scenario.boot({ startMs: 3_000 }, 1);
  const demand = shareDemand(s);
  await s.apply('web', PER_SITE);
  await s.settled();
  demand.c1 = 0.14;
  for (let step = 0; step < 300; step += 1) {
    await s.world.run(100);
    expect(viewAt(s.root)).toMatchObject({ phase: 'RUNNING', running: 2 });
  }
  expect(countAt(s, 'c1')).toBe(3);
  await s.world.run(120_000);
  const before = logLengths(s);
  await s.world.run(180_000);
  expect(logLengths(s)).toEqual(before);
});

it.each([
  ['one site', WEB],
  ['every site', PER_SITE],
])('an instance that starts beside a ready one at %s causes no warning', async (_, spec) => {
  const s = await Scenario.boot({ clusters: 1 }, 1);
  const demand = shareDemand(s);
  s.world.node('c1/n1').host.init.warmUpMs = 6_000;
  await s.apply('web', spec);
  await s.settled();
  demand.c1 = 0.14;
  await s.world.run(60_000);
  await s.apply('web', { ...spec, env: { RELEASE: '2' } });
  await s.world.run(60_000);
  expect(s.starts()).toBe(6);
  const events = s.root.driver?.core.eventsAfter(0);
  expect(events?.filter(({ level }) => level === 'warning')).toEqual([]);
});

it('an oscillating load changes the count once, and the root shows why', async () => {
  const s = await Scenario.boot({ clusters: 1 }, 1);
  const demand = shareDemand(s);
  await s.apply('web', WEB);
  await s.settled();
  for (let period = 0; period < 8; period += 1) {
    for (const cores of [0.19, 0.01]) {
      demand.c1 = cores;
      await s.world.run(15_000);
    }
  }
  expect(s.starts()).toBe(4);
  expect(viewAt(s.root).scaling).toMatchObject([{ site: 'c1', count: 4, state: 'oscillating' }]);
});

it.each([
  ['one site', WEB],
  ['every site', PER_SITE],
])('an update at %s keeps the count, and completes on a full box', async (_, base) => {
  const s = await Scenario.boot({ clusters: 1 }, 1);
  const demand = shareDemand(s);
  const spec = { ...base, resources: { cpu: 0.6, memory: '16Mi' } };
  await s.apply('web', spec);
  demand.c1 = 1.8;
  await s.world.run(40_000);
  // autoscaling/no-pending-growth
  expect(viewAt(s.root)).toMatchObject({
    phase: 'RUNNING',
    scaling: [{ count: 3, state: 'no-capacity' }],
  });
  const before = s.ids('web');
  await s.apply('web', { ...spec, env: { RELEASE: '2' } });
  const isDone = () => {
    expect(countAt(s, 'c1')).toBeGreaterThanOrEqual(2);
    return s.root.driver?.core.state.services.get('web')?.versions?.[1]?.outcome === 'worked';
  };
  await s.world.until(isDone, 120_000, 'the update completes');
  await s.settled();
  expect(s.ids('web').filter((id) => !before.includes(id))).toHaveLength(3);
});

it('a site grows with the old version while it cannot download the new one', async () => {
  const s = await Scenario.boot({ clusters: 1 }, 1);
  const demand = shareDemand(s);
  const spec = { ...PER_SITE, update: { order: 'stop-first', provenAfter: '2s' } };
  await s.apply('web', spec);
  await s.settled();
  const { host } = s.world.node('c1/n1');
  let finishDownload = (): void => undefined;
  const download = new Promise<void>((resolve) => {
    finishDownload = resolve;
  });
  host.download = () => download;
  await s.apply('web', { ...spec, env: { RELEASE: '2' } });
  await s.world.run(5_000);
  s.cutOff('c1');
  demand.c1 = 0.14;
  await s.world.until(() => countAt(s, 'c1') === 3, 30_000, 'the site grows');
  const releases = () => host.running().map((id) => host.instances.get(id)?.assignment.spec.env);
  expect(releases()).toEqual([{}, {}, {}]);
  finishDownload();
  s.reconnect('c1');
  await s.settled();
  expect(releases()).toEqual(Array(3).fill({ RELEASE: '2' }));
});

describe.each([0, 1])('on a full box below %i sites', (clusters) => {
  const sized = (cpu: number, RELEASE: string) => ({
    ...WEB,
    resources: { cpu, memory: '16Mi' },
    env: { RELEASE },
  });
  const releasesOf = ({ world }: Scenario) =>
    world.nodes.flatMap(({ host }) =>
      host.running().map((id) => host.instances.get(id)?.assignment.spec.env.RELEASE),
    );

  async function startBusy(spec: object): Promise<Scenario> {
    const s = await Scenario.boot({ clusters }, 1);
    Object.assign(shareDemand(s), { root: 5, c1: 5 });
    await s.apply('web', spec);
    await s.world.run(60_000);
    return s;
  }

  it('a rollback to larger instances gives up the ones that no longer fit', async () => {
    const s = await startBusy(sized(0.9, '1'));
    await s.apply('web', sized(0.3, '2'));
    await s.world.until(() => releasesOf(s).join('') === '222222', 120_000, 'the group grows');
    await s.world.submit(s.root, { type: 'rollbackService', name: 'web' });
    await s.world.run(120_000);
    expect(releasesOf(s)).toEqual(['1', '1']);
  });

  it('an update to larger instances completes with fewer of them', async () => {
    const s = await startBusy(sized(0.6, '1'));
    await s.apply('web', sized(0.8, '2'));
    await s.world.run(120_000);
    expect(releasesOf(s)).toEqual(['2', '2']);
  });

  it.each([
    [0.8, ['2', '2']],
    [1.7, ['2']],
  ])('a full group yields capacity to an unproven version of %f cores', async (cpu, releases) => {
    const s = await startBusy(sized(0.5, '1'));
    await s.apply('web', sized(cpu, '2'));
    await s.world.run(120_000);
    expect(releasesOf(s)).toEqual(releases);
    expect(s.starts()).toBe(4 + releases.length);
  });

  it('a full group yields one instance to a start-first update, and then grows again', async () => {
    const s = await startBusy(sized(0.5, '1'));
    await s.apply('web', { ...sized(0.5, '2'), update: { ...WEB.update, order: 'start-first' } });
    const isDone = () => {
      expect(releasesOf(s).length).toBeGreaterThanOrEqual(3);
      return releasesOf(s).join('') === '2222';
    };
    await s.world.until(isDone, 120_000, 'the update completes');
  });

  it('a group that has yielded to a broken version grows again', async () => {
    const s = await startBusy(sized(0.5, '1'));
    for (const { host } of s.world.nodes)
      host.download = async ({ spec }) => {
        if (spec.env.RELEASE === '2') throw new CodedError('not_found', 'the image');
      };
    await s.apply('web', sized(0.8, '2'));
    await s.world.until(() => releasesOf(s).length === 3, 60_000, 'the group yields');
    await s.world.run(420_000);
    expect(releasesOf(s)).toEqual(['1', '1', '1', '1']);
  });

  it.each([
    ['is too large', 1.8, {}],
    ['matches no node', 0.8, { placement: { labels: { disk: 'ssd' } } }],
  ])('a group yields nothing to a version that %s', async (_, cpu, more) => {
    const s = await Scenario.boot({ clusters }, 1);
    await s.apply('other', { resources: { cpu: 0.5 } });
    Object.assign(shareDemand(s), { root: 5, c1: 5 });
    await s.apply('web', sized(0.5, '1'));
    await s.world.run(60_000);
    const before = s.ids('web');
    await s.apply('web', { ...sized(cpu, '2'), ...more });
    await s.world.run(60_000);
    expect(s.ids('web')).toEqual(before);
  });

  it('a rollback to a version without autoscale restores its count', async () => {
    const s = await startBusy({ ...sized(0.3, '1'), autoscale: undefined, replicas: 2 });
    await s.apply('web', sized(0.3, '2'));
    await s.world.until(() => releasesOf(s).join('') === '222222', 120_000, 'the group grows');
    await s.world.submit(s.root, { type: 'rollbackService', name: 'web' });
    await s.world.run(120_000);
    expect(releasesOf(s)).toEqual(['1', '1']);
  });

  it('a group that is preempted keeps its version, and grows again afterwards', async () => {
    const s = await startBusy(sized(0.5, '1'));
    const namespace = { name: 'default', labels: {}, spec: { maxPriority: 9 } };
    await s.world.submit(s.root, { type: 'applyResource', kind: 'Namespace', ...namespace });
    await s.apply('aid', { priority: 9, resources: { cpu: 1 }, env: { RELEASE: 'aid' } });
    await s.world.run(30_000);
    await s.apply('web', sized(0.5, '2'));
    await s.world.run(120_000);
    expect(releasesOf(s).sort()).toEqual(['2', '2', 'aid']);
    expect(viewAt(s.root).phase).toBe('RUNNING');
    await s.world.submit(s.root, { type: 'deleteService', name: 'aid' });
    await s.world.run(60_000);
    expect(releasesOf(s)).toEqual(['2', '2', '2', '2']);
  });

  it('the quota counts the old instances at the new maximum (quota/count-maximum-size)', async () => {
    const s = await startBusy({ ...sized(0.5, '1'), autoscale: { ...WEB.autoscale, max: 2 } });
    const namespace = { name: 'default', labels: {}, spec: { quota: { cpu: 1 } } };
    await s.world.submit(s.root, { type: 'applyResource', kind: 'Namespace', ...namespace });
    const request = { name: 'web', labels: {}, spec: specOf(sized(0.1, '2')) };
    expect(await s.world.submit(s.root, { type: 'applyService', ...request })).toMatchObject({
      error: { code: 'quota_exceeded' },
    });
  });
});

it.each([1, 2])(
  'under any faults, each group stays within its bounds and follows its load, with seed %i',
  async (seed) => {
    await runSeed('autoscaling', seed);
  },
);
