/** What a node reports about the backups of one volume or host folder. */

import { limits } from '../../../core/base/limits/limits.ts';
import type { ReportedBackup, VolumeReport } from '../../../core/model/messages/volume-ids.ts';
import { isWithin } from '../../../core/model/spec/host-folders.ts';
import type { CopyDestination } from '../../../core/model/spec/volume.ts';
import { findExemption } from '../../../data/core/backup-settings.ts';
import type { VolumeSnapshot } from '../core/snapshot.ts';
import { isBackup } from '../core/snapshot-choice.ts';
import type { LocalApplication } from './application.ts';
import { type DataSurvey, folderOf } from './survey.ts';

export const STORE_IS_LOCAL =
  'the backup store is on the same machine; declare a BackupStore with s3';

/** What the runner of the application knows besides its index. */
interface RunnerFindings {
  readonly survey: DataSurvey | undefined;
  /** Why no snapshot can be taken, or why the copy is gone. */
  readonly obstacle: string | undefined;
  readonly problem: string | undefined;
  /** When the schedule began. */
  readonly sinceMs: number;
  readonly findDeadline: (lastMs: number) => number | undefined;
}

export function reportBackup(
  application: LocalApplication,
  data: VolumeReport,
  { findDeadline, problem, sinceMs, survey, ...findings }: RunnerFindings,
): ReportedBackup {
  const { components, name, policy, snapshots } = application;
  const { copies, damaged, obstacles, stored, unchanged } = snapshots.index;
  const folder = folderOf(data);
  const isSpecial = data.state !== 'missing' && survey?.special.includes(folder);
  const exemption = isSpecial ? 'none' : findExemption(policy, data);
  const gap = survey?.gaps.get(folder);
  const hasData = ({ hostFolders, omittedMounts = [], volumes }: VolumeSnapshot) =>
    volumes.includes(folder) ||
    (hostFolders.some((path) => isWithin(folder, path)) &&
      !omittedMounts.some((point) => isWithin(folder, point)));
  const backups = [...snapshots.all, ...(stored ? [stored.snapshot] : [])].filter(
    (one) => isBackup(one) && !gap && !damaged.includes(one.id) && hasData(one),
  );
  const isStoreLocal = components.isStoreLocal();
  const destinations = policy.copyTo.filter((to) => to !== 'store' || !isStoreLocal);
  const placesOf = ({ id }: VolumeSnapshot): readonly CopyDestination[] =>
    (copies[id] ?? ['store' as const].filter(() => id === stored?.snapshot.id)).filter(
      (to) => to !== 'store' || !(isStoreLocal || stored?.isLocal),
    );
  const times = {
    snapshotAtMs: backups[0]?.createdAtMs,
    copiedAtMs: backups.find((one) => placesOf(one).length > 0)?.createdAtMs,
    stored: stored && {
      application: name,
      id: stored.snapshot.id,
      depth: stored.depth,
      atMs: stored.atMs,
    },
  };
  if (exemption) return { ...times, exemption };
  if (gap) return { obstacle: shorten(gap) };
  const complete = backups.find((one) => destinations.every((to) => placesOf(one).includes(to)));
  const isCurrent = complete && unchanged?.snapshot === complete.id;
  const fromMs = Math.max(sinceMs, (isCurrent ? unchanged.atMs : complete?.createdAtMs) ?? 0);
  const isNowhere = destinations.length === 0 && policy.copyTo.length > 0;
  const obstacle =
    findings.obstacle ??
    obstacles.snapshot ??
    (isNowhere ? STORE_IS_LOCAL : destinations.map((to) => obstacles[to]).find(Boolean));
  return {
    ...times,
    ...(policy.copyTo.length === 0 && { exemption: 'local' }),
    ...(policy.isDefault && { isDefault: true }),
    verifiedAtMs: snapshots.index.verifiedAtMs,
    verifyProblem: snapshots.index.verifyProblem,
    overdueAtMs: findDeadline(fromMs),
    deadlineFromMs: fromMs,
    obstacle: obstacle && shorten(obstacle),
    problem: problem && shorten(problem),
  };
}

function shorten(text: string): string {
  return text.slice(0, limits.backupProblemLength);
}
