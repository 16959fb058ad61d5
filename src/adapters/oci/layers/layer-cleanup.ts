/** Removes unused layers in the background, because volumes and downloads also fill the disk. */
import { existsSync } from 'node:fs';
import type { MachineProbe } from '../../../async/machine-loop.ts';
import type { ImageFile } from '../../../ports/local-image.ts';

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

/** See `LayerStore.removeExcept`. */
export async function removeLayersExcept(
  directory: string,
  kept: readonly ImageFile[],
): Promise<void> {
  if (!existsSync(directory)) return;
  const { LayerStore } = await import('./layer-store.ts');
  await new LayerStore(directory).removeExcept(kept);
}
