/**
 * Stops a snapshot, a restore or a move before it fills a disk.
 *
 *  - backups/leave-space-for-services: A snapshot, a download or a restore fails while the disk
 *    still has space for the services, and before the node would stop one of them.
 */
import { statfs } from 'node:fs/promises';
import { sleep } from '../../async/sleep.ts';
import { lowBytesOf } from '../../core/agent/disk-pressure.ts';
import { freeBytesOf } from '../../core/base/free-space.ts';
import { roundBytes } from '../../core/base/quantity.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { Clock } from '../../ports/clock.ts';

const CHECK_MS = 100;
/** Covers what a program writes between two checks. */
const MARGIN = 1.5;
const FREE_INODES_SHARE = 0.02;

export interface DiskWatch {
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** Rejects with `disk_full` unless `bytes` more can be written to the disk of `folder`. */
export async function requireSpace(folder: string, bytes: number): Promise<void> {
  const stats = await statfs(folder);
  const reserved = Math.ceil(MARGIN * lowBytesOf({ totalBytes: stats.blocks * stats.bsize }));
  if (stats.ffree < stats.files * FREE_INODES_SHARE)
    throw new CodedError('disk_full', 'the node keeps its last inodes for its services');
  if (freeBytesOf(stats) - bytes >= reserved) return;
  const needed = bytes > 0 ? `needs ${roundBytes(bytes)} for the data, and ` : '';
  throw new CodedError(
    'disk_full',
    `the node ${needed}keeps ${roundBytes(reserved)} free for its services`,
  );
}

/** Runs `work` with a signal that also aborts, with `disk_full`, when the disk gets low. */
export async function whileSpaceLasts<T>(
  { clock, signal }: DiskWatch,
  folder: string,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  await requireSpace(folder, 0);
  signal.throwIfAborted();
  const controller = new AbortController();
  const abort = () => controller.abort(signal.reason);
  signal.addEventListener('abort', abort);
  const watch = async () => {
    for (; !controller.signal.aborted; await sleep(clock, CHECK_MS, controller.signal))
      await requireSpace(folder, 0);
  };
  watch().catch((error: unknown) => controller.abort(error));
  try {
    return await work(controller.signal);
  } catch (error) {
    throw controller.signal.reason ?? error;
  } finally {
    signal.removeEventListener('abort', abort);
    controller.abort();
  }
}
