/**
 * Records the outcome of a sync.
 *
 *  - git/idle-polls-write-nothing: A poll that finds the same commit, or the same problem, adds
 *    nothing to the log.
 */
import { isEqual } from '../../../core/base/equal.ts';
import { ok } from '../../../core/base/result.ts';
import { describeCommit } from '../../../core/model/rollouts/commit.ts';
import {
  needsSystemWrite,
  notAudited,
  type RequestDefinitions,
} from '../../../core/orchestrator/requests/definition.ts';
import { refuseRequest } from '../../../core/orchestrator/requests/request-handler.ts';
import { GIT_SOURCE_KIND } from './schema.ts';
import { GitStatusTable, type SyncOutcome } from './state.ts';

/** Without `applied`, the source keeps its last commit. */
export interface RecordGitSync extends SyncOutcome {
  readonly type: 'recordGitSync';
  readonly name: string;
  readonly revision: number;
}

export function needsRecord(recorded: SyncOutcome, outcome: SyncOutcome): boolean {
  // The messages of git and ssh contain durations and addresses that differ between attempts.
  const problemOf = ({ problem }: SyncOutcome) => [
    problem?.commitId,
    problem?.reason.replace(/\d/g, ''),
  ];
  const isNew = outcome.applied !== undefined && !isEqual(outcome.applied, recorded.applied);
  return isNew || !isEqual(problemOf(recorded), problemOf(outcome));
}

export const GIT_REQUESTS = {
  recordGitSync: {
    since: 1,
    needs: needsSystemWrite,
    // The audit trail has the change of the application, with its commit.
    audit: notAudited,
    quota: null,
    createsIn: null,
    apply(state, { applied, name, problem, revision }, changes) {
      const { statuses } = state.part(GitStatusTable);
      const current = statuses.get(name);
      if (current?.revision !== revision)
        return refuseRequest('conflict', `gitsource ${name} has changed`);
      statuses.set(name, { ...current, applied: applied ?? current.applied, problem });
      changes.changedResources.add(`${GIT_SOURCE_KIND}/${name}`);
      const subject = `gitsource/${name}`;
      if (problem) changes.event(subject, problem.reason, 'warning');
      else
        changes.event(subject, applied ? `synced ${describeCommit(applied.commit)}` : 'recovered');
      return ok({ effect: 'changed', name });
    },
  },
} satisfies RequestDefinitions<RecordGitSync>;
