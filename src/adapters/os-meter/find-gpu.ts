/** Detects the vendor of the machine's GPU from /proc and /sys. Tools that report more are slow. */

import { join } from 'node:path';
import type { GpuVendor } from '../../ports/meter.ts';
import { namesIn, textOf } from './system-files.ts';

/**
 * GPU vendors by PCI vendor id. If a machine has GPUs from several vendors, the first in this list
 * wins.
 */
const VENDORS: readonly (readonly [id: string, vendor: GpuVendor])[] = [
  ['0x10de', 'nvidia'],
  ['0x1002', 'amd'],
  ['0x8086', 'intel'],
];

/**
 * Returns the vendor of the machine's GPU, or null if it has none. GPUs without a driver are
 * ignored, because programs cannot use them.
 */
export function findGpu(root = '/'): GpuVendor | null {
  const at = (...path: string[]) => join(root, ...path);
  if (namesIn(at('proc/driver/nvidia/gpus')).length > 0) return 'nvidia';
  // The GPU of a Jetson is part of its processor, and not a PCI device.
  if (textOf(at('proc/device-tree/compatible')).includes('nvidia,tegra')) return 'nvidia';
  const drm = at('sys/class/drm');
  const found = namesIn(drm)
    .filter((name) => name.startsWith('renderD'))
    .map((name) => textOf(join(drm, name, 'device/vendor')));
  return VENDORS.find(([id]) => found.includes(id))?.[1] ?? null;
}
