/** A shop that is offline for days keeps selling, and then gets the update that it has missed. */
import { expect } from 'vitest';
import type { ShopKnobs } from '../../src/sim/shops/shop-knobs.ts';
import { runShopSeed } from '../../src/sim/shops/shop-run.ts';

export async function checkDaysOffline(knobs: Pick<ShopKnobs, 'ticksThroughDays'>): Promise<void> {
  const rounds = [{ steps: ['offlineForDays', 'update'], site: 'jena' }] as const;
  const { refusedSales, sales } = await runShopSeed(1, null, { ...knobs, rounds });
  expect(refusedSales).toBeLessThan(sales / 10);
}
