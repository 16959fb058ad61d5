/** Removes unused layers in the background, because volumes and downloads also fill the disk. */
import { existsSync } from 'node:fs';
import type { Clock } from '../../../ports/clock.ts';
import type { ImageFile } from '../../../ports/local-image.ts';

const CHECK_MS = 300_000;

/** Returns a function that stops the cleanup. A node without layers never loads the store. */
export function startLayerCleanup(clock: Clock, directory: string): () => void {
  const check = () => {
    cancel = clock.startTimer(CHECK_MS, check);
    if (!existsSync(directory)) return;
    import('./layer-store.ts')
      .then(({ LayerStore }) => new LayerStore(directory).removeUnused())
      .catch(() => undefined); // the next check tries again
  };
  let cancel = clock.startTimer(CHECK_MS, check);
  return () => cancel();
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
