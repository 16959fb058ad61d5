/**
 * The records of one signal that wait for the collector, in numbered files with one line each. A
 * file is also a batch: it is sent whole, and deleted once it has been accepted. Appends are not
 * synced, so a power cut may lose the newest records.
 *
 *  - telemetry/bounded-buffer: The files never exceed the capacity by more than one batch. The
 *    oldest file makes room, and every record that is given up is counted.
 *  - telemetry/keep-unreadable-batches: A read error may be transient, so it deletes no file.
 */
import { appendFile, readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { makePrivateDirectory, readWhole, writeWhole } from '../../../adapters/file-store/files.ts';
import { SerialQueue } from '../../../async/serial-queue.ts';
import { telemetryLimits } from '../core/limits.ts';
import { deleteBuffers } from './delete-buffers.ts';

const DROPPED_FILE = 'dropped';
const BATCH_FILE = /^(\d{1,15})\.jsonl$/;

interface BatchFile {
  readonly number: number;
  bytes: number;
  records: number;
}

export interface DiskBufferComponents {
  readonly capacityBytes: () => number;
  /** Whether the disk is so full that its remaining space must be left to the log. */
  readonly isDiskLow: () => boolean;
  readonly onDropped: () => void;
}

export interface TakenBatch {
  readonly lines: Uint8Array;
  /** Deletes the batch. `rejected` is how many of its records the collector has refused. */
  finish(rejected: number): Promise<void>;
}

export class DiskBuffer {
  readonly #components: DiskBufferComponents;
  readonly #directory: string;
  readonly #queue = new SerialQueue();
  /** Oldest first. */
  #files: BatchFile[] = [];
  /** The file that takes new records. One from before a restart does not, as it may be torn. */
  #open: BatchFile | null = null;
  #isLoaded = false;
  #nextNumber = 1;
  #unwritten: string[] = [];
  #unwrittenBytes = 0;
  #dropped = 0;
  #savedDropped = 0;

  /** Begins to read the directory, which is created only for the first record. */
  constructor(components: DiskBufferComponents, directory: string) {
    this.#components = components;
    this.#directory = directory;
    void this.#queue.run(() => this.#load());
  }

  get counts(): { readonly records: number; readonly bytes: number; readonly dropped: number } {
    const records = this.#files.reduce((sum, file) => sum + file.records, 0);
    return { records, bytes: this.#bytes, dropped: this.#dropped };
  }

  add(record: object): void {
    const line = `${JSON.stringify(record)}\n`;
    if (this.#unwrittenBytes + line.length > telemetryLimits.unwrittenExportBytes) {
      this.#drop(1);
      return;
    }
    this.#unwrittenBytes += line.length;
    if (this.#unwritten.push(line) === 1) void this.#queue.run(() => this.#write());
  }

  /**
   * Returns the oldest readable batch, which stays in the buffer until it is finished. Rejects if
   * only unreadable batches are left (telemetry/keep-unreadable-batches).
   */
  take(): Promise<TakenBatch | null> {
    return this.#queue.run(async () => {
      const errors: unknown[] = [];
      for (const file of this.#files) {
        if (file === this.#open) this.#open = null;
        try {
          const isDamaged = file.bytes > telemetryLimits.exportBatchBytes;
          const lines = isDamaged ? null : await this.#read(file.number);
          if (lines) {
            [file.bytes, file.records] = [lines.length, countLines(lines)];
            return { lines, finish: (rejected) => this.#finish(file, rejected) };
          }
          await this.#remove(file, file.records);
        } catch (error) {
          errors.push(error);
        }
      }
      if (errors.length > 0) throw errors[0];
      return null;
    });
  }

  /** Resolves when all added records are written. */
  flush(): Promise<void> {
    return this.#queue.settled();
  }

  /** Deletes the directory. Only a batch that is under way may still be finished afterwards. */
  discard(): Promise<void> {
    return this.#queue.run(() => {
      this.#files = [];
      this.#savedDropped = this.#dropped;
      return deleteBuffers(this.#directory);
    });
  }

  #finish(file: BatchFile, rejected: number): Promise<void> {
    return this.#queue.run(async () => {
      await this.#remove(file, Math.min(rejected, file.records));
      await this.#saveDropped();
    });
  }

  get #bytes(): number {
    return this.#files.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** If the directory cannot be listed, the next write tries again. */
  async #load(): Promise<void> {
    const names = await readdir(this.#directory).catch((error: NodeJS.ErrnoException) =>
      error.code === 'ENOENT' ? [] : null,
    );
    if (names === null) return;
    this.#isLoaded = true;
    const numbers = names.flatMap((name) => BATCH_FILE.exec(name)?.[1] ?? []).map(Number);
    for (const number of numbers.sort((a, b) => a - b)) {
      this.#files.push(await this.#measure(number));
      this.#nextNumber = number + 1;
    }
    const saved = await readWhole(join(this.#directory, DROPPED_FILE), 32).catch(() => null);
    this.#savedDropped = Number.parseInt(new TextDecoder().decode(saved ?? undefined), 10) || 0;
    this.#dropped += this.#savedDropped;
  }

  /** An unreadable file counts as one record until it is taken, so that the exporter tries it. */
  async #measure(number: number): Promise<BatchFile> {
    const lines = await this.#read(number).catch(() => null);
    if (lines) return { number, bytes: lines.length, records: countLines(lines) };
    const stats = await stat(this.#pathOf(number)).catch(() => null);
    return { number, bytes: stats?.size ?? 1, records: 1 };
  }

  async #write(): Promise<void> {
    if (!this.#isLoaded) await this.#load();
    const lines = this.#unwritten;
    this.#unwritten = [];
    this.#unwrittenBytes = 0;
    const capacityBytes = this.#components.capacityBytes();
    // A small buffer has small files, so that it does not lose most of its records at once.
    const fileBytes = Math.min(telemetryLimits.exportBatchBytes, capacityBytes / 4);
    for (let from = 0; from < lines.length;) {
      const room = fileBytes - (this.#open?.bytes ?? 0);
      const count = countThatFit(lines, from, room);
      if (count === 0 && this.#open) this.#open = null;
      else {
        const part = lines.slice(from, from + Math.max(1, count));
        from += part.length;
        await this.#append(part);
      }
      for (let [file] = this.#files; file && this.#bytes > capacityBytes; [file] = this.#files)
        await this.#remove(file, file.records);
    }
    await this.#saveDropped();
  }

  async #append(lines: readonly string[]): Promise<void> {
    const bytes = Buffer.from(lines.join(''));
    // Without the listing, a new file could get the number of an existing one.
    const mayWrite = this.#isLoaded && !this.#components.isDiskLow();
    if (!mayWrite || bytes.length > telemetryLimits.exportBatchBytes) {
      this.#drop(lines.length);
      return;
    }
    const file = this.#open ?? { number: this.#nextNumber++, bytes: 0, records: 0 };
    try {
      if (file !== this.#open) await makePrivateDirectory(this.#directory);
      await appendFile(this.#pathOf(file.number), bytes, { mode: 0o600 });
    } catch {
      // The disk is probably full, and the file may now end in the middle of a line.
      if (file !== this.#open) await this.#delete(file);
      this.#open = null;
      this.#drop(lines.length);
      return;
    }
    if (file !== this.#open) this.#files.push(file);
    this.#open = file;
    file.bytes += bytes.length;
    file.records += lines.length;
  }

  async #remove(file: BatchFile, lostRecords: number): Promise<void> {
    if (!this.#files.includes(file)) return; // it made room while it was being sent
    this.#files = this.#files.filter((other) => other !== file);
    if (file === this.#open) this.#open = null;
    if (lostRecords > 0) this.#drop(lostRecords);
    await this.#delete(file);
  }

  #drop(records: number): void {
    this.#dropped += records;
    this.#components.onDropped();
  }

  async #saveDropped(): Promise<void> {
    const dropped = this.#dropped;
    if (!this.#isLoaded || dropped === this.#savedDropped || this.#components.isDiskLow()) return;
    try {
      await writeWhole(this.#directory, DROPPED_FILE, Buffer.from(String(dropped)));
      this.#savedDropped = dropped;
    } catch {
      // The count is still in memory, and the next write tries again.
    }
  }

  #read(number: number): Promise<Uint8Array | null> {
    return readWhole(this.#pathOf(number), telemetryLimits.exportBatchBytes);
  }

  #delete({ number }: BatchFile): Promise<void> {
    return rm(this.#pathOf(number), { force: true }).catch(() => undefined);
  }

  #pathOf(number: number): string {
    return join(this.#directory, `${number}.jsonl`);
  }
}

function countThatFit(lines: readonly string[], from: number, roomBytes: number): number {
  let left = roomBytes;
  for (let at = from; at < lines.length; at++) {
    left -= Buffer.byteLength(lines[at] ?? '');
    if (left < 0) return at - from;
  }
  return lines.length - from;
}

/** A torn last line counts too, because the collector's side rejects it as one record. */
function countLines(bytes: Uint8Array): number {
  return Buffer.from(bytes).toString('latin1').split('\n').filter(Boolean).length;
}
