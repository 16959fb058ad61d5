/** What two nodes compare before a virtual machine moves from one to the other (ADR 0032). */
import * as z from 'zod/mini';
import { boundedString } from '../../../core/base/length-checks.ts';

const fact = boundedString(128);

export const machineFactsSchema = z.object({
  architecture: fact,
  /** The accelerator that QEMU uses: `KVM` or `emulation`. */
  accelerator: fact,
  /** The CPU model that the guest sees, if it depends on the node. */
  processor: fact,
  qemu: z.object({ major: z.int(), minor: z.int() }),
});
export type MachineFacts = z.output<typeof machineFactsSchema>;

/**
 * A human-readable description of the first difference, or null if the target can resume the guest.
 */
export function incompatibility(source: MachineFacts, target: MachineFacts): string | null {
  for (const key of ['architecture', 'accelerator', 'processor'] as const)
    if (source[key] !== target[key])
      return `the ${key} is ${source[key]} at the source, but ${target[key]} at the target`;
  // A newer QEMU may send device state in a format that an older one cannot read.
  const [from, to] = [source.qemu, target.qemu];
  if ((to.major - from.major || to.minor - from.minor) >= 0) return null;
  return `the target has QEMU ${to.major}.${to.minor}, and needs ${from.major}.${from.minor} or later`;
}
