/** Removes unused layers in the background, because volumes and downloads also fill the disk. */
import { existsSync } from 'node:fs';
import type { Clock } from '../../../ports/clock.ts';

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
