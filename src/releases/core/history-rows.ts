/** What users see of a history: releases, rollbacks, restarts and changes of settings. */

import type { HistoryRow } from '../../core/model/views/history-row.ts';
import type { ViewContext } from '../../core/orchestrator/views/views.ts';
import { isSwitching } from '../../services/maintenance/core/switches.ts';
import { entriesOf, type Generations, type HistoryEntry, servicesOf } from './history.ts';
import { findHaltOf, hasOpenVersions } from './revisions.ts';
import { chooseRollback, findRejected } from './rollback-targets.ts';
import { findFailureAtSites } from './running.ts';

export interface ListedRevision {
  readonly version: number;
  readonly row: HistoryRow;
  readonly generations: Generations;
  readonly entry: HistoryEntry;
  /** For a release or a rollback: the entry before it. */
  readonly before: HistoryEntry | undefined;
}

/**
 * Oldest first. `isServing` says whether all members serve now, which is the only verdict that a
 * return to programs that have worked before gets.
 */
export function listHistory(
  context: ViewContext,
  subject: string,
  isServing: boolean,
): ListedRevision[] {
  const { state } = context;
  const entries = entriesOf(state, subject);
  const halt = findHaltOf(state, subject);
  const rejected = findRejected(entries);
  const chosen = chooseRollback(state, subject, undefined);
  const target = chosen.ok ? chosen.value?.version : undefined;
  const listed = entries.flatMap((entry, at) => {
    const amendments = (entry.amendments ?? []).filter(({ cause }) => cause !== 'apply');
    return [entry, ...amendments].map((revision): ListedRevision => {
      const { author, createdAtMs, generations, setting, version } = revision;
      // An abort fails the release at a person's request.
      const cause = revision.cause === 'failure' && author ? 'rollback' : revision.cause;
      const isExplained = revision.cause !== 'failure' || revision.outcome === 'failed';
      const stored = isExplained ? revision.reason : undefined;
      const isUnjudged = revision === entry && cause === 'apply' && entry.outcome === 'open';
      const reason =
        stored ??
        (revision === entries.at(-1) ? halt : undefined) ??
        (isUnjudged ? findFailureAtSites(context, subject, version) : undefined);
      const outcome = reason === undefined ? revision.outcome : 'failed';
      const isReturn = cause === 'rollback' || cause === 'failure';
      const sameAs = isReturn ? (revision === entry && entry.sameAs) || version : undefined;
      const { commit } = entry;
      const marks = {
        isRejected: rejected.has(version) || undefined,
        isRollbackTarget: version === target || undefined,
      };
      const row = {
        createdAtMs,
        author,
        commit,
        cause,
        sameAs,
        setting,
        outcome,
        reason,
        ...marks,
      };
      const before = revision === entry ? entries[at - 1] : undefined;
      return { version, row, generations, entry, before };
    });
  });
  const last = listed.at(-1);
  if (last?.row.outcome !== 'open' || !isServing || hasOpenVersions(state, subject)) return listed;
  if (servicesOf(state, subject).some((one) => isSwitching(state, one))) return listed;
  return listed.with(-1, { ...last, row: { ...last.row, outcome: 'worked' } });
}
