/** Detects the vendor of the machine's GPU from /proc and /sys. Tools that report more are slow. */

import { join } from 'node:path';
import type { GpuVendor } from '../../ports/meter.ts';
import { namesIn, textOf } from './system-files.ts';

/** By PCI vendor id. If a machine has GPUs of several vendors, the first one wins. */
const VENDORS: readonly (readonly [id: string, vendor: GpuVendor])[] = [
  ['0x10de', 'nvidia'],
  ['0x1002', 'amd'],
  ['0x8086', 'intel'],
];

/** Only GPUs with a driver count, because programs cannot use the others. */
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
