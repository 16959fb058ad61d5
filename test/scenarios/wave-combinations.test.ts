/** Waves together with rollbacks, values, pins, ports and offline sites, in virtual time. */

import { describe, expect, it } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { parentKey } from '../../src/core/base/parent-key.ts';
import { findCertainVersion } from '../../src/core/model/rollouts/view-schema.ts';
import { web } from '../../src/core/orchestrator/testing/site.ts';
import { serviceView } from '../../src/services/reconcile/core/service-views.ts';
import { closeWindows, SHOP, WaveFleet } from '../sim/wave-fleet.ts';

const TEST = { name: 'test', sites: 'name=a' };
const APPROVED = { name: 'shops', approval: 'manual' };
const start = (waves: object[] = [TEST, APPROVED], paths = ['a', 'b']) =>
  WaveFleet.start(paths, { rollout: { waves } });

function setDefault(fleet: WaveFleet, KEY: string): Promise<void> {
  const defaults = { name: 'defaults', labels: {}, spec: { values: { KEY } } };
  return fleet.send({ type: 'applyResource', kind: 'ValueSet', ...defaults });
}

/** The site's node returns `lateSeconds` after its orchestrator. */
async function cutPower(fleet: WaveFleet, path: string, lateSeconds: number): Promise<void> {
  const site = fleet.world.orchestrator(path);
  const box = must(fleet.world.nodesOf(site)[0], 'a box');
  for (const machine of [site, box]) machine.cutPower();
  await fleet.run(5);
  site.start();
  await fleet.run(lateSeconds);
  box.start();
  await fleet.run(30);
}

describe('a rollback', () => {
  it('of one member does not release another one that is unproven', async () => {
    const fleet = await start();
    fleet.own = { till: { env: { VERSION: '2' } } };
    await fleet.release('1');
    await fleet.release('3');
    await fleet.send({ type: 'rollbackApplication', name: 'shop', to: 2 });
    expect(fleet.sitesThatRan('2')).toEqual(['a']);
  });

  it.each(['b', 'south/b'])('stays urgent for %s after a change of values', async (site) => {
    const fleet = await start([{ ...TEST, soak: '1h' }], ['a', site]);
    await fleet.release('2');
    await fleet.steer('promote');
    await closeWindows(fleet, [site], 600);
    fleet.cutOff(site);
    await fleet.send({ type: 'rollbackApplication', name: 'shop' }, 40);
    await setDefault(fleet, 'new');
    expect(fleet.running()).toBe(`a:11 ${site}:22`);
    fleet.reconnect(site);
    await fleet.run(60);
    expect(fleet.running()).toBe(`a:11 ${site}:11`);
  });

  it.each(['b', 'south/b'])('waits for the window at %s, which it updates', async (site) => {
    const fleet = await start([{ ...TEST, soak: '1h' }], ['a', site]);
    await closeWindows(fleet, [site], 600);
    await fleet.send({ type: 'pinSite', ...SHOP, site, version: 1 }, 0);
    await fleet.release('2');
    await fleet.steer('promote');
    await fleet.release('3');
    await fleet.steer('abort');
    await fleet.send({ type: 'unpinSite', ...SHOP, site });
    expect(fleet.running()).toBe(`a:22 ${site}:11`);
    expect(fleet.site(site)?.hold).toBe('window');
  });

  it('at a site leaves the serving version, and keeps the staged one', async () => {
    const fleet = await start();
    await fleet.release('2');
    await fleet.steer('promote');
    fleet.own = { till: { env: { VERSION: '3' } } };
    await fleet.release('2');
    const request = { type: 'rollbackApplication', name: parentKey('shop', 1) } as const;
    const site = fleet.world.orchestrator('b');
    const isHeld = () => {
      const context = must(site.driver, 'b').core.viewContext(site.clock.nowMs());
      return [...context.state.services.values()].some((one) => serviceView(one, context).isHeld);
    };
    await fleet.world.submit(site, request);
    expect(isHeld()).toBe(false); // `rollback --wait` ends with this
    await fleet.run(30);
    expect([fleet.running(), isHeld()]).toEqual([expect.stringContaining('b:11'), true]);
    expect(fleet.site('b')?.state).toBe('staged');
    await fleet.steer('promote');
    expect(fleet.running()).toMatch(/b:(23|32)/);
  });
});

describe('an abort without a version that has worked everywhere', () => {
  // The second version arrives within `provenAfter`.
  const common = { rollout: { waves: [TEST, APPROVED] }, update: { provenAfter: '20s' } };

  it.each(['a', 'south/a'])('returns %s to the version of the held sites', async (site) => {
    const fleet = await WaveFleet.start([site, 'b'], common);
    await fleet.release('2', 30);
    await closeWindows(fleet, [site], 600);
    await fleet.release('3', 0, ['db', 'till', 'mail']);
    await fleet.steer('expedite', 30);
    expect(fleet.application.versions.map(({ outcome }) => outcome)).not.toContain('worked');
    expect(fleet.sitesThatRan('3')).toEqual([site]);
    await fleet.steer('abort', 30);
    expect(fleet.running().split(' ')).toEqual([`${site}:11`, 'b:11'].sort());
    await expect(fleet.steer('abort')).rejects.toThrow('no unfinished update');
  });

  it('works for a single service', async () => {
    const fleet = await start();
    const release = (VERSION: string, seconds: number) =>
      fleet.send(web({ ...common, replicas: 'per-site', env: { VERSION } }), seconds);
    await release('x', 8);
    await release('y', 30);
    expect(fleet.running()).toBe('a:11y b:11x');
    expect(fleet.context.state.services.get('web')?.versions?.[0]?.outcome).toBe('open');
    await fleet.send({ type: 'steerRollout', kind: 'Service', name: 'web', action: 'abort' }, 30);
    expect(fleet.running()).toBe('a:11x b:11x');
  });
});

describe('values for all sites', () => {
  it('start at the first wave although a change for one site is pending', async () => {
    const fleet = await start([{ ...TEST, soak: '1h' }], ['a', 'b', 'c']);
    fleet.cutOff('c');
    await fleet.declare('c', { values: { KEY: 'own' } });
    await fleet.run(10);
    await setDefault(fleet, 'new');
    expect(fleet.running('KEY')).toBe('a:newnew b:oldold c:oldold');
  });

  it('do not inherit --now', async () => {
    const fleet = await start();
    await closeWindows(fleet, ['a'], 600);
    await fleet.release('2', 1);
    await fleet.steer('expedite');
    await setDefault(fleet, 'new');
    expect([fleet.running(), fleet.running('KEY')]).toEqual(['a:22 b:11', 'a:oldold b:oldold']);
  });
});

describe('a wave', () => {
  it('does not soak while its site is offline', async () => {
    const fleet = await start([{ ...TEST, soak: '100s' }]);
    await fleet.release('2');
    fleet.cutOff('a');
    await fleet.run(100);
    fleet.reconnect('a');
    await fleet.world.until(() => fleet.site('a')?.state === 'active', 90_000, 'a returns');
    await fleet.run(15);
    expect(fleet.running()).toBe('a:22 b:11');
    await fleet.run(95);
    expect(fleet.running()).toBe('a:22 b:22');
  });

  it('is not halted by an earlier failure of a member, nor by a prompt reboot', async () => {
    const fleet = await start([{ ...TEST, soak: '1h' }]);
    await fleet.release({ db: '2', till: 'bad' }, 40);
    await fleet.release('2', 25);
    expect(fleet.view.state).toBe('progressing');
    await cutPower(fleet, 'a', 3);
    expect([fleet.view.state, fleet.running()]).toEqual(['progressing', 'a:22 b:11']);
  });

  it('can be skipped while a site reports a hold', async () => {
    const fleet = await start([TEST]);
    await closeWindows(fleet, ['a'], 600);
    await fleet.release('2');
    await expect(fleet.steer('promote')).rejects.toThrow('no canary or wave');
    await fleet.steer('skip');
    expect(fleet.running()).toBe('a:11 b:22');
  });

  it('without a success is not passed by resume', async () => {
    const fleet = await start([TEST]);
    fleet.crashing.add('a 2');
    await fleet.release('2', 30);
    await fleet.steer('resume');
    expect(fleet.sitesThatRan('2')).toEqual(['a']);
    await fleet.steer('promote');
    expect(fleet.running()).toBe('a:11 b:22');
  });
});

describe('a replaced box is not downgraded', () => {
  it('by a pause of a finished rollout', async () => {
    const fleet = await start([TEST], ['a']);
    await fleet.release('2');
    await expect(fleet.steer('pause')).rejects.toThrow('has finished');
  });

  it('from an unfinished version', async () => {
    const fleet = await start([TEST, { ...APPROVED, soak: '1h' }]);
    await fleet.release('2');
    await fleet.steer('promote');
    await fleet.release('3');
    await fleet.replace('b');
    await fleet.run(60);
    expect(fleet.running()).toBe('a:33 b:22');
  });
});

it('a replaced box is not given the version that its site has rolled back', async () => {
  const fleet = await start();
  await fleet.release({ db: '2', till: 'bad', mail: '2' }, 25, ['db', 'till', 'mail']);
  await fleet.replace('a');
  await fleet.run(60);
  expect(fleet.running()).toBe('a:11 b:11');
});

describe('waves/deselect-last: a narrower placement', () => {
  const placement = { labels: { floor: '0' } };

  it.each(['b', 'south/b', 'root'])('keeps %s running until the last wave', async (site) => {
    const fleet = await start([{ ...TEST, soak: '1h' }], ['a', site]);
    const { host } = must(fleet.world.nodes[1], site);
    const before = host.running();
    fleet.common = { ...fleet.common, placement: { cluster: 'a' } };
    await fleet.release('2');
    await fleet.steer('abort');
    await fleet.release('3');
    expect([fleet.running(), host.running()]).toEqual([`a:33 ${site}:11`, before]);
    await fleet.steer('promote');
    expect([fleet.view.state, fleet.running()]).toEqual(['complete', 'a:33']);
    expect(fleet.sitesThatRan('3')).toEqual(['a']);
  });

  it.each(['upstairs', 'south/upstairs'])('of one member lets %s update the rest', async (site) => {
    const fleet = await start([TEST, { ...APPROVED, soak: '1h' }], ['a', 'south/b', site]);
    await fleet.release('2');
    fleet.own = { till: { placement } };
    await fleet.release('3');
    expect(fleet.running()).toBe(`a:33 south/b:11 ${site}:11`);
    await fleet.steer('promote', 25);
    expect([fleet.site(site)?.state, fleet.running()]).toEqual([
      'active',
      `a:33 south/b:33 ${site}:13`,
    ]);
    await fleet.steer('promote');
    expect([fleet.view.state, fleet.membersAt(site)]).toEqual(['complete', ['shop-db']]);
  });

  it('without a new program can be corrected before it stops anything', async () => {
    const fleet = await start([{ ...TEST, soak: '1h' }], ['a', 'upstairs']);
    fleet.own = { db: { placement }, till: { placement } };
    await fleet.release('1');
    expect(fleet.running()).toBe('a:11 upstairs:11');
    fleet.own = {};
    await fleet.release('2');
    await fleet.steer('promote');
    expect([fleet.view.state, fleet.running()]).toEqual(['complete', 'a:22 upstairs:22']);
  });

  it('keeps a renamed member, also through a power cut', async () => {
    const fleet = await start([TEST, { name: 'rest', soak: '1h' }], ['a', 'b', 'upstairs']);
    fleet.own = { db: { placement }, pos: { placement } };
    await fleet.release('2', 30, ['db', 'pos']);
    await cutPower(fleet, 'upstairs', 3);
    expect(fleet.running()).toBe('a:22 b:22 upstairs:11');
    await fleet.steer('promote');
    expect([fleet.view.state, fleet.running()]).toEqual(['complete', 'a:22 b:22']);
  });

  it('does not release a version that was halted', async () => {
    const fleet = await start([{ name: 'all', soak: '1h' }]);
    await closeWindows(fleet, ['b'], 2);
    await fleet.release('bad', 25);
    fleet.common = { ...fleet.common, placement: { cluster: 'a' } };
    await fleet.release('3', 120);
    expect([fleet.running(), fleet.sitesThatRan('bad')]).toEqual(['a:33 b:11', ['a']]);
  });

  it('does not downgrade a region in which one site has rolled back', async () => {
    const fleet = await start(
      [{ name: 'all', soak: '1h', maxFailed: '50%' }],
      ['a', 'south/b', 'south/c'],
    );
    fleet.crashing.add('south/c 2');
    await fleet.release('2', 30);
    fleet.common = { ...fleet.common, placement: { cluster: 'a' } };
    await fleet.release('3', 30);
    expect(fleet.running()).toBe('a:33 south/b:22 south/c:11');
  });

  it('does not wait for an offline site that it drops', async () => {
    const fleet = await start([TEST]);
    fleet.cutOff('b');
    await fleet.run(40);
    fleet.common = { ...fleet.common, placement: { cluster: 'a' } };
    await fleet.release('2', 25);
    expect(fleet.view.state).toBe('complete');
  });

  it('does not pass a first wave in which nothing has run', async () => {
    const fleet = await start([{ name: 'test', sites: 'name=upstairs' }], ['a', 'upstairs']);
    fleet.own = { db: { placement }, till: { placement } };
    await fleet.release('2');
    expect(fleet.running()).toBe('a:11 upstairs:11');
    expect(fleet.site('upstairs')?.reason).toContain('no longer selected');
  });
});

describe('a pin', () => {
  it('has no default version at an offline site', async () => {
    const fleet = await start([TEST], ['a']);
    await closeWindows(fleet, ['a'], 600);
    await fleet.release('2');
    expect(findCertainVersion(fleet.view, 'a')).toBe(1);
    fleet.cutOff('a');
    await fleet.run(60);
    expect(findCertainVersion(fleet.view, 'a')).toBeNull();
  });

  it.each(['b', 'south/b'])('outlasts a placement that drops %s', async (site) => {
    const fleet = await start([TEST], ['a', site]);
    await fleet.send({ type: 'pinSite', ...SHOP, site, version: 1 }, 0);
    fleet.common = { ...fleet.common, placement: { cluster: 'a' } };
    await fleet.release('2', 25);
    expect(fleet.running()).toBe(`a:22 ${site}:11`);
    await fleet.send({ type: 'unpinSite', ...SHOP, site });
    expect(fleet.running()).toBe('a:22');
  });
});

it.each(['b', 'south/b', 'root'])(
  'connections/ports-follow-serving: %s keeps its ports until it switches',
  async (site) => {
    const fleet = await start(undefined, ['a', site]);
    const publishing = (...numbers: number[]) => ({
      ports: [{ name: 'http' }],
      publish: numbers.map((port) => ({ at: [site], port })),
    });
    const servicesAt = (port: number) => {
      const { clock, driver } = fleet.world.orchestrator(site);
      const { published, state } = must(driver, site).core.viewContext(clock.nowMs());
      return published.here
        .flatMap((one) => (one.port === port ? published.runningHere(one.service) : []))
        .map((key) => state.services.get(key)?.service);
    };
    fleet.own = { till: publishing(8000, 8001), web: publishing(8000) };
    await fleet.release('2');
    await fleet.steer('promote');
    await fleet.release('3', 25, ['db', 'web']);
    expect([8000, 8001].map(servicesAt)).toEqual([['shop-till'], ['shop-till']]);
    await fleet.steer('promote', 25);
    expect([8000, 8001].map(servicesAt)).toEqual([['shop-web'], []]);
  },
);

it('a pin to a later version waits for the window', async () => {
  const fleet = await start([TEST]);
  await closeWindows(fleet, ['b'], 600);
  await fleet.release('2');
  await fleet.release('3');
  await fleet.send({ type: 'pinSite', ...SHOP, site: 'b', version: 2 });
  expect(fleet.running()).toBe('a:33 b:11');
});

it('a pin to an earlier version waits for no window', async () => {
  const fleet = await start([TEST]);
  await fleet.release('2', 25);
  await closeWindows(fleet, ['b'], 600);
  await fleet.send({ type: 'pinSite', ...SHOP, site: 'b', version: 1 });
  expect(fleet.running()).toBe('a:22 b:11');
});

it('a wave waits for a changed member that is stopped', async () => {
  const fleet = await start([TEST]);
  await fleet.send({ type: 'stopService', name: 'shop-till' }, 5);
  await fleet.release({ db: '2', till: 'bad' }, 25);
  expect(fleet.site('a')?.reason).toContain('shop-till is stopped');
  await fleet.send({ type: 'startService', name: 'shop-till' }, 25);
  expect(fleet.sitesThatRan('bad')).toEqual(['a']);
  expect(fleet.running()).toContain('b:11');
});

it('a member that is added again after an abort waits for its wave', async () => {
  const fleet = await start();
  await fleet.release('1', 15, ['db', 'till', 'mail']);
  await fleet.steer('abort', 25);
  await fleet.release('1', 15, ['db', 'till', 'mail']);
  expect(fleet.running()).toBe('a:111 b:11');
});

it('a site that renames a member is never skipped', async () => {
  const fleet = await start();
  await fleet.release('2', 0, ['db', 'pos']);
  for (let step = 0; step < 60; step++) {
    await fleet.run(0.25);
    expect(fleet.site('a')?.state).not.toBe('skipped');
  }
  expect(fleet.site('a')?.state).toBe('active');
});

describe('waves/soak-failure-rolls-back: a site that fails in the soak', () => {
  const SOAK = { ...TEST, soak: '1h' };
  async function crash(fleet: WaveFleet, siteAndVersion: string): Promise<void> {
    fleet.crashing.add(siteAndVersion);
    await fleet.run(15);
    fleet.crashing.clear();
    await fleet.run(20);
  }

  it.each(['a', 'south/a'])('returns %s outside its window, and takes a fix', async (site) => {
    const fleet = await start([SOAK], [site, 'z']);
    for (const till of ['3', '4']) {
      await closeWindows(fleet, [site], -1);
      await fleet.release({ db: '2', till }, 20);
      expect(fleet.view.waves[0]?.state).toBe('soaking');
      await closeWindows(fleet, [site], 600);
      await crash(fleet, `${site} ${till}`);
      expect(fleet.running()).toBe(`${site}:11 z:11`);
      expect([fleet.view.state, fleet.site(site)?.state]).toEqual(['halted', 'failed']);
    }
    await closeWindows(fleet, [site], -1);
    await fleet.release('2', 20);
    await fleet.steer('promote');
    expect([fleet.view.state, fleet.running()]).toEqual(['complete', `${site}:22 z:22`]);
  });

  it('undoes a rename while offline, and stays failed if that is tolerated', async () => {
    const fleet = await start([{ ...SOAK, sites: 'name!=c', maxFailed: '50%' }], ['a', 'b', 'c']);
    await fleet.release('2', 20, ['db', 'web']);
    fleet.cutOff('a');
    await crash(fleet, 'a 2');
    expect(fleet.running()).toBe('a:11 b:22 c:11');
    fleet.reconnect('a');
    await fleet.run(60);
    await fleet.steer('promote', 30);
    expect([fleet.view.state, fleet.site('a')?.state]).toEqual(['complete', 'failed']);
    expect(fleet.running()).toBe('a:11 b:22 c:22');
  });

  it.each([
    ['returns if the version hangs', false, 'a:11 b:11'],
    ['does not blame a hang on the version while its database is stopped', true, 'a:2 b:1'],
  ])('%s', async (_, isStopped, running) => {
    const fleet = await start([SOAK]);
    const readiness = { command: ['check'], interval: '2s', threshold: 1 };
    fleet.own = { till: { health: { readiness } } };
    await fleet.release('2', 20);
    if (isStopped) await fleet.send({ type: 'stopService', name: 'shop-db' }, 5);
    fleet.cutOff('a');
    const { host } = must(fleet.world.nodes[0], 'a');
    for (const id of host.running()) host.stall(id);
    await fleet.run(50);
    expect(fleet.running()).toBe(running);
  });

  it('keeps the version if another member may have migrated its data', async () => {
    const fleet = await start([SOAK]);
    fleet.own = { db: { update: { rollback: 'manual' } } };
    await fleet.release({ db: '2', till: '3' }, 30);
    expect(fleet.view.waves[0]?.state).toBe('soaking');
    await crash(fleet, 'a 3');
    expect(fleet.running()).toMatch(/a:(23|32) /);
  });

  it('keeps a version that has since passed all waves', async () => {
    const fleet = await start([SOAK]);
    await fleet.release('2');
    await fleet.steer('promote');
    await crash(fleet, 'a 2');
    expect(fleet.running()).toBe('a:22 b:22');
  });
});
