/** What nodes and instances use, measured on request for `tendril top` (ADR 0043). */
import * as z from 'zod/mini';

export const TOP_PATH = '/v1/top';
/** A node measures the CPU time twice, this far apart. */
export const TOP_INTERVAL_MS = 500;

const amount = z.number().check(z.minimum(0));
/** `cpuMilli` is in thousandths of a core. */
const use = { cpuMilli: amount, memoryBytes: amount };
const machine = { ...use, totalCpuMilli: amount, totalMemoryBytes: amount };

/** The response of a node. */
export const nodeTopSchema = z.object({
  machine: z.object(machine),
  instances: z.array(z.object({ id: z.string(), ...use })),
});
export type NodeTop = z.output<typeof nodeTopSchema>;

/** The response of an orchestrator. Nodes are named by their paths, such as `garching/n2`. */
export const topViewSchema = z.strictObject({
  nodes: z.array(z.strictObject({ name: z.string(), ...machine })),
  instances: z.array(
    z.strictObject({
      id: z.string(),
      service: z.string(),
      /** See `InstanceView`. */
      assignment: z.optional(z.string()),
      node: z.string(),
      ...use,
    }),
  ),
  /** The nodes and clusters that did not respond, with the reasons. */
  unanswered: z.array(z.strictObject({ name: z.string(), reason: z.string() })),
});
export type TopView = z.output<typeof topViewSchema>;
