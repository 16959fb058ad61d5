/** releases/one-number and releases/rollback-rejects, at a root with sites and a region. */
import { describe, expect, test } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import type { ReleaseChoice } from '../../src/core/model/application-requests.ts';
import { instanceView } from '../../src/core/orchestrator/views/views.ts';
import { applicationKind } from '../../src/services/applications/core/kind.ts';
import { serviceView } from '../../src/services/reconcile/core/service-views.ts';
import { siteView } from '../../src/services/sites/core/site-views.ts';
import { closeWindows, SHOP, WaveFleet } from '../sim/wave-fleet.ts';

const PATHS = ['a', 'b', 'south/c'];
const WAVES = {
  rollout: {
    waves: [
      { name: 'first', sites: 'name=a' },
      { name: 'rest', approval: 'manual' },
    ],
  },
};

function orchestratorAt(fleet: WaveFleet, path: string) {
  return must(
    fleet.world.orchestrators.find(({ name }) => name === path),
    path,
  );
}

function contextAt(fleet: WaveFleet, path: string) {
  const site = orchestratorAt(fleet, path);
  return must(site.driver, path).core.viewContext(site.clock.nowMs());
}

function applicationAt(fleet: WaveFleet, path: string) {
  const context = contextAt(fleet, path);
  return must(applicationKind.views(context)[0], `the application at ${path}`);
}

/** Each release has its number in the till's variable, and only the first changes the database. */
function release(fleet: WaveFleet, till: string, seconds = 25) {
  return fleet.release({ db: '1', till }, seconds);
}

/** Checks every view of each site's release against what its till runs. */
function expectReleases(fleet: WaveFleet, expected: Record<string, number>): void {
  for (const [path, version] of Object.entries(expected)) {
    const [root, own] = [fleet.context, contextAt(fleet, path)];
    const serving = [...own.state.instances.values()].filter(({ isStaging }) => !isStaging);
    const shown = [
      Number(fleet.versionsAt(path).split(' ')[1]),
      fleet.site(path)?.version,
      ...must(siteView(path, root), path).services.map((one) => one.version),
      ...serving.map((one) => instanceView(one, own).generation),
      ...root.state
        .instancesOn(must(path.split('/')[0], 'a child'))
        .map((one) => instanceView(one, root).generation),
    ];
    expect(shown, path).toEqual(Array(8).fill(version));
  }
}

function history(view: WaveFleet['application']): string[] {
  return view.versions.map(({ cause, outcome, version }) => `${version} ${cause} ${outcome}`);
}

function rollBack(fleet: WaveFleet, to?: ReleaseChoice, path?: string) {
  const name = path ? applicationAt(fleet, path).name : 'shop';
  const target = path ? orchestratorAt(fleet, path) : fleet.root;
  return fleet.world.submit(target, { type: 'rollbackApplication', name, to });
}

async function changeValue(fleet: WaveFleet, path: string, KEY: string): Promise<void> {
  await fleet.declare(path, { values: { KEY } });
  await fleet.run(20);
}

describe('one number', () => {
  test('settings and restarts take none, at any level', async () => {
    const fleet = await WaveFleet.start(PATHS, {});
    await changeValue(fleet, 'a', 'x');
    await changeValue(fleet, 'south/c', 'y');
    await fleet.send({ type: 'restartApplication', name: 'shop' }, 30);
    expectReleases(fleet, { a: 1, b: 1, 'south/c': 1 });
    await release(fleet, '2', 30);
    expectReleases(fleet, { a: 2, b: 2, 'south/c': 2 });
    expect(history(fleet.application)).toEqual([
      '1 apply worked',
      '1 settings worked',
      '1 settings worked',
      '1 restart worked',
      '2 apply worked',
    ]);
    expect(fleet.application.versions[1]?.setting).toBe('the value KEY of site/a');
    for (const path of ['south', ...PATHS]) {
      const context = contextAt(fleet, path);
      const services = [...context.state.services.values()];
      expect(services.map((one) => serviceView(one, context).generation)).toEqual([2, 2]);
      expect(applicationAt(fleet, path).version).toBe(2);
    }
  });

  test('a held site is shown with the release that it runs, also while it is offline', async () => {
    const fleet = await WaveFleet.start(PATHS, WAVES);
    await release(fleet, '2');
    expectReleases(fleet, { a: 2, b: 1, 'south/c': 1 });
    expect(applicationAt(fleet, 'b').version).toBe(1);
    await changeValue(fleet, 'b', 'x');
    expect(history(applicationAt(fleet, 'b'))).toEqual(['1 apply worked', '1 settings worked']);
    fleet.cutOff('b');
    await release(fleet, '3');
    expectReleases(fleet, { a: 3, b: 1, 'south/c': 1 });
  });

  test('a failure has the same number at the root and at the site', async () => {
    const fleet = await WaveFleet.start(PATHS, WAVES);
    await changeValue(fleet, 'a', 'x');
    fleet.crashing.add('a 2');
    await release(fleet, '2', 30);
    expectReleases(fleet, { a: 1, b: 1, 'south/c': 1 });
    expect(applicationAt(fleet, 'a')).toMatchObject({
      version: 1,
      failedUpdate: { generation: 2 },
    });
    expect(siteView('a', fleet.context)?.reason).toContain('rolled back from version 2 to 1');
  });

  test('an offline site forgets the releases of a deleted application', async () => {
    const fleet = await WaveFleet.start(['a'], {});
    await release(fleet, '2');
    fleet.cutOff('a');
    await fleet.send({ type: 'deleteApplication', name: 'shop' }, 5);
    await release(fleet, '1', 5);
    fleet.reconnect('a');
    await fleet.run(60);
    expectReleases(fleet, { a: 1 });
    expect(history(applicationAt(fleet, 'a'))).toEqual(['1 apply worked']);
  });

  test('a pinned site keeps its number', async () => {
    const fleet = await WaveFleet.start(PATHS, {});
    await changeValue(fleet, 'b', 'x');
    for (const site of ['b', 'south/c'])
      await fleet.send({ type: 'pinSite', ...SHOP, site, version: 1 }, 1);
    await release(fleet, '2');
    expectReleases(fleet, { a: 2, b: 1, 'south/c': 1 });
  });

  test('a release that restarts nothing reaches the sites too', async () => {
    const fleet = await WaveFleet.start(PATHS, {});
    fleet.own = { till: { update: { provenAfter: '3s', deadline: '20s' } } };
    await release(fleet, '1');
    expect(PATHS.map((path) => siteView(path, fleet.context)?.services[0]?.version)).toEqual([
      2, 2, 2,
    ]);
  });

  test('a site that waits for an added member stays on its release', async () => {
    const fleet = await WaveFleet.start(['a', 'b'], {});
    await closeWindows(fleet, ['b'], 60);
    await fleet.release('1', 25, ['db', 'till', 'web']);
    expect(['a', 'b'].map((path) => fleet.site(path)?.version)).toEqual([2, 1]);
  });
});

describe('a rollback', () => {
  test('changes nothing when it is repeated, and skips the rejected release later', async () => {
    const fleet = await WaveFleet.start(['a', 'b'], {});
    for (const till of ['2', '3']) await release(fleet, till);
    for (const effect of ['changed', 'unchanged']) {
      expect(await rollBack(fleet)).toMatchObject({ value: { effect } });
      await fleet.run(20);
      expectReleases(fleet, { a: 2, b: 2 });
    }
    await release(fleet, '4');
    await rollBack(fleet);
    await fleet.run(20);
    expectReleases(fleet, { a: 2, b: 2 });
    await rollBack(fleet, 3);
    await fleet.run(20);
    expectReleases(fleet, { a: 3, b: 3 });
  });

  test('still holds if the next release fails before the rollback has finished', async () => {
    const fleet = await WaveFleet.start(['a', 'b'], {});
    await release(fleet, '2');
    await rollBack(fleet);
    await release(fleet, 'bad', 60);
    expectReleases(fleet, { a: 1, b: 1 });
  });

  test('at a site takes the numbers of the root, and can be repeated too', async () => {
    const fleet = await WaveFleet.start(PATHS, {});
    await changeValue(fleet, 'south/c', 'x');
    for (const till of ['2', '3']) await release(fleet, till, 30);
    for (const effect of ['changed', 'unchanged']) {
      expect(await rollBack(fleet, undefined, 'south/c')).toMatchObject({ value: { effect } });
      await fleet.run(20);
      expectReleases(fleet, { a: 3, b: 3, 'south/c': 2 });
    }
    await rollBack(fleet, 1, 'south/c');
    await fleet.run(20);
    expectReleases(fleet, { a: 3, b: 3, 'south/c': 1 });
    for (const effect of ['changed', 'unchanged'])
      expect(await rollBack(fleet, 3, 'south/c')).toMatchObject({ value: { effect } });
    await fleet.run(20);
    expectReleases(fleet, { 'south/c': 3 });
  });

  test("at a site changes nothing after the root's", async () => {
    const fleet = await WaveFleet.start(['a'], {});
    for (const till of ['2', '3']) await release(fleet, till);
    await rollBack(fleet);
    await fleet.run(20);
    expect(await rollBack(fleet, undefined, 'a')).toMatchObject({ value: { effect: 'unchanged' } });
  });

  test("refuses after a setting, and with --to uses today's values", async () => {
    const fleet = await WaveFleet.start(['a', 'b'], {});
    await release(fleet, '2');
    await changeValue(fleet, 'a', 'new');
    expect(await rollBack(fleet)).toMatchObject({
      error: { code: 'conflict', what: expect.stringMatching(/the value KEY of site\/a.*--to 1/) },
    });
    await rollBack(fleet, 1);
    await fleet.run(25);
    expectReleases(fleet, { a: 1, b: 1 });
    expect(fleet.running('KEY')).toBe('a:newnew b:oldold');
  });

  test.each(['abort', 'fix'])('the cause of a halt outlasts its %s', async (end) => {
    const fleet = await WaveFleet.start(['a', 'b'], {
      rollout: { ...WAVES.rollout, onFailure: 'halt' },
    });
    await release(fleet, 'bad', 30);
    expect(fleet.view.state).toBe('halted');
    await (end === 'abort' ? fleet.steer('abort') : release(fleet, '3'));
    expect(fleet.application.versions[1]).toMatchObject({
      version: 2,
      outcome: 'failed',
      reason: expect.stringContaining('has failed'),
    });
  });
});
