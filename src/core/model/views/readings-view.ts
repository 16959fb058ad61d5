/** The readings of a node, a cluster or a service over time, as the API returns them. */
import * as z from 'zod/mini';

export const READINGS_PATH = '/v1/readings';

/** A child or a service of an orchestrator, or all its nodes together. */
export type ReadingSubject =
  | { readonly kind: 'node' | 'cluster' | 'service'; readonly name: string }
  | { readonly kind: 'all' };

/** One value for each minute, the current one last. Null for a minute without a reading. */
const values = z.array(z.nullable(z.number()));

export const readingsViewSchema = z.strictObject({
  /** The start of the first minute in the series, by the orchestrator's clock. */
  firstMs: z.number(),
  stepMs: z.number(),
  /**
   * One series for each figure of a `Reading`. All have the same length, which is 0 before the
   * first reading.
   */
  series: z.strictObject({
    cpuMilli: values,
    totalCpuMilli: values,
    memoryBytes: values,
    totalMemoryBytes: values,
    diskPercent: values,
    loadPercent: values,
  }),
});
export type ReadingsView = z.output<typeof readingsViewSchema>;
