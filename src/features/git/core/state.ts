/** What the log records about each Git source, so that a new leader repeats nothing. */
import type { GitCommit } from '../../../core/model/application-requests.ts';
import type { StateQueries } from '../../../core/orchestrator/state/queries.ts';
import type { OrchestratorState, StatePart } from '../../../core/orchestrator/state/state.ts';
import { GIT_SOURCE_KIND, type GitSourceSpec } from './schema.ts';

export interface AppliedCommit {
  readonly commit: GitCommit;
  /** Where the commit was found. `fullRef` is what `ref` has resolved to. */
  readonly origin: Pick<GitSourceSpec, 'ref' | 'repository'> & { readonly fullRef: string };
  /** The revision of the source with which the commit was read. */
  readonly revision: number;
  /** A keyed digest of the application, before its images were pinned. */
  readonly digest: string;
  /** The resulting version of the application. */
  readonly version: number;
  /** Tells that application from a later one with the same name. */
  readonly applicationCreatedAtMs: number;
}

export interface SyncProblem {
  readonly reason: string;
  /** The commit that could not be applied. Absent if the repository could not be polled. */
  readonly commitId?: string | undefined;
}

export interface SyncOutcome {
  readonly applied?: AppliedCommit | undefined;
  readonly problem?: SyncProblem | undefined;
}

interface GitStatus extends SyncOutcome {
  /** Identifies the spec. It is never reused, not even after a deletion. */
  readonly revision: number;
  /** Tells the source's user from a later one with the same name. */
  readonly userCreatedAtMs: number;
  /** The token that the source must not outlive (git/ends-with-token). */
  readonly tokenId?: string | undefined;
}

export interface GitSource extends GitStatus {
  readonly name: string;
  readonly spec: GitSourceSpec;
}

export class GitStatusTable implements StatePart {
  statuses = new Map<string, GitStatus>();
  lastRevision = 0;

  toJSON() {
    return { lastRevision: this.lastRevision, statuses: [...this.statuses] };
  }

  restore(stored: unknown): void {
    const table = stored as ReturnType<GitStatusTable['toJSON']> | undefined;
    this.lastRevision = table?.lastRevision ?? 0;
    this.statuses = new Map(table?.statuses);
  }
}

export function findSource(state: OrchestratorState, name: string): GitSource | undefined {
  const status = state.part(GitStatusTable).statuses.get(name);
  // The cast is safe: the spec was parsed when it was applied.
  const spec = state.resource(GIT_SOURCE_KIND, name)?.spec as GitSourceSpec | undefined;
  return status && spec && { ...status, name, spec };
}

export function listActiveSources(state: OrchestratorState): GitSource[] {
  return state
    .resourcesOf(GIT_SOURCE_KIND)
    .flatMap(({ name }) => findSource(state, name) ?? [])
    .filter(({ spec }) => !spec.suspend);
}

export const gitQueries: StateQueries = {
  readersOf: (state, resource) =>
    state.resourcesOf(GIT_SOURCE_KIND).flatMap(({ name }) => {
      const { credentials, webhookSecret } = findSource(state, name)?.spec ?? {};
      const isUsed = [credentials, webhookSecret].some(
        (one) => one && `Secret/${one}` === resource,
      );
      return isUsed ? { singular: 'gitsource', name } : [];
    }),
  sourceUserOf: (state, application) => findSource(state, application)?.spec.user,
  failedSources: (state) =>
    listActiveSources(state).flatMap(({ name, problem }) =>
      problem ? { name, reason: problem.reason, mayBeOutage: !problem.commitId } : [],
    ),
};
