/** What the kernel's rules need to know about applications. */
import { type BlobReference, contentsOf } from '../../../core/model/spec/artifact.ts';
import type { StateQueries } from '../../../core/orchestrator/state/queries.ts';
import { APPLICATION_KIND, historyOf } from './records.ts';

export const applicationQueries: StateQueries = {
  // A rollback restores the artifacts of an earlier version.
  blobsInUse: (state) =>
    state
      .resourcesOf(APPLICATION_KIND)
      .flatMap(({ name }) => historyOf(state, name).flatMap(({ members }) => members))
      .filter(({ kind }) => kind === 'Artifact')
      .map(({ spec }) => contentsOf(spec as BlobReference)),
};
