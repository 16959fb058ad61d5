/** The backup policy of an application, and what it means for its snapshots. */
import { CLOCK_SKEW_MAX_MS, isClockSet } from '../../../core/base/clock-history.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { BackupSettings, CopyDestination } from '../../../core/model/spec/volume.ts';
import { backupSettingsOf } from '../../../data/core/backup-settings.ts';
import type { ListedSnapshot, VolumeSnapshot } from './snapshot.ts';

const DEFAULT_KEEP = 7;
/** No clock reaches this. A forged `order` above it would leave no room for later snapshots. */
const ORDER_MAX = 2 ** 52;

export interface BackupSchedule {
  readonly cron: string;
  readonly timeZone: string;
}

export interface BackupPolicy {
  readonly schedules: Readonly<Record<'snapshot' | 'verify', readonly BackupSchedule[]>>;
  readonly keep: number;
  readonly copyTo: readonly CopyDestination[];
  readonly beforeUpdate: boolean;
  readonly hostFolders: boolean;
  /** The strictest `restoreIfMissing.maxAge`. Undefined if only an operator may restore. */
  readonly restoreMaxAgeMs: number | undefined;
}

/**
 * Merges the settings of an application's services, so that each gets at least what it asks for.
 */
export function policyOf(members: readonly { readonly spec: ServiceSpec }[]): BackupPolicy {
  const all = members.flatMap(({ spec }) => backupSettingsOf(spec));
  const schedulesIn = (field: 'schedule' | 'verify') =>
    all.flatMap(({ [field]: cron, timeZone = 'UTC' }) => (cron ? { cron, timeZone } : []));
  // An application can have the name of a standalone service, whose defaults it must not lower.
  const standalone = members.flatMap(({ spec }) =>
    spec.application ? [] : backupSettingsOf(spec),
  );
  const retentions = (standalone.length > 0 ? [all, standalone] : [all]).map(retentionOf);
  const maxAges = all.flatMap(({ restoreIfMissing }) => restoreIfMissing?.maxAge ?? []);
  return {
    schedules: { snapshot: schedulesIn('schedule'), verify: schedulesIn('verify') },
    keep: Math.max(...retentions.map(({ keep }) => keep)),
    copyTo: [...new Set(retentions.flatMap(({ copyTo }) => copyTo))],
    beforeUpdate: all.some(({ beforeUpdate }) => beforeUpdate),
    hostFolders: all.some(({ hostFolders }) => hostFolders),
    restoreMaxAgeMs: maxAges.length > 0 ? Math.min(...maxAges) : undefined,
  };
}

function retentionOf(settings: readonly BackupSettings[]): Pick<BackupPolicy, 'copyTo' | 'keep'> {
  const copyTo = settings.flatMap((one) => (one.copyTo ? [one.copyTo] : []));
  return {
    keep: Math.max(0, ...settings.flatMap(({ keep }) => keep ?? [])) || DEFAULT_KEEP,
    copyTo: copyTo.length > 0 ? copyTo.flat() : ['store'],
  };
}

/**
 * Whether the snapshot is a backup. The others only undo an update or a restore, and stay local.
 */
export function isBackup({ trigger }: VolumeSnapshot): boolean {
  return trigger === 'schedule' || trigger === 'manual';
}

export function sortNewestFirst<T extends VolumeSnapshot>(snapshots: readonly T[]): T[] {
  return snapshots.toSorted((a, b) => b.order - a.order);
}

/**
 * Finds a snapshot that was taken after `latest` had been copied, although it is sorted below.
 * A clock that was ahead raises the `order` of one box, which its successor inherits only when it
 * uploads a copy.
 */
export function findNewerThanLatest(
  latest: ListedSnapshot,
  others: readonly ListedSnapshot[],
  nowMs: number,
): ListedSnapshot | undefined {
  const { storedAtMs = 0 } = latest;
  if (!isClockSet(storedAtMs)) return undefined;
  return others.find(
    (one) =>
      one.id !== latest.id &&
      one.createdAtMs > storedAtMs &&
      one.createdAtMs <= (one.storedAtMs ?? nowMs) + CLOCK_SKEW_MAX_MS,
  );
}

/**
 * Continues the order of the copies that earlier boxes have made. A clock that was ahead raises the
 * `order` of one box, and would otherwise keep its snapshots above those of its successor.
 */
export function continueOrder(
  own: readonly VolumeSnapshot[],
  isCopied: (snapshot: VolumeSnapshot) => boolean,
  copies: readonly VolumeSnapshot[],
): VolumeSnapshot[] {
  const highestOf = (all: readonly VolumeSnapshot[]) =>
    Math.max(0, ...all.map(({ order }) => order).filter((order) => order < ORDER_MAX));
  const copiedOrder = highestOf(own.filter(isCopied));
  const fresh = own.filter(({ order }) => order > copiedOrder);
  const others = copies.filter((one) => !own.some(({ id }) => id === one.id));
  const lacking = highestOf(others) + 1 - Math.min(...fresh.map(({ order }) => order));
  return own.map((one) =>
    lacking > 0 && fresh.includes(one) ? { ...one, order: one.order + lacking } : one,
  );
}

interface Retention {
  readonly isReady: boolean;
  readonly keep: number;
  /** The volumes and host folders of the members on the node, whose settings `keep` reflects. */
  readonly folders: readonly string[];
}

/**
 * The snapshots that a node no longer keeps. They are counted, so no clock can expire one early.
 * While the application is not ready, the data that restores have replaced is kept regardless.
 */
export function findExpired<T extends VolumeSnapshot>(
  snapshots: readonly T[],
  { folders, isReady, keep }: Retention,
): T[] {
  const counts = new Map<string, number>();
  return sortNewestFirst(snapshots).filter((one) => {
    const count = (counts.get(one.trigger) ?? 0) + 1;
    counts.set(one.trigger, count);
    // A member that has no instance at the moment may have asked for more.
    const isMemberAbsent = [...one.volumes, ...one.hostFolders].some(
      (name) => !folders.includes(name),
    );
    const kept = isMemberAbsent ? Math.max(keep, one.keep) : keep;
    return count > kept && (isReady || one.trigger !== 'before-restore');
  });
}
