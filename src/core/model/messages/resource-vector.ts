/** Apart from the summary, because the dashboard loads it with the views of topologies. */
import * as z from 'zod/mini';
import { deviceCountsSchema } from '../spec/devices.ts';

/**
 * Limits far above all real values, but low enough that sums cannot overflow. A merged summary is
 * therefore valid even if a child reports false values.
 */
export const SUMMARY_MAX = { amount: 1e24, nodes: 1e9, load: 1e6, radiusKm: 20_040 } as const;

export const wholeAmount = z.number().check(z.minimum(0), z.maximum(SUMMARY_MAX.amount));

/** Amounts of the resources that instances reserve. `cpuMilli` is in thousandths of a core. */
export const resourceVectorSchema = z.strictObject({
  cpuMilli: wholeAmount,
  memoryBytes: wholeAmount,
  diskBytes: wholeAmount,
  /** Device counts by kind. Absent if there are no devices. */
  devices: z.optional(deviceCountsSchema(SUMMARY_MAX.nodes)),
});
