/**
 * An update stops an instance only when its successor is staged (reconcile/stage-before-stop,
 * agent/staged-never-starts), in virtual time.
 */
import { describe, expect, it } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { CodedError } from '../../src/core/model/errors.ts';
import { Scenario } from './scenario.ts';

const SECOND = 1_000;
const VOLUME = { volumes: [{ name: 'data', path: 'data' }] };

/** Each of these needs the old instance to stop before the new one starts. */
const SERVICES = [
  VOLUME,
  { update: { order: 'stop-first' } },
  { update: { strategy: 'recreate' } },
  { ports: [{ name: 'http', hostPort: 8080 }] },
  { resources: { cpu: 1.5 } },
];
const LAYOUTS = [
  { where: 'on a worker', clusters: 0, replicas: 1 },
  { where: 'at one site', clusters: 1, replicas: 1 },
  { where: 'at every site', clusters: 1, replicas: 'per-site' },
];

describe.each(LAYOUTS)('a service $where', ({ clusters, replicas }) => {
  async function running(service: object) {
    const s = await Scenario.boot({ clusters }, 1);
    const node = must(s.world.nodes[0], 'a node');
    const { host } = node;
    const apply = (VERSION: string, more = {}) =>
      s.apply('db', { replicas, ...service, env: { VERSION }, ...more });
    const versions = () =>
      host.running().map((id) => host.instances.get(id)?.assignment.spec.env.VERSION);
    const outcomes = () =>
      s.root.driver?.core.state.services.get('db')?.versions?.map(({ outcome }) => outcome);
    await apply('1');
    await s.settled();
    return { s, node, host, apply, versions, outcomes };
  }

  it.each(SERVICES)('with %j serves until the download has finished', async (service) => {
    const { s, apply, host, versions } = await running(service);
    const downloads: (() => void)[] = [];
    host.download = () => new Promise((resolve) => downloads.push(resolve));
    await apply('2');
    await s.world.run(20 * SECOND);
    expect([versions(), downloads.length]).toEqual([['1'], 1]);
    for (const finish of downloads) finish();
    await s.world.until(
      () => {
        expect(versions().length).toBeLessThanOrEqual(1);
        return versions()[0] === '2';
      },
      10 * SECOND,
      'the new version runs',
    );
    await s.settled();
    expect(s.starts()).toBe(2);
  });

  it('rolls back without a restart if the image does not exist', async () => {
    const { s, apply, host, outcomes } = await running(VOLUME);
    host.download = () => Promise.reject(new CodedError('image_not_found', 'db:2'));
    await apply('2');
    await s.world.until(() => outcomes()?.[1] === 'failed', 90 * SECOND, 'the version fails');
    await s.settled();
    expect(s.starts()).toBe(1);
  });

  it('does not blame the version for a bad link', async () => {
    const { s, apply, host, outcomes, versions } = await running(VOLUME);
    const { download } = host;
    host.download = () => Promise.reject(new CodedError('image_unavailable', 'db:2'));
    await apply('2');
    await s.world.run(100 * SECOND);
    host.download = download;
    await s.world.until(() => outcomes()?.[1] === 'worked', 90 * SECOND, 'the version works');
    expect(versions()).toEqual(['2']);
  });

  it('restarts only the old version after a power cut during the download (agent/staged-never-starts)', async () => {
    const { s, apply, host, node, versions } = await running({
      ...VOLUME,
      resources: { cpu: 1.5 },
    });
    const { download } = host;
    host.download = () => new Promise(() => undefined);
    await apply('2');
    await s.world.run(5 * SECOND);
    s.cutOff(node.name);
    node.cutPower();
    host.download = download;
    node.start();
    await s.world.run(70 * SECOND);
    expect(versions()).toEqual(['1']);
    s.reconnect(node.name);
    await s.settled();
    expect(versions()).toEqual(['2']);
  });

  it('finishes a staged update although the node was cordoned meanwhile', async () => {
    const { s, apply, host, versions } = await running(VOLUME);
    const downloads: (() => void)[] = [];
    host.download = () => new Promise((resolve) => downloads.push(resolve));
    await apply('2');
    await s.world.run(5 * SECOND);
    const parent = s.world.clusters[0] ?? s.root;
    await s.world.submit(parent, { type: 'cordonChild', child: 'n1', cordoned: true });
    for (const finish of downloads) finish();
    await s.world.run(15 * SECOND);
    expect(versions()).toEqual(['2']);
  });

  it.each([{ placement: { labels: { disk: 'sdd' } } }, { resources: { memory: '3Gi' } }])(
    'keeps running if its successor has no place: %j',
    async (change) => {
      const { s, apply, outcomes } = await running({ ...VOLUME, update: { deadline: '20s' } });
      await apply('2', change);
      await s.world.until(() => outcomes()?.[1] === 'failed', 30 * SECOND, 'the version fails');
      await s.settled();
      expect(s.starts()).toBe(1);
    },
  );
});

it('recreates all instances together, once every node has the new version', async () => {
  const s = await Scenario.boot({ clusters: 0 }, 2);
  const spec = { replicas: 2, resources: { cpu: 1.5 }, update: { strategy: 'recreate' } };
  await s.apply('web', spec);
  await s.settled();
  const before = s.ids('web');
  const downloads: (() => void)[] = [];
  must(s.world.nodes[1], 'a node').host.download = () =>
    new Promise((resolve) => downloads.push(resolve));
  await s.apply('web', { ...spec, env: { VERSION: '2' } });
  await s.world.run(20 * SECOND);
  expect(s.ids('web')).toEqual(before);
  for (const finish of downloads) finish();
  await s.world.until(
    () => {
      const isOld = s.ids('web').map((id) => before.includes(id));
      expect(new Set(isOld).size).toBeLessThanOrEqual(1);
      return isOld.length === 2 && !isOld[0];
    },
    20 * SECOND,
    'the new version runs',
  );
});
