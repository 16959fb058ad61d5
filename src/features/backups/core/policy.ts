/** The backup policy of an application, and what it means for its snapshots. */
import { CLOCK_SKEW_MAX_MS, isClockSet } from '../../../core/base/clock-history.ts';
import type { BackupOrder } from '../../../core/model/messages/backup-orders.ts';
import type { Assignment } from '../../../core/model/messages/messages.ts';
import { isMigration } from '../../../core/model/spec/lifecycle.ts';
import type { CopyDestination } from '../../../core/model/spec/volume.ts';
import { dataUserOf } from '../../../data/core/application-data.ts';
import { isChosen, readBackupOrder } from '../../../data/core/backup-settings.ts';
import type { ListedSnapshot, VolumeSnapshot } from './snapshot.ts';

const DEFAULT_KEEP = 7;
const NIGHTLY = '0 3 * * *';
/** No clock reaches this. A forged `order` above it would leave no room for later snapshots. */
const ORDER_MAX = 2 ** 52;

export interface BackupSchedule {
  readonly cron: string;
  readonly timeZone: string;
}

/** The defaults, with the fields that an order sets. */
export interface BackupPolicy extends BackupOrder {
  readonly schedules: Readonly<Record<'snapshot' | 'verify', readonly BackupSchedule[]>>;
  readonly keep: number;
  readonly copyTo: CopyDestination[];
  /** No schedule or destination was chosen, so limits apply (backups/default-is-harmless). */
  readonly isDefault: boolean;
}

export function orderOf(assignment: Assignment): BackupOrder {
  const { backup } = assignment;
  return backup ? (backup[0]?.order ?? {}) : readBackupOrder([dataUserOf(assignment)]);
}

/**
 * The members of an application all have the same order. A standalone service with the name of the
 * application has its own, and then each gets at least what it asks for.
 */
export function policyOf(orders: readonly BackupOrder[]): BackupPolicy {
  const all = orders.length > 0 ? orders : [{}];
  const distinct = <Item>(items: readonly Item[]) => [
    ...new Map(items.map((item) => [JSON.stringify(item), item])).values(),
  ];
  const schedulesIn = (field: 'schedule' | 'verify', defaults: BackupOrder['schedule'] = []) =>
    distinct(
      all.flatMap(({ [field]: schedules = defaults, timeZone: zone = 'UTC' }) =>
        schedules.map(({ cron, timeZone = zone }) => ({ cron, timeZone })),
      ),
    );
  const maxAges = all.flatMap(({ restoreMaxAgeMs }) => restoreMaxAgeMs ?? []);
  return {
    schedules: {
      snapshot: schedulesIn('schedule', [{ cron: NIGHTLY }]),
      verify: schedulesIn('verify'),
    },
    keep: Math.max(...all.map(({ keep = DEFAULT_KEEP }) => keep)),
    copyTo: distinct(all.flatMap(({ copyTo }) => copyTo ?? 'store')),
    isDefault: !all.some(isChosen),
    beforeUpdate: all.find(({ beforeUpdate }) => beforeUpdate)?.beforeUpdate,
    hostFolders: all.find(({ hostFolders }) => hostFolders)?.hostFolders,
    restoreMaxAgeMs: maxAges.length > 0 ? Math.min(...maxAges) : undefined,
    none: distinct(all.flatMap(({ none = [] }) => none)),
    cache: distinct(all.flatMap(({ cache = [] }) => cache)),
    monthlyBudget: all.find(({ monthlyBudget }) => monthlyBudget)?.monthlyBudget,
    ...(all.every(({ hostFolders }) => hostFolders === false) && { hostFolders: false }),
    ...(all.every(({ beforeUpdate }) => beforeUpdate === false) && { beforeUpdate: false }),
  };
}

/** The migrations that wait for their switch among the instances of an application. */
export function listStagedMigrations(members: readonly Assignment[]): Assignment[] {
  const specs = members.map(({ spec }) => spec);
  return members.filter((one) => one.isStaging && !one.isRollback && isMigration(one, specs));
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
}

/**
 * The snapshots that a node no longer keeps. They are counted, so no clock can expire one early.
 * While the application is not ready, the data that restores have replaced is kept regardless.
 */
export function findExpired<T extends VolumeSnapshot>(
  snapshots: readonly T[],
  { isReady, keep }: Retention,
): T[] {
  const counts = new Map<string, number>();
  return sortNewestFirst(snapshots).filter((one) => {
    const count = (counts.get(one.trigger) ?? 0) + 1;
    counts.set(one.trigger, count);
    return count > keep && (isReady || one.trigger !== 'before-restore');
  });
}
