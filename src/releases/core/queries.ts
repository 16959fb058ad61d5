/** What the kernel's rules need to know about releases. */
import type { StateQueries } from '../../core/orchestrator/state/queries.ts';
import { entriesWithFiles, HistoryTable } from './history.ts';
import { blobsOfEntry } from './rollback-targets.ts';

export const releaseQueries: StateQueries = {
  // A rollback restores the artifacts of an earlier release.
  blobsInUse: (state) =>
    [...state.part(HistoryTable).bySubject.values()]
      .flatMap(({ entries }) => entriesWithFiles(entries))
      .flatMap(blobsOfEntry),
};
