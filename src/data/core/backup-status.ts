/**
 * What an orchestrator believes about the backups that its children have reported.
 *
 *  - volumes/no-backup-from-future: A backup is at least as old as its first report, so a clock
 *    that is ahead can neither keep a copy young nor postpone a deadline.
 */
import { CLOCK_SKEW_MAX_MS, isClockSet } from '../../core/base/clock-history.ts';
import type { BackupStatus, ReportedBackup } from '../../core/model/messages/volume-ids.ts';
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

/** The report, corrected by what this orchestrator knows about clocks and about the store. */
export function correctedBackupOf(record: DataRecord): ReportedBackup | undefined {
  const { backup, futureTimes = [] } = record;
  if (!backup || (futureTimes.length === 0 && !isCopyLost(record))) return backup;
  const corrected = { ...backup };
  for (const { claimedMs, seenMs } of futureTimes) {
    for (const field of PAST_TIMES) if (backup[field] === claimedMs) corrected[field] = seenMs;
    if (backup.deadlineFromMs === claimedMs && corrected.overdueAtMs !== undefined)
      corrected.overdueAtMs -= claimedMs - seenMs;
  }
  if (!isCopyLost(record)) return corrected;
  return { ...corrected, copiedAtMs: undefined, obstacle: backup.obstacle ?? COPY_LOST };
}

export const COPY_LOST = 'the backup store no longer has its copy';

export function isCopyLost({ backup, lostCopyAtMs }: DataRecord): boolean {
  return lostCopyAtMs !== undefined && lostCopyAtMs === backup?.stored?.atMs;
}

/** Merges the records of a volume on several nodes, so that a good backup hides no bad one. */
export function worstBackupOf(records: readonly DataRecord[]): BackupStatus | undefined {
  const reported = records.map(correctedBackupOf);
  if (!reported.some(Boolean)) return undefined;
  const wanted = reported.filter((one) => one?.exemption !== 'none' && one?.exemption !== 'cache');
  const all = wanted.length > 0 ? wanted : reported;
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
