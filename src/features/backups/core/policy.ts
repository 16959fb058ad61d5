/** The backup policy of an application, and what it means for its snapshots. */
import type { BackupOrder } from '../../../core/model/messages/backup-orders.ts';
import type { Assignment } from '../../../core/model/messages/messages.ts';
import { isMigration } from '../../../core/model/spec/lifecycle.ts';
import { dataUserOf } from '../../../data/core/application-data.ts';
import { readBackupOrder } from '../../../data/core/backup-settings.ts';
import type { VolumeSnapshot } from './snapshot.ts';

/** No clock reaches this. A forged `order` above it would leave no room for later snapshots. */
const ORDER_MAX = 2 ** 52;

export function orderOf(assignment: Assignment): BackupOrder {
  const { backup } = assignment;
  return backup ? (backup[0]?.order ?? {}) : readBackupOrder([dataUserOf(assignment)]);
}

/** The migrations that wait for their switch among the instances of an application. */
export function listStagedMigrations(members: readonly Assignment[]): Assignment[] {
  const specs = members.map(({ spec }) => spec);
  return members.filter((one) => one.isStaging && !one.isRollback && isMigration(one, specs));
}

export function sortNewestFirst<T extends VolumeSnapshot>(snapshots: readonly T[]): T[] {
  return snapshots.toSorted((a, b) => b.order - a.order);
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
