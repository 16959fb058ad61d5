/** A plan asks each site once, although the sites update one by one. */
import { expect } from 'vitest';
import { measurePlan } from './large-fleet.ts';
import { tallyOf } from './planned-fleet.ts';

export async function checkOneCallPerSite(sites: number): Promise<void> {
  const { calls, plan } = await measurePlan(sites, false);
  expect(Object.values(tallyOf(plan))).toEqual(Array(sites).fill([1, 1]));
  expect(calls).toBe(sites);
}
