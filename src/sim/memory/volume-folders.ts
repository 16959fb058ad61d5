/** The volumes of a simulated node, which has no files. */
import type { VolumeFolders } from '../../ports/volume-folders.ts';

export const noVolumeFolders: VolumeFolders = {
  check: async () => undefined,
  place: async () => [],
  markUsed: async () => undefined,
  list: async () => [],
  remove: async () => undefined,
};
