/** Deletes buffers without loading the export. */
import { rm } from 'node:fs/promises';

/** Never rejects, because the next start tries again. */
export function deleteBuffers(directory: string): Promise<void> {
  return rm(directory, { recursive: true, force: true }).catch(() => undefined);
}
