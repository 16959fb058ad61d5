/**
 * What an orchestrator believes about the backups that its children have reported.
 *
 *  - volumes/no-backup-from-future: A backup is at least as old as its first report, so a clock
 *    that is ahead can neither keep a copy young nor postpone a deadline.
 */
import { CLOCK_SKEW_MAX_MS, isClockSet } from '../../core/base/clock-history.ts';
import type { BackupStatus } from '../../core/model/messages/volume-ids.ts';
import type { DataRecord } from './data-table.ts';

const PAST_TIMES = ['snapshotAtMs', 'copiedAtMs', 'verifiedAtMs', 'deadlineFromMs'] as const;

/** Returns the record's `futureTimes` after a report. `nowMs` is the root's time. */
export function noteFutureTimes(record: DataRecord, nowMs: number): DataRecord['futureTimes'] {
  const { backup, futureTimes: known = [] } = record;
  if (!backup || !isClockSet(nowMs)) return record.futureTimes;
  const futureTimes = [...new Set(PAST_TIMES.flatMap((field) => backup[field] ?? []))].flatMap(
    (claimedMs) =>
      known.find((one) => one.claimedMs === claimedMs) ??
      (claimedMs > nowMs + CLOCK_SKEW_MAX_MS ? { claimedMs, seenMs: nowMs } : []),
  );
  return futureTimes.length > 0 ? futureTimes : undefined;
}

export function correctedBackupOf({ backup, futureTimes }: DataRecord): BackupStatus | undefined {
  if (!backup || !futureTimes) return backup;
  const corrected = { ...backup };
  for (const { claimedMs, seenMs } of futureTimes) {
    for (const field of PAST_TIMES) if (backup[field] === claimedMs) corrected[field] = seenMs;
    if (backup.deadlineFromMs === claimedMs && corrected.overdueAtMs !== undefined)
      corrected.overdueAtMs -= claimedMs - seenMs;
  }
  return corrected;
}

/** Merges the records of a volume on several nodes, so that a good backup hides no bad one. */
export function worstBackupOf(records: readonly DataRecord[]): BackupStatus | undefined {
  const all = records.map(correctedBackupOf);
  if (all.length < 2 || !all.some(Boolean)) return all[0];
  const deadlines = all.flatMap((one) => one?.overdueAtMs ?? []);
  const worst: BackupStatus = {
    overdueAtMs: deadlines.length > 0 ? Math.min(...deadlines) : undefined,
    problem: all.find((one) => one?.problem)?.problem,
    verifyProblem: all.find((one) => one?.verifyProblem)?.verifyProblem,
  };
  for (const field of PAST_TIMES) {
    const times = all.flatMap((one) => one?.[field] ?? []);
    if (times.length === all.length) worst[field] = Math.min(...times);
  }
  return worst;
}
