import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { painter } from '../../../src/cli/output/painter.ts';
import { type Principal, principalOfRole } from '../../../src/core/access/principal.ts';
import { CodedError } from '../../../src/core/model/errors.ts';
import type { ClientRequest } from '../../../src/core/model/requests.ts';
import { setLimits } from '../../../src/core/raft/testing/small-limits.ts';
import { formatPlan, hasProblem } from '../../../src/features/plans/cli/format-plan.ts';
import { planLimits } from '../../../src/features/plans/core/limits.ts';
import { applicationRequest } from '../../../src/services/applications/core/testing/manifests.ts';
import { specOf } from '../scenario.ts';
import { runSeed } from '../simulations.ts';
import { checkOneCallPerSite } from './one-call-per-site.ts';
import { PlannedFleet, siteRequest, tallyOf } from './planned-fleet.ts';

const NIGHTS = { timeZone: 'Europe/Berlin', maintenanceWindows: [{ from: '02:00', to: '04:00' }] };

function till(memory: string, more: object = {}, name = 'till'): ClientRequest {
  const spec = specOf({ replicas: 'per-site', resources: { memory }, ...more });
  return { type: 'applyService', name, labels: {}, spec };
}

/** Sites with nodes of this much memory, which run the first version of the till. */
async function start(sites: Record<string, number[]>, more: object = {}): Promise<PlannedFleet> {
  const fleet = await PlannedFleet.start(
    Object.entries(sites).map(([path, nodes]) => ({ path, nodes })),
  );
  await fleet.apply(till('100Mi', more));
  await fleet.world.run(15_000);
  return fleet;
}

const asUser = (name: string) => ({ principal: principalOfRole(name, 'admin') });

/** The planners' time then passes only when the test says so. */
function stopTime(fleet: PlannedFleet) {
  let elapsedMs = 0;
  const timers = new Map<() => void, number>();
  fleet.timers = {
    ...fleet.timers,
    elapsedMs: () => elapsedMs,
    startTimer(ms, fire) {
      if (ms === 0) setImmediate(fire);
      else timers.set(fire, elapsedMs + ms);
      return () => timers.delete(fire);
    },
  };
  return (ms: number) => {
    elapsedMs += ms;
    for (const [fire, atMs] of timers) if (atMs <= elapsedMs && timers.delete(fire)) fire();
  };
}

// In seed 173, a version does not fit at a site that waits for its window. Seed 63 is rolled back
// only after a deadline that begins with a window.
test.each([1, 2, 3, 4, 5, 6, 63, 173])(
  'the plan of seed %i comes true (plans/change-nothing)',
  async (seed) => {
    await runSeed('plans', seed);
  },
);

test('reports a lack of capacity on the node that has the data', async () => {
  const stateful = { volumes: [{ name: 'data', path: 'data' }] };
  const fleet = await start({ a: [512], b: [512, 512] }, stateful);
  const { sites } = await fleet.plan([till('600Mi', stateful)]);
  expect(sites).toMatchObject(Array(2).fill({ problems: [{ kind: 'capacity' }] }));
});

test('names every site that is too small, although the rollout ends at the first', async () => {
  const fleet = await start({ a: [1_024], b: [1_024], c: [512], d: [1_024], e: [512], f: [512] });
  await fleet.takeOffline('f');
  const plan = await fleet.plan([till('600Mi')]);
  expect(formatPlan({ ...plan, resources: [] }, painter(false))).toMatchInlineSnapshot(`
    "2 sites: a, b
      restart      till (2 times)

    f
      unknown      offline

    2 sites: c, e
      no capacity  till: n1 needs 600Mi of memory, 412Mi free

    Sites: 2 with changes, 2 with problems, 1 unknown.
    The rollout of till would be rolled back: c rolled back: till-3.2 was not ready
    for 300 s: n1 needs 600Mi of memory, 412Mi free
    "
  `);
});

test('passes through soak times, approvals and windows, and leaves a pinned site alone', async () => {
  const fleet = await start(
    { a: [512], b: [512], 'south/c': [512] },
    { update: { maxLock: '1h' } },
  );
  await fleet.apply({ type: 'pinSite', kind: 'Service', name: 'till', site: 'b', version: 1 });
  const waves = [
    { name: 'pilot', share: '1%', soak: '36h' },
    { name: 'rest', approval: 'manual' },
  ];
  const windows = ['a', 'south/c'].map((path) => siteRequest({ path, spec: NIGHTS }));
  const requests = [...windows, till('200Mi', { rollout: { waves } })];
  const changes = [{ action: 'restart', count: 1 }];
  expect(await fleet.plan(requests)).toMatchObject({
    sites: [
      { name: 'a', wave: 'pilot', changes, windowClosesAtMs: Date.UTC(2026, 0, 1, 3) },
      { name: 'b', pinnedVersion: 1, changes: [] },
      { name: 'south/c', wave: 'rest', changes },
    ],
    failures: [],
    lastWindowClosesAtMs: Date.UTC(2026, 0, 3, 3),
  });
  const urgent = await fleet.plan(requests, { now: true });
  expect(urgent.lastWindowClosesAtMs).toBeNull();
  expect(Object.keys(tallyOf(urgent))).toEqual(['a till', 'south/c till']);
});

test('includes a rollout that is waiting for a window, also with --now', async () => {
  const fleet = await start({ a: [512] });
  await fleet.apply(siteRequest({ path: 'a', spec: NIGHTS }));
  await fleet.apply(till('200Mi'));
  await fleet.world.run(20_000);
  const sites = [{ name: 'a', changes: [{ action: 'restart', count: 1 }] }];
  expect(await fleet.plan([till('200Mi')])).toMatchObject({
    sites,
    lastWindowClosesAtMs: Date.UTC(2026, 0, 1, 3),
  });
  expect(await fleet.plan([till('200Mi')], { now: true })).toMatchObject({
    sites,
    lastWindowClosesAtMs: null,
  });
});

test('says that a rollout would wait at a wave without sites', async () => {
  const fleet = await start({ a: [512] });
  const rollout = { waves: [{ name: 'pilot', sites: 'tier=tset' }] };
  expect((await fleet.plan([till('200Mi', { rollout })])).failures).toMatchObject([
    { outcome: 'waits' },
  ]);
});

test('reaches a rollout that has to wait for its turn (waves/bounded-tick)', async () => {
  const fleet = await start({ a: [512] });
  const rollout = { waves: [{ name: 'pilot', sites: 'tier=tset' }] };
  for (let at = 0; at < 12; at += 1)
    for (const memory of ['1Mi', '2Mi']) await fleet.apply(till(memory, { rollout }, `idle${at}`));
  await fleet.apply(till('1Mi', {}, 'last'));
  await fleet.world.run(15_000);
  onTestFinished(setLimits({ rolloutRecordsPerTick: 1 }));
  expect((await fleet.plan([till('2Mi', { rollout }, 'last')])).failures).toMatchObject([
    { name: 'last', outcome: 'waits' },
  ]);
});

test('a lost node keeps the service whose data it has', async () => {
  const fleet = await start({ a: [512, 512] }, { volumes: [{ name: 'data', path: 'data' }] });
  const lose = fleet.world.nodes.find(({ host }) => host.running().length > 0)?.name;
  expect((await fleet.plan([], { lose })).sites).toMatchObject([
    { name: 'a', changes: [{ action: 'stop' }], problems: [{ service: 'till', kind: 'data' }] },
  ]);
});

test('a site plans with a new secret without being sent it (plans/no-secrets)', async () => {
  const fleet = await start({ a: [512] });
  const shop = (KEY: string) =>
    applicationRequest('shop', {
      'Secret/key': { data: { KEY } },
      web: { replicas: 'per-site', secrets: [{ name: 'key' }] },
    });
  await fleet.apply(shop('old'));
  await fleet.world.run(15_000);
  expect(JSON.stringify(fleet.coreOf('a').state)).toContain('"sealed ');
  fleet.wire = (_site, body, serve) => {
    expect(body).not.toContain('"sealed ');
    return serve(body);
  };
  // Simulated nodes cannot open secrets, so the old instance stays refused and needs no stop.
  expect(tallyOf(await fleet.plan([shop('new')]))).toEqual({ 'a shop-web': [1, 0] });
});

test('a site rehearses a service whose route has its own certificate', async () => {
  const fleet = await start({ a: [512] });
  const publish = [{ host: 'shop.example.org', path: '/', certificate: 'tls' }];
  const shop = applicationRequest('shop', {
    'Secret/tls': { data: { certificate: 'c', key: 'k' } },
    web: { replicas: 'per-site', ports: [{ name: 'http' }], publish },
  });
  expect(tallyOf(await fleet.plan([shop]))).toEqual({ 'a shop-web': [1, 0] });
});

test('a user sees only the own namespace (plans/own-namespaces-only)', async () => {
  const fleet = await start({ a: [512], b: [512] });
  await fleet.takeOffline('b');
  const sitesFor = async (namespace: string) => {
    const grants: Principal['grants'] = [
      { permissions: ['services.read'], namespaces: [namespace], level: 0 },
    ];
    const { sites } = await fleet.plan([till('200Mi')], { principal: { name: 'ada', grants } });
    return sites.map(({ name }) => name);
  };
  expect(await sitesFor('default')).toEqual(['a', 'b']);
  expect(await sitesFor('other')).toEqual([]);
});

test('a silent site is unknown, and no site can speak for another', async () => {
  const fleet = await start({ a: [512], b: [512] });
  fleet.wire = async (site, body, serve) => {
    if (site === 'a') throw new CodedError('unreachable', 'a did not respond');
    const { reports, sites } = JSON.parse(await serve(body));
    return JSON.stringify({ reports, sites: [...sites, { ...sites[0], path: 'invented' }] });
  };
  expect(await fleet.plan([till('200Mi')])).toMatchObject({
    sites: [
      { name: 'a', unknown: 'a did not respond', downloadBytes: null },
      { name: 'b', changes: [{ action: 'restart' }] },
    ],
    failures: [],
  });
});

test('limits concurrent plans, and recovers from a defect', async () => {
  const fleet = await start({ a: [512] });
  const [before, { wire }] = [fleet.dump(), fleet];
  fleet.wire = () => Promise.reject(new TypeError('a defect'));
  const results = await Promise.allSettled(
    ['ada', 'ada', 'bob', 'eve'].map((name) => fleet.plan([till('200Mi')], asUser(name))),
  );
  const defect = { reason: { message: 'a defect' } };
  const busy = { reason: { code: 'limit_reached' } };
  expect(results).toMatchObject([defect, busy, defect, busy]);
  expect(fleet.dump()).toBe(before);
  fleet.wire = wire;
  expect(tallyOf(await fleet.plan([till('200Mi')]))).toEqual({ 'a till': [1, 1] });
});

test("stalled plans of a site's users leave the parent a slot, and end in time", async () => {
  const fleet = await start({ a: [512] });
  const [pass, { prepare }] = [stopTime(fleet), fleet];
  fleet.prepare = (copy, request) =>
    copy.state.name === 'a' ? new Promise(() => {}) : prepare(copy, request);
  const stalled = ['ada', 'bob'].map((name) => fleet.plan([till('1Mi')], asUser(name), 'a'));
  expect(tallyOf(await fleet.plan([till('200Mi')]))).toEqual({ 'a till': [1, 1] });
  pass(planLimits.planMs);
  expect(await Promise.allSettled(stalled)).toMatchObject(
    Array(2).fill({ reason: { code: 'timed_out' } }),
  );
});

test('a stalled registry leaves the download unknown at the deadline', async () => {
  const fleet = await start({ a: [512] });
  const pass = stopTime(fleet);
  fleet.wire = async (_site, body, serve) => {
    const response = JSON.parse(await serve(body));
    const image = { name: 'till', architecture: 'amd64' };
    response.sites[0].contents = [{ service: 'till', level: 1, isPresent: false, image }];
    return JSON.stringify(response);
  };
  fleet.measure = (_content, _state, signal) => {
    setImmediate(pass, planLimits.planMs);
    return once(signal, 'abort').then(() => null);
  };
  expect((await fleet.plan([till('200Mi')])).sites).toMatchObject([
    { changes: [{ action: 'restart' }], downloadBytes: null },
  ]);
});

test('a site that exceeds its budget of reports or of time is unknown', async () => {
  const fleet = await start({ a: [512], b: [512], c: [512] });
  const pass = stopTime(fleet);
  fleet.wire = async (site, body, serve) => {
    const { reports, sites } = JSON.parse(await serve(body));
    const flood = Array.from({ length: 1.5 * planLimits.planSiteTicks }, (_, at) => ({
      ...reports[0],
      afterMs: at * 1_000,
    }));
    return JSON.stringify({ reports: site === 'b' ? flood : reports, sites });
  };
  const restarted = { changes: [{ action: 'restart' }] };
  expect((await fleet.plan([till('200Mi')])).sites).toMatchObject([
    restarted,
    { unknown: 'b has sent too many reports' },
    restarted,
  ]);
  const single = await start({ a: [512] });
  single.timers = fleet.timers;
  single.wire = async () => {
    pass(0.6 * planLimits.planSiteMs);
    setImmediate(pass, 1_000);
    throw new CodedError('conflict');
  };
  expect((await single.plan([till('200Mi')])).sites).toMatchObject([
    { unknown: 'the plan has no time left for a' },
  ]);
});

test('a busy site is retried, and is a problem if it stays busy, unlike an offline one', async () => {
  const fleet = await start({ a: [512], b: [512], c: [512] });
  await fleet.takeOffline('c');
  let calls = 0;
  fleet.wire = async (site, body, serve) => {
    if (site === 'b' || calls++ === 0) throw new CodedError('limit_reached', 'busy');
    return serve(body);
  };
  const { sites } = await fleet.plan([till('200Mi')]);
  expect(sites.map(({ unknown }) => unknown)).toEqual([undefined, 'busy', 'offline']);
  expect(sites.map(hasProblem)).toEqual([false, true, false]);
});

test('a loss cannot be planned at a site that is offline or silent', async () => {
  const fleet = await start({ a: [512], 'south/b': [512] });
  await fleet.takeOffline('a');
  for (const lose of ['a', 'a/typo'])
    await expect(fleet.plan([], { lose })).rejects.toThrow('a is offline');
  fleet.wire = (site, body, serve) =>
    site === 'south' ? serve(body) : Promise.reject(new CodedError('unreachable', 'b is silent'));
  await expect(fleet.plan([], { lose: 'south/b/n1' })).rejects.toThrow('b is silent');
});

test('asks each site of a large fleet once, although they update one by one', async () => {
  await checkOneCallPerSite(30);
});
