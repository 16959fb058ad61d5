/**
 * Disk space that an orchestrator sets aside, so that it can start and accept deletions on a full
 * disk (ADR 0039). The built-in backend has another reserve, for restarting containers. A reserve
 * is a folder of small files, so it also holds inodes.
 *
 *  - disk/release-minimum: Space is released just before a write, and only as much as the write
 *    lacks. A program that takes every free block therefore cannot take the whole reserve at once.
 *  - disk/reserve-regrows: The reserve grows back when the disk has free space again.
 */
import { randomBytes } from 'node:crypto';
import { readdirSync, statfsSync, statSync } from 'node:fs';
import { mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { SerialQueue } from '../../async/serial-queue.ts';
import { freeBytesOf } from '../../core/base/free-space.ts';
import { limits } from '../../core/base/limits/limits.ts';
import type { Clock } from '../../ports/clock.ts';

const PIECE_BYTES = 256 * 1024;
/**
 * Extra space to free for each write. It covers file system metadata and the small documents that
 * are written along with the log.
 */
const WRITE_MARGIN_BYTES = 128 * 1024;
/**
 * The space that a start needs in addition to a copy of the log, which LevelDB may compact when it
 * opens.
 */
const START_BYTES = 2 * 1024 * 1024;
/** The reserve takes at most this share of a small disk. */
const DISK_SHARE = 1 / 8;
/**
 * Above this much free space the disk is never considered low, so requests skip measuring the log.
 */
const ROOMY_BYTES = 1024 ** 3;
const REFILL_MS = 5_000;
/**
 * A full reserve is resized only this often, because it merely has to track the size of the log.
 */
const RESIZE_MS = 600_000;

const FOLDER = 'reserve';

/** Frees one inode for the lock of the data directory, which is taken before the reserve opens. */
export async function releaseLastPiece(directory: string): Promise<void> {
  const names = await readdir(join(directory, FOLDER)).catch(() => []);
  const last = names.sort((a, b) => Number(a) - Number(b)).at(-1);
  if (last !== undefined) await rm(join(directory, FOLDER, last), { force: true });
}

export class DiskReserve {
  readonly #clock: Clock;
  readonly #directory: string;
  readonly #folder: string;
  readonly #queue = new SerialQueue();
  #pieces = 0;
  #wantedPieces = 0;
  #cancelTimer: (() => void) | null = null;

  /** `directory` receives the folder `reserve/`. A `log/` in it enlarges the reserve. */
  constructor(clock: Clock, directory: string) {
    this.#clock = clock;
    this.#directory = directory;
    this.#folder = join(directory, FOLDER);
  }

  /**
   * Whether the disk is nearly full and the reserve has shrunk to little more than the size of the
   * log. What remains of the reserve is kept for deletions and for the next start.
   */
  get isLow(): boolean {
    const freeBytes = this.#freeBytes();
    if (freeBytes >= ROOMY_BYTES) return false;
    const logBytes = this.#logBytes();
    const keptBytes = Math.min(limits.reserveMinBytes, this.#wantedPieces * PIECE_BYTES) / 2;
    return freeBytes < logBytes + START_BYTES && this.#pieces * PIECE_BYTES < logBytes + keptBytes;
  }

  /** Fills the reserve, or releases what a start needs on a full disk. Never rejects. */
  async open(): Promise<void> {
    await this.refill();
    await this.freeUpSpace(this.#logBytes() + START_BYTES);
  }

  start(): void {
    this.#schedule();
  }

  async stop(): Promise<void> {
    this.#cancelTimer?.();
    this.#cancelTimer = null;
    await this.#queue.settled();
  }

  /**
   * Call this before writing `bytes` bytes (disk/release-minimum). Never rejects, because the write
   * itself reports a full disk.
   */
  async freeUpSpace(bytes: number): Promise<void> {
    const neededBytes = bytes + WRITE_MARGIN_BYTES;
    if (this.#freeBytes() >= neededBytes) return;
    const count = Math.ceil(neededBytes / PIECE_BYTES);
    await this.#run(async () => {
      // The reported free space excludes the blocks that only root may use, so try to grow the
      // reserve first. Whatever that gains is released instead of the existing reserve.
      await this.#growTo(this.#pieces + count);
      await this.#shrinkTo(this.#pieces - count);
    });
    if (this.#cancelTimer) this.#schedule();
  }

  #schedule(): void {
    this.#cancelTimer?.();
    const delayMs = this.#pieces < this.#wantedPieces ? REFILL_MS : RESIZE_MS;
    this.#cancelTimer = this.#clock.startTimer(delayMs, () => {
      void this.refill().then(() => this.#cancelTimer && this.#schedule());
    });
  }

  /**
   * Refills the reserve (disk/reserve-regrows), but leaves free the space for a start, which the
   * log also needs while it runs.
   */
  refill(): Promise<void> {
    return this.#run(async () => {
      await mkdir(this.#directory, { recursive: true, mode: 0o700 });
      const { blocks, bsize } = statfsSync(this.#directory);
      const logBytes = this.#logBytes();
      const wantedBytes = Math.min(
        limits.reserveMinBytes + logBytes,
        limits.reserveMaxBytes,
        blocks * bsize * DISK_SHARE,
      );
      this.#wantedPieces = Math.floor(wantedBytes / PIECE_BYTES);
      const spare = Math.floor((this.#freeBytes() - logBytes - START_BYTES) / PIECE_BYTES);
      await this.#growTo(Math.min(this.#wantedPieces, this.#pieces + spare));
    });
  }

  /**
   * Queues an action on the reserve and ignores its errors. Recounts the reserve's files first,
   * because a power cut or an operator may have removed some.
   */
  #run(action: () => Promise<void>): Promise<void> {
    return this.#queue
      .run(async () => {
        this.#pieces = 0;
        while (sizeOf(this.#pathOf(this.#pieces)) === PIECE_BYTES) this.#pieces += 1;
        await action();
      })
      .catch(() => undefined);
  }

  /**
   * Grows the reserve to `count` files, stopping at the first one that does not fit on the disk.
   */
  async #growTo(count: number): Promise<void> {
    if (this.#pieces >= count) return;
    const content = randomBytes(PIECE_BYTES); // a file system that compresses stores no zeros
    try {
      await mkdir(this.#folder, { recursive: true, mode: 0o700 });
      for (; this.#pieces < count; this.#pieces += 1)
        await writeFile(this.#pathOf(this.#pieces), content);
    } catch {
      await rm(this.#pathOf(this.#pieces), { force: true });
    }
  }

  async #shrinkTo(count: number): Promise<void> {
    for (; this.#pieces > Math.max(count, 0); this.#pieces -= 1)
      await rm(this.#pathOf(this.#pieces - 1), { force: true });
  }

  #pathOf(piece: number): string {
    return join(this.#folder, String(piece));
  }

  #logBytes(): number {
    const log = join(this.#directory, 'log');
    try {
      return readdirSync(log).reduce((sum, name) => sum + sizeOf(join(log, name)), 0);
    } catch {
      return 0; // a first start, or the log is in etcd
    }
  }

  #freeBytes(): number {
    try {
      return freeBytesOf(statfsSync(this.#directory));
    } catch {
      return Number.POSITIVE_INFINITY;
    }
  }
}

/** 0 if the file is missing. */
function sizeOf(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.size ?? 0;
}
