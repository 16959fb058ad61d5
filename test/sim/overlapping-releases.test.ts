/** Releases that arrive at a site before it has judged the previous one (ADR 0150). */
import { describe, expect, test } from 'vitest';
import { series } from '../rig/series.ts';
import {
  DEADLINE_SECONDS,
  drawHistory,
  findViolation,
  ReleasingShop,
  type ShopLayout,
  type ReleaseStep,
} from './overlapping-releases.ts';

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
    test('an urgent fix does not wait for the deadline', async () => {
      const shop = await play(layout, [release, 5], ['3 3', 5]);
      expect(shop.versions).toContain('hangs');
      await shop.play(['expedite', 15]);
      expect(shop.versions).toBe('3 3');
    });

    test('postponement/no-wait-for-fix: the rollback ends before a slow fix is staged', async () => {
      const shop = await play(layout, [release, 1], ['slow slow', 2], ['offline', AFTER_DEADLINE]);
      expect(shop.versions).toBe('1 1');
      shop.finishDownloads();
      await shop.play(['online', 60]);
      expect(shop.versions).toBe('slow slow');
    });

    test('postponement/no-lasting-mix: an urgent fix that cannot be staged', async () => {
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

const FORMER_FAILURES = [53, 166, 304];
const SEEDS = Array.from({ length: series(5, 500) }, (_, at) => 1_000 + at);

test.each([...FORMER_FAILURES, ...SEEDS])('seed %i ends on a release that works', async (seed) => {
  const { layout, steps } = drawHistory(seed);
  expect(await findViolation(layout, steps), JSON.stringify({ layout, steps })).toBeNull();
});
