/**
 * Keeps the output of removed instances, each in a file named after the instance's id. The files
 * are never synced, so a power cut may lose the newest ones. A timer runs only while there are
 * files.
 */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { SerialQueue } from '../../async/serial-queue.ts';
import { ClockHistory } from '../../core/base/clock-history.ts';
import { limits } from '../../core/base/limits/limits.ts';
import {
  formatTimestamp,
  gapBefore,
  linesBefore,
  MISSING_OUTPUT,
} from '../../formats/timed-lines.ts';
import type { Clock } from '../../ports/clock.ts';
import type { OutputGaps, RemovedOutputs } from '../../ports/removed-outputs.ts';

interface KeptFile {
  readonly bytes: number;
  readonly keptMs: number;
}

export class FileRemovedOutputs implements RemovedOutputs {
  readonly #clock: Clock;
  readonly #history = new ClockHistory();
  readonly #directory: string;
  readonly #queue = new SerialQueue();
  /** By path, oldest first. */
  readonly #files: Map<string, KeptFile>;
  #cancelTimer = () => {};
  #isClosed = false;

  /** `directory` must not be used for anything else. */
  constructor(clock: Clock, directory: string) {
    this.#clock = clock;
    this.#directory = directory;
    this.#files = listFiles(directory);
    this.#history.read(clock.nowMs(), clock.elapsedMs());
    this.#scheduleExpiry();
  }

  keep(id: string, added: Uint8Array, gaps?: OutputGaps): Promise<void> {
    const path = this.#pathOf(id);
    return this.#queue.run(async () => {
      if (added.length === 0 && !gaps?.atEnd) return;
      const output = this.#join(this.read(id) ?? new Uint8Array(0), added, gaps);
      this.#files.delete(path);
      this.#files.set(path, { bytes: output.length, keptMs: this.#clock.nowMs() });
      await this.#removeOld();
      try {
        await mkdir(this.#directory, { recursive: true, mode: 0o700 });
        await writeFile(path, output, { mode: 0o600 });
      } catch {
        // The disk is probably full, and a partial file would be worse than none.
        await this.#remove(path);
      }
    });
  }

  ids(): readonly string[] {
    return [...this.#files.keys()].map((path) => basename(path, '.txt'));
  }

  read(id: string): Uint8Array | null {
    try {
      return readFileSync(this.#pathOf(id));
    } catch {
      return null;
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#cancelTimer();
    await this.#queue.run(async () => undefined);
  }

  /** An id has earlier output if its program or its container was replaced. */
  #join(earlier: Uint8Array, added: Uint8Array, gaps: OutputGaps | undefined): Uint8Array {
    const newer = gaps?.atStart && added.length > 0 ? [gapBefore(added), added] : [added];
    let output: Buffer = Buffer.concat([linesBefore(earlier, added), ...newer]);
    if (gaps?.atEnd) {
      const gap = [formatTimestamp(this.#clock.nowMs()), Buffer.from(MISSING_OUTPUT)];
      output = Buffer.concat([linesBefore(output, new Uint8Array(0)), ...gap]);
    }
    const excess = output.length - limits.removedOutputBytes;
    if (excess <= 0) return output;
    // Cut at a line break, because a line without its beginning has no timestamp.
    const rest = output.subarray(output.indexOf('\n', excess - 1) + 1 || output.length);
    return Buffer.concat([gapBefore(rest.length > 0 ? rest : output), rest]);
  }

  #pathOf(id: string): string {
    return join(this.#directory, `${id}.txt`);
  }

  /** Removes the oldest files until the others are within all limits. */
  async #removeOld(): Promise<void> {
    this.#history.read(this.#clock.nowMs(), this.#clock.elapsedMs());
    let totalBytes = [...this.#files.values()].reduce((sum, { bytes }) => sum + bytes, 0);
    for (const [path, { bytes, keptMs }] of this.#files) {
      const isFull =
        this.#files.size > limits.removedOutputs || totalBytes > limits.removedOutputsBytes;
      if (!isFull && this.#history.ageOf(keptMs) < limits.removedOutputMs) break;
      await this.#remove(path);
      totalBytes -= bytes;
    }
    this.#scheduleExpiry();
  }

  #scheduleExpiry(): void {
    this.#cancelTimer();
    const [oldest] = this.#files.values();
    if (oldest === undefined || this.#isClosed) return;
    const ageMs = this.#history.ageOf(oldest.keptMs);
    this.#cancelTimer = this.#clock.startTimer(
      Math.max(0, limits.removedOutputMs - ageMs),
      () => void this.#queue.run(() => this.#removeOld()),
    );
  }

  async #remove(path: string): Promise<void> {
    this.#files.delete(path);
    await rm(path, { force: true }).catch(() => undefined);
  }
}

function listFiles(directory: string): Map<string, KeptFile> {
  try {
    const files = readdirSync(directory).map((name) => {
      const path = join(directory, name);
      const { mtimeMs, size } = statSync(path);
      return [path, { bytes: size, keptMs: mtimeMs }] as const;
    });
    return new Map(files.sort(([, one], [, other]) => one.keptMs - other.keptMs));
  } catch {
    return new Map(); // the node has not removed an instance yet
  }
}
