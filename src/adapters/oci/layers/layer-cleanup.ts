/** Removes unused layers in the background, because volumes and downloads also fill the disk. */
import { existsSync } from 'node:fs';
import type { MachineProbe } from '../../../async/machine-loop.ts';

const CHECK_MS = 300_000;

/** A node without layers never loads the store. */
export function createLayerCleanup(directory: string): MachineProbe {
  return {
    subject: 'the layers of images',
    everyMs: CHECK_MS,
    timeoutMs: CHECK_MS,
    isNeeded: () => existsSync(directory),
    run: async () => new (await import('./layer-store.ts')).LayerStore(directory).removeUnused(),
  };
}
