/** The bytes that a child's connections to its parent have carried in one calendar month. */
import * as z from 'zod/mini';
import { roundBytes } from '../../base/quantity.ts';

export const TRAFFIC_PURPOSES = [
  'control',
  'downloads',
  'backups',
  'connections',
  'streams',
  'other',
] as const;
export type TrafficPurpose = (typeof TRAFFIC_PURPOSES)[number];

export const trafficSchema = z.strictObject({
  /** When the count began. All of it lies in the calendar month of this time, in UTC. */
  sinceMs: z.number(),
  /** Both directions together, including TLS but not the headers of packets. */
  bytes: z.partialRecord(z.enum(TRAFFIC_PURPOSES), z.number()),
});
export type LinkTraffic = z.output<typeof trafficSchema>;

/** The share of a budget at which its alert fires. */
const WARNING_SHARE = 0.8;

/** Returns `traffic` if it was counted in the month of `nowMs`. */
export function trafficOfMonth(
  traffic: LinkTraffic | undefined,
  nowMs: number,
): LinkTraffic | undefined {
  const monthOf = (atMs: number) => new Date(atMs).toISOString().slice(0, 7);
  return traffic && monthOf(traffic.sinceMs) === monthOf(nowMs) ? traffic : undefined;
}

/** Adds `more` to `traffic`, or resets the count if `more` is from another month. */
export function addTraffic(
  traffic: LinkTraffic | undefined,
  more: LinkTraffic,
  sign = 1,
): LinkTraffic {
  const before = trafficOfMonth(traffic, more.sinceMs);
  const bytes = { ...before?.bytes };
  for (const purpose of TRAFFIC_PURPOSES)
    if (more.bytes[purpose]) bytes[purpose] = (bytes[purpose] ?? 0) + sign * more.bytes[purpose];
  return { sinceMs: Math.min(before?.sinceMs ?? more.sinceMs, more.sinceMs), bytes };
}

export function totalBytes(traffic: LinkTraffic | undefined): number {
  return TRAFFIC_PURPOSES.reduce((sum, purpose) => sum + (traffic?.bytes[purpose] ?? 0), 0);
}

/** The reason of the alert about a budget, or null while the traffic is well below the budget. */
export function warnOfBudget(traffic: LinkTraffic | undefined, budget: number | undefined) {
  const bytes = totalBytes(traffic);
  if (budget === undefined || bytes < WARNING_SHARE * budget) return null;
  return `${roundBytes(bytes)} of ${roundBytes(budget)} used this month`;
}
