/**
 * The resource usage of nodes, clusters and services, in the same form for all three (ADR 0044).
 */
import * as z from 'zod/mini';
import { boundedString, maxItems } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';
import { LOAD_MAX_PERCENT } from './node-use.ts';
import { SUMMARY_MAX } from './resource-vector.ts';

const upTo = (max: number) => z.number().check(z.minimum(0), z.maximum(max));
const amount = upTo(SUMMARY_MAX.amount);

const figures = {
  /** The mean CPU usage since the previous reading, in thousandths of a core. */
  cpuMilli: amount,
  /** The totals are the capacity of nodes, or the reservation of instances. */
  totalCpuMilli: amount,
  memoryBytes: amount,
  totalMemoryBytes: amount,
  /**
   * The usage of the fullest disk among the nodes or, for instances, among the nodes that run them.
   */
  diskPercent: upTo(100),
  /**
   * The load average per core of the measured nodes, in percent. Above 100 %, processes have to
   * wait for a CPU.
   */
  loadPercent: upTo(LOAD_MAX_PERCENT),
};
const readingSchema = z.strictObject(figures);
export type Reading = z.output<typeof readingSchema>;

/** The resource usage readings that a child sends about once a minute. */
export const childReadingsSchema = z.strictObject({
  /** The sum over the nodes of a cluster. A node reports its `NodeUse` instead. */
  total: z.optional(readingSchema),
  instances: z
    .array(z.strictObject({ id: boundedString(128), ...figures }))
    .check(maxItems(limits.instanceReadings)),
});
export type ChildReadings = z.output<typeof childReadingsSchema>;
