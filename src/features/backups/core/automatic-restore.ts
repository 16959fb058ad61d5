/**
 * The rules of `backup.restoreIfMissing`.
 *
 *  - backups/no-silent-fallback: Without an operator, a snapshot is restored only if the
 *    application allows it, the snapshot is known to be the latest and young enough, and the node
 *    has none of the data.
 */

import { CLOCK_SKEW_MAX_MS, isClockSet } from '../../../core/base/clock-history.ts';
import { formatDuration } from '../../../core/base/duration.ts';
import { ok, type Result, refused } from '../../../core/base/result.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { applicationOfUser } from '../../../data/core/application-data.ts';
import { backupOrderAt } from '../../../data/core/backup-orders.ts';
import { findExemption, policyOf } from '../../../data/core/backup-settings.ts';
import { hasId } from '../../../data/core/data-table.ts';
import { findAbsent } from '../../../data/core/known-data.ts';
import { isFinished, movesOf } from '../../../services/volume-moves/core/records.ts';
import { hasSingleCopy, listMembers, locateData } from './locate.ts';
import type { DataLayout, JobOrder, SnapshotList } from './node-calls.ts';
import { sortNewestFirst } from './policy.ts';
import type { ListedSnapshot } from './snapshot.ts';
import { findNewerThanLatest, isBackup } from './snapshot-choice.ts';

export type RestoreTerms = NonNullable<JobOrder['automatic']>;

export interface MissingData {
  readonly layout: DataLayout;
  readonly node: string;
  readonly maxAgeMs: number;
  /** Only the parent remembers the data, because the whole site has been replaced. */
  readonly isNewSite: boolean;
  /** See `hasSingleCopy`. */
  readonly isSingleCopy?: boolean;
  /** The nodes that have their own data of this application. */
  readonly otherHolders: readonly string[];
}

/** The own nodes that lack all data of an application that allows automatic restores. */
export function listMissingData(state: OrchestratorState): MissingData[] {
  const allowing = listMembers(state).filter(
    (one) => !one.service.deleting && backupOrderAt(one.service, '').restoreMaxAgeMs,
  );
  return [...new Set(allowing.map(applicationOfUser))].flatMap((application) => {
    const { holders, layout, members } = locateData(state, application);
    // Until a move has finished, its other node may have newer data than any backup.
    const moving = movesOf(state).flatMap((move) => (isFinished(move) ? [] : move.data.owners));
    if (members.some(({ owner }) => moving.includes(owner))) return [];
    const policy = policyOf(members.map(({ service }) => backupOrderAt(service, '')));
    const { restoreMaxAgeMs: maxAgeMs = 0 } = policy;
    const names = [...layout.volumes, ...(layout.hostVolumes ?? []).map(({ name }) => name)];
    const isSingleCopy = hasSingleCopy({ members });
    const isOnlyChild = state.children.size === 1;
    return (isOnlyChild ? [...state.children.keys()] : holders).flatMap((node) => {
      if (state.children.get(node)?.record.kind !== 'node') return [];
      const records = state.volumes
        .recordsAt(node)
        .filter((one) => hasId(one) && names.includes(one.name) && !findExemption(policy, one));
      const isNewSite = records.length === 0;
      const isMissing = isNewSite
        ? isOnlyChild && members.some(({ service }) => findAbsent(state, service).size > 0)
        : records.every((record) => record.state === 'missing');
      const otherHolders = holders.filter((one) => one !== node);
      return isMissing ? { layout, node, maxAgeMs, isNewSite, isSingleCopy, otherHolders } : [];
    });
  });
}

/** Chooses the latest backup, or explains why an operator has to decide. */
export function chooseBackup(
  { isNewSite, isSingleCopy, maxAgeMs, node, otherHolders }: Omit<MissingData, 'layout'>,
  { items, problems: [problem] }: SnapshotList,
  nowMs: number,
): Result<RestoreTerms & { readonly id: string }, string> {
  if (problem !== undefined) return refused(`a newer backup may exist; ${problem}`);
  const own = items.filter(
    (one) => one.site === '' && isBackup(one) && !otherHolders.includes(one.node),
  );
  const [latest] = sortNewestFirst(own);
  if (!latest) return refused('there is no backup');
  const isMixed = !isSingleCopy && own.some((one) => one.node !== latest.node);
  if (isNewSite ? isMixed : latest.node !== node)
    return refused('there are backups from another node');
  // The clock of the lost box may have been ahead, but a snapshot is older than its copies.
  const timeOf = ({ createdAtMs, id }: ListedSnapshot) =>
    Math.min(createdAtMs, ...own.flatMap((one) => (one.id === id ? (one.storedAtMs ?? []) : [])));
  const takenAtMs = timeOf(latest);
  if (
    takenAtMs > nowMs + CLOCK_SKEW_MAX_MS ||
    own.some((one) => one.id === latest.id && findNewerThanLatest(one, own, nowMs)) ||
    own.some((one) => one.createdAtMs > latest.createdAtMs && timeOf(one) > takenAtMs)
  )
    return refused('the times of the backups show that a clock is or was wrong');
  const expiresAtMs = takenAtMs + maxAgeMs;
  if (nowMs > expiresAtMs)
    return refused(`the latest backup is older than ${formatDuration(maxAgeMs)}`);
  return ok({ id: latest.id, createdAtMs: latest.createdAtMs, expiresAtMs });
}

/**
 * Why a node refuses an automatic restore, or null. A listing is not authenticated, so
 * `createdAtMs` must come from the opened copy, or from the node's own index.
 */
export function findBrokenTerm(
  terms: RestoreTerms,
  createdAtMs: number,
  clock: { readonly nowMs: number; readonly skewMs: number },
): string | null {
  if (clock.skewMs !== 0 || !isClockSet(clock.nowMs))
    return 'the clock of the node or of the root is wrong';
  if (createdAtMs !== terms.createdAtMs) return 'the snapshot was listed with a false time';
  return clock.nowMs > terms.expiresAtMs ? 'the snapshot is too old' : null;
}
