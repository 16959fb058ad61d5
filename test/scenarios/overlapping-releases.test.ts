/** Releases that arrive at a site before it has judged the previous one (ADR 0025). */

import { describe, expect, test } from 'vitest';
import { LockingPrograms } from '../../src/sim/locking-programs.ts';
import { ApplicationFleet, SECOND } from '../sim/application-fleet.ts';
import {
  DEADLINE_SECONDS,
  type ReleaseStep,
  ReleasingShop,
  type ShopLayout,
} from '../sim/overlapping-releases.ts';
import { runSeed } from '../sim/simulations.ts';
import { closeWindows, WaveFleet } from '../sim/wave-fleet.ts';

const LAYOUTS: ShopLayout[] = [
  { site: 'a', hasWindow: true },
  { site: 'north/a', hasWaves: true },
];
const AFTER_DEADLINE = DEADLINE_SECONDS + 15;

async function play(layout: ShopLayout, ...steps: ReleaseStep[]): Promise<ReleasingShop> {
  const shop = await ReleasingShop.start(layout);
  await shop.play(...steps);
  return shop;
}

describe.each(LAYOUTS)('at $site', (layout) => {
  describe.each(['hangs 2', '2 hangs'] as const)('after the release "%s"', (release) => {
    test('a fix does not wait for the deadline', async () => {
      const shop = await play(layout, [release, 5], ['3 3', 15]);
      expect(shop.versions).toBe('3 3');
    });

    test('site/spare-migrations: only an urgent fix interrupts a manual release', async () => {
      const shop = await play({ ...layout, rollback: 'manual' }, [release, 5], ['3 3', 5]);
      expect(shop.versions).toContain('hangs');
      expect(shop.fleet.site(layout.site)?.reason).toContain('apply --now');
      await shop.play(['expedite', 15]);
      expect(shop.versions).toBe('3 3');
    });

    test('site/no-wait-for-fix: a fix that cannot be staged', async () => {
      const shop = await play(layout, [release, 1], ['slow slow', 2], ['offline', AFTER_DEADLINE]);
      expect(shop.versions).toBe('1 1');
      shop.finishDownloads();
      await shop.play(['online', 60]);
      expect(shop.versions).toBe('slow slow');
    });

    test('site/no-wait-for-fix: an urgent fix that cannot be staged', async () => {
      const shop = await play(layout, [release, 5], ['slow slow', 1], ['expedite', 2]);
      await shop.play(['offline', AFTER_DEADLINE]);
      expect(shop.versions).toBe('1 1');
    });

    test('a fix ends a manual halt, without starting the earlier database', async () => {
      const shop = await play({ ...layout, rollback: 'manual' }, [release, AFTER_DEADLINE]);
      await shop.play(['slow 3', 2], ['offline', AFTER_DEADLINE]);
      expect(shop.versions).not.toMatch(/^1/);
      shop.finishDownloads();
      await shop.play(['online', 90]);
      expect(shop.versions).toBe('slow 3');
    });
  });

  test('an abort ends a release that hangs, after one that only the site has judged', async () => {
    const shop = await play(layout, ['1 3', 2], ['4 hangs', 20], ['abort', 20]);
    expect(shop.versions).toBe('1 1');
  });
});

test('an urgent fix leaves the previous release running while another member downloads', async () => {
  const shop = await play({ site: 'a' }, ['2 hangs', 5], ['slow 3', 1], ['expedite', 10]);
  expect(shop.versions).toBe('2 1 hangs');
  shop.finishDownloads();
  await shop.fleet.run(15);
  expect(shop.versions).toBe('slow 3');
});

test('a fix says why it waits, and can be urgent, at a site where no version has worked', async () => {
  const fleet = await WaveFleet.start(['a'], { update: { provenAfter: '5m', deadline: '10m' } });
  await fleet.release('2', 4);
  await closeWindows(fleet, ['a'], 60);
  await fleet.release('3', 4);
  expect(fleet.site('a')?.reason).toContain('waiting for the previous release');
  await fleet.steer('expedite', 10);
  expect(fleet.site('a')?.reason).toContain('staged');
});

test('a rollback is not attributed to an earlier abort', async () => {
  const shop = await play({ site: 'a' }, ['2 hangs', 5], ['abort', 15]);
  expect(shop.fleet.view.reason).toContain('aborted');
  await shop.play(['1 bad', 30]);
  expect(shop.fleet.view.reason).toContain('has failed');
});

describe('a rollback that has to download its image again', () => {
  async function beginRollback(reportsProgress: boolean, ...steps: ReleaseStep[]) {
    const shop = await play({ site: 'a', reportsProgress });
    shop.deleteImage('1');
    await shop.play(['hangs 1', 5], ...steps);
    await shop.fleet.run(AFTER_DEADLINE);
    return shop;
  }

  async function expectRestoredAfter(deadlines: number, shop: ReleasingShop) {
    await shop.fleet.run(deadlines * DEADLINE_SECONDS);
    shop.finishDownloads('1');
    await shop.fleet.run(15);
    expect(shop.versions).toBe('1 1');
  }

  test.each([false, true])('outlasts a fix that is paused (progress: %s)', async (progress) => {
    await expectRestoredAfter(5.5, await beginRollback(progress, ['slow 3', 1], ['pause', 0]));
  });

  test('outlasts an urgent fix that is slow too, as long as the download advances', async () => {
    const shop = await beginRollback(true, ['slow 3', 1]);
    await shop.play(['expedite', 0]);
    await expectRestoredAfter(8, shop);
  });

  test('makes way for a new urgent version even at its last attempt', async () => {
    const shop = await beginRollback(true, ['slow 3', 1]);
    await shop.play(['expedite', 3 * DEADLINE_SECONDS], ['4 4', 1], ['expedite', AFTER_DEADLINE]);
    expect(shop.versions).toBe('4 4');
  });

  test('makes way for a fix at once', async () => {
    const shop = await beginRollback(false);
    await shop.play(['3 3', 15]);
    expect(shop.versions).toBe('3 3');
  });

  async function beginSecondTurn(): Promise<ReleasingShop> {
    const shop = await beginRollback(false, ['slow 3', 1]);
    shop.finishDownloads();
    await shop.fleet.run(DEADLINE_SECONDS);
    expect(shop.versions).not.toContain('slow');
    return shop;
  }

  test('gives a slow fix a second turn once it has stalled for five deadlines', async () => {
    const shop = await beginSecondTurn();
    await shop.fleet.run(5 * DEADLINE_SECONDS);
    expect(shop.versions).toBe('slow 3');
  });

  test('does not count a long power cut as a stall', async () => {
    const shop = await beginSecondTurn();
    await shop.cutPower(6 * DEADLINE_SECONDS);
    await shop.fleet.run(DEADLINE_SECONDS);
    expect(shop.versions).not.toContain('slow');
  });
});

test('a staged member makes way for one that a later release has enlarged', async () => {
  const shop = await play({ site: 'a' });
  const till = { resources: { cpu: 0.6 } };
  shop.fleet.own = { till };
  await shop.play(['2 2', 20], ['slow 3', 5]);
  shop.fleet.own = { till, db: { resources: { cpu: 1.2 } } };
  await shop.play(['4 3', 20]); // the simulated host throws if it is overcommitted
  expect(shop.versions).toBe('4 3');
});

function takeLocks({ fleet: { world } }: ReleasingShop): LockingPrograms {
  const programs = new LockingPrograms(world.clock, world.nodes);
  for (const id of programs.ids) programs.request(id, 60 * SECOND);
  expect(programs.granted).toBeGreaterThan(0);
  return programs;
}

test('an urgent fix respects the lock of a program that is not ready', async () => {
  const shop = await play({ site: 'a', maxLock: '1m' }, ['2 hangs', 5]);
  const programs = takeLocks(shop);
  await shop.play(['3 3', 1], ['expedite', 90]);
  expect(shop.versions).toBe('3 3');
  expect(programs.violations).toEqual([]);
});

test('a staged fix waits for a lock beyond the deadline, without a rollback', async () => {
  const shop = await play({ site: 'a', maxLock: '1m' }, ['2 hangs', 5], ['3 slow', 1]);
  await shop.play(['expedite', 10]);
  takeLocks(shop);
  shop.finishDownloads();
  for (let seconds = 0; seconds < 90; seconds += 0.25) {
    await shop.fleet.run(0.25);
    expect(shop.versions).not.toMatch(/^1 1/);
  }
  expect(shop.versions).toBe('3 slow');
});

test('a download that hangs on the last node does not block the next release', async () => {
  const layout = { clusters: 1, nodes: 2, replicas: 'per-node', isSpread: true };
  const fleet = await ApplicationFleet.start(layout, { web: '1' });
  let downloads = 0;
  for (const { host } of fleet.scenario.world.nodes)
    host.download = async ({ spec }) => {
      if (spec.env.VERSION === '2' && ++downloads > 1) await new Promise(() => {});
    };
  const more = { web: { update: { deadline: '40s' } } };
  await fleet.apply({ web: '2' }, more);
  await fleet.run(20 * SECOND);
  expect(fleet.versions().web).toMatch(/^(1 2|2 1)$/);
  await fleet.apply({ web: '3' }, more);
  await fleet.run(80 * SECOND);
  expect(fleet.versions().web).toBe('3 3');
});

const FORMER_FAILURES = [53, 166, 304];
const SEEDS = Array.from({ length: 5 }, (_, at) => 1_000 + at);

test.each([...FORMER_FAILURES, ...SEEDS])('seed %i ends on a release that works', async (seed) => {
  await runSeed('overlapping-releases', seed);
});
