/** What the kernel's rules need to know about artifacts and objects. */
import { NO_USE } from '../../../core/capacity/quota-use.ts';
import type { BlobReference } from '../../../core/model/spec/artifact.ts';
import type { StateQueries } from '../../../core/orchestrator/state/queries.ts';
import type { ResourceRecord } from '../../../core/orchestrator/state/records.ts';
import { resourcesIn } from '../../../core/quotas/namespace-use.ts';
import { ObjectTable } from './object-table.ts';

export const artifactQueries: StateQueries = {
  objects: (state) => state.part(ObjectTable).all(),
  useIn(state, namespace) {
    let disk = state.part(ObjectTable).bytesIn(namespace);
    for (const artifact of resourcesIn(state, 'Artifact', namespace)) disk += bytesOf(artifact);
    return { ...NO_USE, disk };
  },
};

/**
 * Returns the size of an artifact. Folders use `folderBytes`, because their `bytes` is only the
 * size of the file list.
 */
export function bytesOf({ folderBytes, spec }: Pick<ResourceRecord, 'folderBytes' | 'spec'>) {
  return folderBytes ?? (spec as BlobReference).bytes;
}
