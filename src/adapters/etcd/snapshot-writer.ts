/**
 * Replaces entries with a snapshot. The snapshot's pieces are written first. One transaction then
 * makes it the current snapshot and deletes the previous snapshot, unfinished snapshots, and
 * records that are no longer needed.
 */
import { crc32 } from 'node:zlib';
import { sleep } from '../../async/sleep.ts';
import { limits } from '../../core/base/limits/limits.ts';
import type { Clock } from '../../ports/clock.ts';
import { isExpected, isRefusal } from './etcd-error.ts';
import type { LeaderLease } from './leader-lease.ts';
import type { KeyCondition, MapOperation, TransactionOutcome } from './map.ts';
import { retryDelayMs } from './retry-delay.ts';
import { type Head, pieceCount, readHead, type StoredHead, type StoredLog } from './stored-log.ts';

export interface SnapshotTask {
  readonly content: Uint8Array;
  readonly index: number;
  readonly nextRecord: number;
  readonly oldestRecord: number;
  /** The head that the new snapshot replaces. */
  readonly before: StoredHead | null;
}

/**
 * Writes a snapshot and deletes what it replaces. Returns the new head, or null if this replica no
 * longer leads. Throws `EtcdError` or `CodedError` if etcd refuses it.
 */
export async function writeSnapshot(
  components: {
    readonly clock: Clock;
    readonly stored: StoredLog;
    readonly lease: LeaderLease;
    readonly closing: AbortSignal;
  },
  { content, before, ...task }: SnapshotTask,
): Promise<StoredHead | null> {
  const { keys } = components.stored;
  const whileLeading = { key: keys.leader, revision: components.lease.term };
  for (let piece = 0; piece < pieceCount(content.length); piece += 1) {
    const start = piece * limits.snapshotPieceBytes;
    const value = content.subarray(start, start + limits.snapshotPieceBytes);
    const put = { type: 'put', key: keys.piece(task.index, piece), value } as const;
    const outcome = await retryTransaction(components, [whileLeading], [put]);
    if (!outcome?.succeeded) return null;
  }
  const head: Head = { ...task, bytes: content.length, checksum: crc32(content) };
  // Require that the head is unchanged, so that a delayed request cannot restore an older head
  // whose pieces have been deleted.
  const whileBefore = { key: keys.head, revision: before?.revision ?? 0 };
  const { key, end } = keys.recordsBefore(head.oldestRecord);
  const outcome = await retryTransaction(
    components,
    [whileLeading, whileBefore],
    [
      { type: 'put', key: keys.head, value: Buffer.from(JSON.stringify(head)) },
      ...keys.otherPieces(head.index).map((range) => ({ type: 'delete', ...range }) as const),
      { type: 'delete', key, end },
    ],
  );
  if (outcome === null) return null;
  if (outcome.succeeded) return { ...head, revision: outcome.revision };
  const present = readHead(outcome.found[0]?.items[0]);
  return present?.index === head.index ? present : null;
}

/**
 * Retries until etcd responds; all these transactions are safe to repeat. Returns null if
 * leadership is lost or the log closes.
 */
async function retryTransaction(
  {
    clock,
    stored,
    lease,
    closing,
  }: { clock: Clock; stored: StoredLog; lease: LeaderLease; closing: AbortSignal },
  conditions: readonly KeyCondition[],
  operations: readonly MapOperation[],
): Promise<TransactionOutcome | null> {
  const otherwise = [{ type: 'get', key: stored.keys.head } as const];
  const either = AbortSignal.any([lease.over, closing]);
  for (let failures = 0; !either.aborted; failures += 1) {
    try {
      return await stored.map.transact(conditions, operations, otherwise, lease.expired);
    } catch (error) {
      if (!isExpected(error) || isRefusal(error)) throw error;
    }
    await sleep(clock, retryDelayMs(failures), either);
  }
  return null;
}
