/** An application is updated and rolled back as a whole (ADR 0022), in virtual time. */

import { describe, expect, it } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { siteKind } from '../../src/services/sites/core/kind.ts';
import { ApplicationFleet, FIRST, SECOND, type Versions } from '../sim/application-fleet.ts';
import { LAYOUTS, running } from '../sim/seeded/applications.ts';
import { runSeed } from '../sim/simulations.ts';

const WITH_MIGRATION = {
  job: { restart: { policy: 'never' } },
  web: { dependsOn: [{ service: 'job', condition: 'completed' }] },
};
describe.each(LAYOUTS)('with $clusters sites and replicas: $replicas', (layout) => {
  it('applications/stage-all-first: nothing changes until every download is done', async () => {
    const fleet = await ApplicationFleet.start(layout);
    const next = { db: '2', front: '2', till: 'slow' };
    await fleet.apply(next);
    await fleet.cutOnReceipt();
    await fleet.run(20 * SECOND, () => expect(fleet.versions()).toEqual(FIRST));
    fleet.isLinkSlow = false;
    await fleet.run(20 * SECOND, () => {
      const { db, front, web } = fleet.versions();
      if (front) expect([web, db]).not.toContain('1'); // applications/stop-before-start
    });
    expect(fleet.versions()).toEqual(next);
    await fleet.reconnect();
    expect(fleet.view).toMatchObject(running('db', 'front', 'till'));
    expect(fleet.view.versions.map(({ outcome }) => outcome)).toEqual(['worked', 'worked']);
  });

  it.each([
    { db: 'bad', till: '2', web: '2' },
    { db: '2', front: 'bad', till: '1' },
    { db: '2', till: 'bad', more: '1' },
  ])('applications/one-verdict: %j rolls back completely without the uplink', async (next) => {
    const fleet = await ApplicationFleet.start(layout);
    await fleet.apply(next as Versions);
    await fleet.cutOnReceipt();
    await fleet.run(30 * SECOND);
    expect(fleet.versions()).toEqual(FIRST);
    await fleet.reconnect();
    expect(fleet.versions()).toEqual(FIRST);
    expect(fleet.view).toMatchObject({
      ...running('db', 'till', 'web'),
      failedUpdate: { generation: 2 },
    });
  });

  it.each([0, 300, 3_000])('survives a power cut %d ms into a bad update', async (afterMs) => {
    const fleet = await ApplicationFleet.start(layout);
    await fleet.apply({ db: '2', front: 'bad', till: '2' });
    await fleet.cutOnReceipt();
    await fleet.run(afterMs);
    await fleet.cutPower();
    await fleet.run(40 * SECOND);
    expect(fleet.versions()).toEqual(FIRST);
  });

  it.each([
    [{ front: '2' }, { front: '2' }],
    [{ front: '2' }, { front: '3' }],
    [{ front: '2' }, { web: '3' }],
    [{ web: '2' }, { front: '3' }],
  ])('applications/finish-switch: %j starts although %j follows at once', async (first, second) => {
    const fleet = await ApplicationFleet.start(layout);
    const finishStops = fleet.delayStops();
    await fleet.apply({ db: '1', till: '1', ...first });
    await fleet.run(5 * SECOND);
    await fleet.apply({ db: 'slow', till: '1', ...second });
    await fleet.run(2 * SECOND);
    finishStops();
    await fleet.run(10 * SECOND);
    expect(fleet.versions()).toEqual({ db: '1', till: '1', ...first });
    fleet.isLinkSlow = false;
    await fleet.run(20 * SECOND);
    expect(fleet.versions()).toEqual({ db: 'slow', till: '1', ...second });
  });

  it('applications/finish-switch: a start-first member follows the stopped ones', async () => {
    const fleet = await ApplicationFleet.start(layout);
    const finishStops = fleet.delayStops();
    const first = { db: '1', till: '2', web: '2' };
    await fleet.apply(first);
    await fleet.run(5 * SECOND);
    await fleet.apply({ ...first, db: 'slow' });
    await fleet.run(2 * SECOND);
    finishStops();
    await fleet.run(20 * SECOND);
    expect(fleet.versions()).toEqual(first);
  });

  it('applications/finish-switch: a ready successor takes over first', async () => {
    const fleet = await ApplicationFleet.start(layout);
    const first = { db: '2', till: '2', web: '1' };
    await fleet.apply(first, { till: { update: { provenAfter: '10s' } } });
    await fleet.run(7 * SECOND);
    expect(fleet.versions().till).toBe('1 2');
    const second = { db: 'slow', till: '3', web: '1' };
    await fleet.apply(second);
    await fleet.run(15 * SECOND);
    expect(fleet.versions()).toEqual(first);
    fleet.isLinkSlow = false;
    await fleet.run(20 * SECOND);
    expect(fleet.versions()).toEqual(second);
  });

  it('rolls nothing back if a changed member may have migrated its data', async () => {
    const fleet = await ApplicationFleet.start(layout);
    await fleet.apply(
      { db: '2', till: '1', web: 'bad' },
      { db: { update: { rollback: 'manual' } } },
    );
    await fleet.run(30 * SECOND);
    expect(fleet.versions()).toEqual({ db: '2', till: '1' });
    expect(fleet.view.halted).toContain('shop-web');
  });

  it('keeps an added member stopped, and finishes a rename at the start', async () => {
    const fleet = await ApplicationFleet.start(layout);
    const { root, world } = fleet.scenario;
    await world.submit(root, { type: 'stopApplication', name: 'shop' });
    await fleet.run(4 * SECOND);
    const next = { db: '2', front: '2', more: '2', till: '1' };
    await fleet.apply(next);
    await fleet.run(2 * SECOND, () => expect(fleet.versions()).toEqual({}));
    await world.submit(root, { type: 'startApplication', name: 'shop' });
    await fleet.run(8 * SECOND);
    expect(fleet.versions()).toEqual(next);
  });

  it('restores the old version even if its migration now fails', async () => {
    const fleet = await ApplicationFleet.start(layout);
    await fleet.apply({ job: '1', web: '2' }, WITH_MIGRATION);
    await fleet.run(25 * SECOND, () => fleet.exit('job', 0));
    await fleet.apply({ job: '2', web: 'bad' }, WITH_MIGRATION);
    await fleet.cutOnReceipt();
    await fleet.run(30 * SECOND, () => fleet.exit('job', fleet.versions().job === '1' ? 1 : 0));
    expect(fleet.versions()).toEqual({ web: '2' });
  });

  it.each([
    ['fails', { job: 'bad', till: '1', web: '3' }],
    ['is abandoned', { job: '2', till: 'bad', web: '3' }],
  ])('applications/no-start-without-migration: the migration %s', async (_, next) => {
    const fleet = await ApplicationFleet.start(layout);
    await fleet.apply({ job: '1', till: '1', web: '2' }, WITH_MIGRATION);
    await fleet.run(25 * SECOND, () => fleet.exit('job', 0));
    await fleet.apply(next, WITH_MIGRATION);
    await fleet.run(30 * SECOND, () => {
      expect(fleet.versions().web ?? '').not.toContain('3');
      if (fleet.versions().job === '1') fleet.exit('job', 0);
    });
    expect(fleet.versions()).toEqual({ till: '1', web: '2' });
  });

  it('rolls back if an added member fits nowhere, and stops nothing meanwhile', async () => {
    const fleet = await ApplicationFleet.start(layout);
    const big = { resources: { cpu: 1.95 }, update: { deadline: '10s' } };
    await fleet.apply({ db: '2', till: '1', web: '1', big: '1' }, { big });
    await fleet.run(40 * SECOND, () => expect(fleet.versions()).toEqual(FIRST));
    expect(fleet.view).toMatchObject({
      ...running('db', 'till', 'web'),
      failedUpdate: { generation: 2 },
    });
  });
});

describe('at one site', () => {
  it.each([
    [
      { db: '2', till: '2', web: 'bad' },
      { db: 'slow', till: '2', web: '3' },
    ],
    [
      { db: '2', till: '1', web: 'bad' },
      { db: 'slow', till: '1', web: '1' },
    ],
    [
      { db: '1', front: 'bad', till: '1' },
      { db: '1', till: '1', web: 'slow' },
    ],
    [{ web: 'bad' }, { web: 'slow' }],
  ])('site/no-wait-for-fix: %j fails while %j downloads', async (bad, fix) => {
    const fleet = await ApplicationFleet.start({ clusters: 1, nodes: 1, replicas: 'per-site' });
    const working = 'db' in bad ? FIRST : { web: '1' };
    await fleet.apply(working);
    await fleet.run(10 * SECOND);
    await fleet.apply(bad as Versions);
    await fleet.run(5 * SECOND);
    expect(Object.values(fleet.versions())).not.toEqual(Object.values(working));
    await fleet.apply(fix as Versions);
    await fleet.run(40 * SECOND);
    expect([fleet.versions(), fleet.view.phase]).toEqual([working, 'UPDATING']);
    fleet.isLinkSlow = false;
    await fleet.run(30 * SECOND);
    expect([fleet.versions(), fleet.view.phase]).toEqual([fix, 'RUNNING']);
  });

  it('keeps a member that is being removed while the others download on a returning node', async () => {
    const fleet = await ApplicationFleet.start({ clusters: 1, nodes: 1, replicas: 'per-site' });
    const [node] = fleet.scenario.world.nodes;
    fleet.scenario.cutOff(must(node, 'a node').name);
    await fleet.run(40 * SECOND);
    await fleet.apply({ web: 'slow' });
    await fleet.run(5 * SECOND);
    fleet.scenario.reconnect(must(node, 'a node').name);
    await fleet.run(40 * SECOND, () => expect(fleet.versions()).toEqual(FIRST));
  });

  it('starts a member after its own migration while the next one downloads', async () => {
    const fleet = await ApplicationFleet.start({ clusters: 1, nodes: 1, replicas: 'per-site' });
    await fleet.apply({ job: '1', web: '2' }, WITH_MIGRATION);
    await fleet.run(25 * SECOND, () => fleet.exit('job', 0));
    await fleet.apply({ job: '2', web: '3' }, WITH_MIGRATION);
    await fleet.run(5 * SECOND);
    await fleet.apply({ job: 'slow', web: '3' }, WITH_MIGRATION);
    await fleet.run(5 * SECOND);
    expect(fleet.versions()).toEqual({ job: '2' });
    await fleet.run(5 * SECOND, () => fleet.exit('job', 0));
    expect(fleet.versions()).toEqual({ web: '3' });
  });

  it('removes no member from a drained node while the others cannot be updated', async () => {
    const fleet = await ApplicationFleet.start({ clusters: 1, nodes: 1, replicas: 1 });
    const { world } = fleet.scenario;
    const site = world.orchestrator('c1');
    await world.submit(site, { type: 'drainChild', child: 'n1', draining: true });
    await fleet.apply({ db: 'bad', till: '1' });
    await fleet.run(12 * SECOND, () => expect(fleet.versions()).toEqual(FIRST));
  });

  it('replaces members of a spread application with two new ones', async () => {
    const fleet = await ApplicationFleet.start({ clusters: 1, nodes: 1, replicas: 1 });
    fleet.isSpread = true;
    const next = { a: '2', b: '2', db: '1', web: '1' };
    await fleet.apply(next);
    await fleet.run(4 * SECOND);
    expect(fleet.versions()).toEqual(next);
  });

  it('frees the port of a removed member first, even if that member is stopped', async () => {
    const fleet = await ApplicationFleet.start({ clusters: 1, nodes: 1, replicas: 'per-site' });
    const { root, world } = fleet.scenario;
    const next = { db: '1', front: '2', more: '2', till: '1' };
    await fleet.apply(next);
    await world.submit(root, { type: 'stopService', name: 'shop-web' });
    await fleet.run(6 * SECOND);
    expect(fleet.versions()).toEqual(next);
  });

  it('does not blame a fix for the crashes of the version that it replaces', async () => {
    const fleet = await ApplicationFleet.start({ clusters: 1, nodes: 1, replicas: 'per-site' });
    const manual = { db: { update: { rollback: 'manual' } } };
    await fleet.apply({ db: '2', till: '1', web: 'bad' }, manual);
    await fleet.run(20 * SECOND);
    const fixed = { db: '2', till: '1', web: '3' };
    await fleet.apply(fixed, manual);
    await fleet.run(2 * SECOND, () => expect(fleet.view.halted ?? '').toBe(''));
  });
});

describe('with three sites', () => {
  const start = () => ApplicationFleet.start({ clusters: 3, nodes: 1, replicas: 'per-site' });
  const SITES = ['c1', 'c2', 'c3'];

  it('applications/release-together: a bad version reaches only the first site', async () => {
    const fleet = await start();
    const touched = new Set<string>();
    await fleet.apply({ db: '2', front: 'bad', till: '2' });
    await fleet.run(40 * SECOND, () => {
      for (const site of SITES)
        if (JSON.stringify(fleet.versions(site)).match(/2|bad/)) touched.add(site);
    });
    expect(touched.size).toBe(1);
    for (const site of SITES) expect(fleet.versions(site)).toEqual(FIRST);
  });

  it('a site that returns after several versions gets the last one as a whole', async () => {
    const fleet = await start();
    fleet.scenario.cutOff('c3');
    await fleet.apply({ db: '2', till: '2', more: '1' });
    await fleet.run(60 * SECOND);
    const last = { db: '3', front: '3', till: '2' };
    await fleet.apply(last);
    await fleet.run(40 * SECOND);
    expect(SITES.map((site) => fleet.versions(site))).toEqual([last, last, FIRST]);
    await fleet.reconnect();
    expect(fleet.versions('c3')).toEqual(last);
    expect(fleet.view).toMatchObject(running('db', 'front', 'till'));
  });

  it('applications/release-together: a site that was lost gets all members at once', async () => {
    const fleet = await start();
    fleet.scenario.cutOff('c3');
    await fleet.run(150 * SECOND);
    const next = { db: '2', front: '2', till: '2' };
    await fleet.apply(next);
    await fleet.run(50 * SECOND);
    fleet.scenario.reconnect('c3');
    await fleet.cutOnReceipt('c3', 60 * SECOND);
    await fleet.run(20 * SECOND);
    expect(fleet.versions('c3')).toEqual(next);
  });

  it('an offline site rolls back on request, and a fix for one member updates all', async () => {
    const fleet = await start();
    await fleet.apply({ db: '2', more: '1', till: '2', web: '1' });
    await fleet.run(70 * SECOND);
    const { world } = fleet.scenario;
    fleet.scenario.cutOff('c2');
    await world.submit(world.orchestrator('c2'), {
      type: 'rollbackApplication',
      name: 'parent:shop',
    });
    await fleet.reconnect();
    expect([fleet.versions('c2'), fleet.view.phase]).toEqual([FIRST, 'DEGRADED']);
    const fixed = { db: '2', more: '1', till: '3', web: '1' };
    await fleet.apply(fixed);
    await fleet.run(70 * SECOND);
    for (const site of SITES) expect(fleet.versions(site)).toEqual(fixed);
    expect(fleet.view.phase).toBe('RUNNING');
  });
});

// With seed 122, a member is added while another one has just proved itself.
it('every site ends up with one whole version, whatever happens meanwhile', async () => {
  await runSeed('applications', 122);
});

describe.each([
  { from: 'per-site', to: 1, count: 1 },
  { from: 1, to: 'per-site', count: 3 },
])('an application that goes from replicas: $from to $to', ({ count, from, to }) => {
  it.each(['1', '2', 'bad'])('keeps its members together, with version %s', async (till) => {
    const fleet = await ApplicationFleet.start({ clusters: 3, nodes: 1, replicas: from });
    const bySite = () => ['c1', 'c2', 'c3'].map((site) => fleet.versions(site));
    const before = bySite();
    const next = { ...FIRST, till };
    await fleet.apply(next, {
      db: { replicas: to },
      till: { replicas: to },
      web: { replicas: to },
    });
    await fleet.run(120 * SECOND);
    const used = bySite().filter((versions) => Object.keys(versions).length > 0);
    if (till === 'bad') expect(bySite()).toEqual(before);
    else expect(used).toEqual(Array(count).fill(next));
    expect(fleet.view.phase).toBe('RUNNING');
  });
});

describe('with values of sites', () => {
  const value = (key: string) => `\${site.values.${key}}`;
  const start = () => ApplicationFleet.start({ clusters: 1, nodes: 1, replicas: 'per-site' });

  async function setValues(fleet: ApplicationFleet, values: Versions, name = 'c1'): Promise<void> {
    const { root, world } = fleet.scenario;
    const request = siteKind.applyRequest({ name, labels: {}, spec: { values } });
    expect(await world.submit(root, request)).toMatchObject({ ok: true });
  }

  it('rolls nothing back if a changed value may have migrated data', async () => {
    const fleet = await start();
    await setValues(fleet, { TAG: '2' });
    const versions = { db: `db-${value('TAG')}`, web: value('TAG') };
    await fleet.apply(versions, { db: { update: { rollback: 'manual' } } });
    await fleet.run(25 * SECOND);
    await setValues(fleet, { TAG: 'bad' });
    await fleet.run(30 * SECOND);
    expect(fleet.versions()).toEqual({ db: 'db-bad' });
    expect(fleet.view.halted).toContain('shop-web');
  });

  describe('after the site has rolled back till and web', () => {
    const OLD = { db: value('DB'), till: '1', web: '1' };
    const NEW = { db: value('DB'), till: '2', web: `2${value('WEB')}` };
    const restart = ({ scenario: { root, world } }: ApplicationFleet, name: string) =>
      world.submit(root, { type: 'restartService', name });

    async function rollBack(): Promise<ApplicationFleet> {
      const fleet = await start();
      await setValues(fleet, { DB: 'a', WEB: 'a' });
      for (const versions of [OLD, NEW]) {
        await fleet.apply(versions);
        await fleet.run(35 * SECOND);
      }
      expect(fleet.view.versions.at(-1)?.outcome).toBe('worked');
      const { world } = fleet.scenario;
      const request = { type: 'rollbackApplication', name: 'parent:shop' } as const;
      await world.submit(world.orchestrator('c1'), request);
      await fleet.run(8 * SECOND);
      expect(fleet.versions()).toEqual({ db: 'a', till: '1', web: '1' });
      return fleet;
    }

    it('applications/retry-together: a version with the old web updates till too', async () => {
      const fleet = await rollBack();
      await fleet.apply({ ...NEW, web: '1' });
      await fleet.run(20 * SECOND);
      expect(fleet.versions()).toEqual({ db: 'a', till: '2', web: '1' });
    });

    it('waves/rollback-is-wanted: a restart or a value of web keeps the rollback', async () => {
      const fleet = await rollBack();
      const holds = () => expect(fleet.versions()).toEqual({ db: 'a', till: '1', web: '1' });
      const starts = fleet.scenario.starts();
      await restart(fleet, 'shop-web');
      await fleet.run(20 * SECOND);
      holds();
      await setValues(fleet, { DB: 'a', WEB: 'b' });
      await fleet.run(20 * SECOND, holds);
      expect(fleet.scenario.starts()).toBe(starts + 1);
    });

    it('a restart or a value of db, good or bad, updates only db', async () => {
      const fleet = await rollBack();
      const holds = () => expect(fleet.versions()).toMatchObject({ till: '1', web: '1' });
      await restart(fleet, 'shop-db');
      await fleet.run(15 * SECOND, holds);
      for (const DB of ['bad', 'b']) {
        await setValues(fleet, { DB, WEB: 'a' });
        await fleet.run(20 * SECOND, holds);
      }
      expect(fleet.versions().db).toBe('b');
    });

    it('a version of db updates all, even if it arrives together with a value', async () => {
      const fleet = await rollBack();
      fleet.scenario.cutOff('c1');
      await fleet.apply({ ...NEW, db: `2${value('DB')}` });
      await fleet.run(2 * SECOND);
      await setValues(fleet, { DB: 'b', WEB: 'a' });
      await fleet.reconnect();
      expect(fleet.versions()).toEqual({ db: '2b', till: '2', web: '2a' });
    });
  });

  it('restarts no member for a change of its dependsOn', async () => {
    const fleet = await start();
    const { scenario } = fleet;
    const before = scenario.starts();
    await fleet.apply(FIRST, { web: { dependsOn: [{ service: 'db' }] } });
    await fleet.run(40 * SECOND);
    expect(fleet.view.versions.at(-1)?.outcome).toBe('worked');
    expect(scenario.starts()).toBe(before);
    const specs = scenario.views('parent:shop-web', scenario.world.orchestrator('c1'));
    expect(specs.map(({ generation }) => generation)).toEqual([2]);
  });

  it('leaves no member waiting for one that a rollback has removed', async () => {
    const fleet = await start();
    await fleet.apply({ ...FIRST, cache: '1' }, { web: { dependsOn: [{ service: 'cache' }] } });
    await fleet.run(40 * SECOND);
    const { world } = fleet.scenario;
    for (const type of ['rollbackApplication', 'stopApplication', 'startApplication'] as const) {
      await world.submit(world.orchestrator('c1'), { type, name: 'parent:shop' });
      await fleet.run(8 * SECOND);
    }
    expect(fleet.versions()).toEqual(FIRST);
  });

  it('tries a version that has failed at one site again with a value of any member', async () => {
    const fleet = await ApplicationFleet.start({ clusters: 2, nodes: 1, replicas: 'per-site' });
    for (const site of ['c1', 'c2']) await setValues(fleet, { DB: 'a' }, site);
    await fleet.apply({ db: value('DB'), web: '1' });
    await fleet.run(40 * SECOND);
    fleet.scenario.cutOff('c1');
    await fleet.apply({ db: value('DB'), web: '2' });
    await fleet.run(60 * SECOND);
    fleet.scenario.reconnect('c1');
    await fleet.run(60 * SECOND, () => {
      for (const { host, name } of fleet.scenario.world.nodes)
        for (const id of name.startsWith('c1') ? host.running() : [])
          if (host.instances.get(id)?.assignment.spec.env.VERSION === '2') host.crash(id);
    });
    expect([fleet.versions('c1').web, fleet.versions('c2').web]).toEqual(['1', '2']);
    await setValues(fleet, { DB: 'b' });
    await fleet.run(20 * SECOND);
    expect(fleet.versions('c1')).toEqual({ db: 'b', web: '2' });
  });
});
