/** The buffer, its sender and the reader of output, with real files in virtual time. */
import { appendFile, mkdtemp, readdir, rename, rm, stat, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { formatTimestamp, selectLines } from '../../../formats/timed-lines.ts';
import { VirtualClock } from '../../../sim/memory/clock.ts';
import { telemetryLimits } from '../core/limits.ts';
import type { OutputRecord } from '../core/records.ts';
import { deferred } from '../core/schema.ts';
import { DiskBuffer } from './disk-buffer.ts';
import { OutputFollower } from './output-follower.ts';
import { SignalExporter } from './signal-exporter.ts';

const CAPACITY = 64 * 1024;
const DAY_MS = 86_400_000;

let directory: string;
let clock: VirtualClock;
let isDiskLow: boolean;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'tendril-buffer-'));
  clock = new VirtualClock();
  isDiskLow = false;
});
afterEach(() => rm(directory, { recursive: true, force: true }));

function openBuffer(): DiskBuffer {
  const components = { capacityBytes: () => CAPACITY, isDiskLow: () => isDiskLow, onDropped() {} };
  return new DiskBuffer(components, directory);
}

async function bytesOnDisk(): Promise<number> {
  const files = await Promise.all(
    (await readdir(directory)).map((name) => stat(join(directory, name))),
  );
  return files.reduce((sum, { size }) => sum + size, 0);
}

/** Fires timers, and lets the I/O that they start finish, until the condition holds. */
async function runUntil(isDone: () => boolean): Promise<void> {
  while (!isDone()) {
    clock.runNext();
    await new Promise(setImmediate);
  }
}

test('a batch that is rejected after its buffer was discarded leaves no file', async () => {
  const buffer = openBuffer();
  buffer.add({ n: 1 });
  const batch = await buffer.take();
  await buffer.discard();
  await batch?.finish(1);
  await expect(readdir(directory)).rejects.toThrow('ENOENT');
});

/** Makes reads of the path fail with ELOOP until the result is called. */
async function obstruct(path: string): Promise<() => Promise<void>> {
  await rename(path, `${path}.aside`);
  await symlink(path, path);
  return async () => {
    await rm(path, { force: true });
    await rename(`${path}.aside`, path);
  };
}

/** Writes one file for each number, as a node does that restarts in between. */
async function writeBatches(...numbers: number[]): Promise<void> {
  for (const number of numbers) {
    const buffer = openBuffer();
    buffer.add({ number });
    await buffer.flush();
  }
}

async function takeNumber(buffer: DiskBuffer): Promise<number | null> {
  const batch = await buffer.take();
  await batch?.finish(0);
  return batch && JSON.parse(Buffer.from(batch.lines).toString()).number;
}

test('a read error deletes no batch, and the exporter shows it', async () => {
  await writeBatches(1, 2);
  const buffer = openBuffer();
  await buffer.flush();
  const repairs = [];
  for (const name of ['1.jsonl', '2.jsonl']) repairs.push(await obstruct(join(directory, name)));
  const exporter = new SignalExporter({
    clock,
    buffer,
    intervalMs: () => 30_000,
    findObstacle: () => null,
    send: async () => ({ isDeferred: false, rejected: 0, problem: '' }),
  });
  await runUntil(() => exporter.problem !== '' || buffer.counts.records === 0);
  expect(buffer.counts).toMatchObject({ records: 2, dropped: 0 });
  expect(exporter.problem).toContain('1.jsonl');
  for (const repair of repairs) await repair();
  await runUntil(() => buffer.counts.records === 0);
  exporter.stop();
  expect([exporter.problem, buffer.counts.dropped]).toEqual(['', 0]);
});

test('a batch that is unreadable at the start is kept, and delays no other', async () => {
  await writeBatches(1, 2);
  const repair = await obstruct(join(directory, '1.jsonl'));
  const buffer = openBuffer();
  expect(await takeNumber(buffer)).toBe(2);
  expect(buffer.counts.records).toBe(1);
  await repair();
  expect(await takeNumber(buffer)).toBe(1);
});

test('a directory that is unreadable at the start is read later', async () => {
  await writeBatches(1, 2);
  const repair = await obstruct(directory);
  const buffer = openBuffer();
  await buffer.flush();
  await repair();
  buffer.add({ number: 3 });
  await buffer.flush();
  expect(buffer.counts.records).toBe(3);
  for (const number of [1, 2, 3]) expect(await takeNumber(buffer)).toBe(number);
});

test('a batch that is missing or too large is given up', async () => {
  await writeBatches(1, 2, 3);
  await appendFile(join(directory, '2.jsonl'), Buffer.alloc(telemetryLimits.exportBatchBytes));
  const buffer = openBuffer();
  await buffer.flush();
  await rm(join(directory, '1.jsonl'));
  expect(await takeNumber(buffer)).toBe(3);
  expect(await readdir(directory)).toEqual(['dropped']);
});

test('telemetry/bounded-buffer: a collector that is down for a day gets the newest records', async () => {
  const buffer = openBuffer();
  const attempts: number[] = [];
  const received: number[] = [];
  const exporter = new SignalExporter({
    clock,
    buffer,
    intervalMs: () => 30_000,
    findObstacle: () => null,
    async send(lines) {
      if (clock.nowMs() < DAY_MS) {
        attempts.push(lines.length);
        return deferred('down');
      }
      for (const line of Buffer.from(lines).toString().split('\n').filter(Boolean))
        received.push(JSON.parse(line).number);
      return { isDeferred: false, rejected: 0, problem: '' };
    },
  });
  let written = 0;
  for (let hour = 1; hour <= 23; hour++) {
    for (let count = 0; count < 500; count++) buffer.add({ number: written++ });
    await buffer.flush();
    await runUntil(() => clock.nowMs() >= hour * 3_600_000);
    expect(await bytesOnDisk()).toBeLessThan(CAPACITY + 32);
  }
  expect(exporter.problem).toBe('down');
  await runUntil(() => buffer.counts.records === 0);
  exporter.stop();

  const { dropped } = buffer.counts;
  expect(dropped).toBeGreaterThan(written / 2);
  expect(received).toEqual(Array.from({ length: written - dropped }, (_, at) => dropped + at));
  // Only the first attempt has carried records over the link.
  expect(attempts.filter((bytes) => bytes > 0)).toHaveLength(1);
  expect(attempts.length).toBeLessThan(300);
  await buffer.flush();
});

test('records and the count of drops survive a power cut that tears a line', async () => {
  const before = openBuffer();
  isDiskLow = true;
  before.add({ number: 0 });
  await before.flush();
  expect(await readdir(directory)).toEqual([]);
  isDiskLow = false;
  before.add({ number: 1 });
  await before.flush();
  await appendFile(join(directory, '1.jsonl'), '{"num');

  const after = openBuffer();
  after.add({ number: 2 });
  await after.flush();
  expect(after.counts).toMatchObject({ records: 3, dropped: 1 });
  await (await after.take())?.finish(1);
  expect(Buffer.from((await after.take())?.lines ?? []).toString()).toBe('{"number":2}\n');
  expect(after.counts).toMatchObject({ records: 1, dropped: 2 });
});

test('records that arrive faster than the disk takes them are dropped and counted', async () => {
  const buffer = openBuffer();
  const count = (2 * telemetryLimits.unwrittenExportBytes) / 1_024;
  for (let at = 0; at < count; at++) buffer.add({ line: 'x'.repeat(1_024) });
  expect(buffer.counts.dropped).toBeGreaterThan(count / 2);
  await buffer.flush();
  expect(buffer.counts.dropped + buffer.counts.records).toBe(count);
});

test('output is read once, across broken streams and a restart, although lines share a time', async () => {
  const timed: Buffer[] = [];
  const write = (atMs: number, line: string) =>
    timed.push(Buffer.concat([formatTimestamp(atMs), Buffer.from(`${line}\n`)]));
  const read: string[] = [];
  const start = () =>
    new OutputFollower(
      {
        clock,
        buffer: { add: ({ line }: OutputRecord) => read.push(line), flush: async () => {} },
        instances: () => [
          { instance: 'db-1', service: 'db', node: 'n', sinceMs: 5, isReachable: true },
        ],
        follow: async (_id, sinceMs) => selectLines([...timed], { sinceMs, timestamps: true }),
      },
      directory,
    );
  write(4, 'before the export');
  write(5, 'same');
  const first = start();
  await runUntil(() => read.length >= 1);
  write(5, 'same');
  write(6, 'later');
  await runUntil(() => read.length >= 3);
  await first.stop();
  write(6, 'x'.repeat(100_000));
  const second = start();
  await runUntil(() => read.length >= 4);
  await second.stop();
  expect(read).toEqual(['same', 'same', 'later', 'x'.repeat(telemetryLimits.exportedLineLength)]);
});
