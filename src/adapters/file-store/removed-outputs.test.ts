import { mkdtemp, readdir, rm, utimes, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { limits } from '../../core/base/limits/limits.ts';
import { formatTimestamp, MISSING_OUTPUT } from '../../formats/timed-lines.ts';
import { VirtualClock } from '../../sim/memory/clock.ts';
import { FileRemovedOutputs } from './removed-outputs.ts';

let directory: string;
let clock: VirtualClock;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'tendril-outputs-'));
  clock = new VirtualClock();
});
afterEach(() => rm(directory, { recursive: true }));

const BYE = Buffer.from('bye');

it.each([
  ['number', limits.removedOutputs, BYE],
  [
    'size',
    limits.removedOutputsBytes / limits.removedOutputBytes,
    Buffer.alloc(limits.removedOutputBytes),
  ],
])('removes the oldest outputs above their %s', async (_, count, output) => {
  const outputs = new FileRemovedOutputs(clock, directory);
  for (let number = 0; number <= count; number += 1) await outputs.keep(`web-${number}`, output);
  expect(await readdir(directory)).toHaveLength(count);
  expect(outputs.read(`web-${count}`)?.length).toBe(output.length);
  expect(outputs.read('web-0')).toBeNull();
});

it('adds to the output of an id without repeating it, and marks what is missing', async () => {
  const outputs = new FileRemovedOutputs(clock, directory);
  const line = (atMs: number, text: string) => `${formatTimestamp(atMs)}${text}`;
  const [first, second] = [line(1, 'first\n'), line(2, 'second\n')];
  await outputs.keep('web-1', Buffer.from(first));
  await outputs.keep('web-2', BYE);
  for (const output of [second, second, '']) await outputs.keep('web-1', Buffer.from(output));
  expect([outputs.ids(), String(outputs.read('web-1'))]).toEqual([
    ['web-2', 'web-1'],
    first + second,
  ]);

  await outputs.keep('web-3', Buffer.from(second), { atStart: true, atEnd: true });
  expect(String(outputs.read('web-3'))).toBe(
    line(2, MISSING_OUTPUT) + second + line(clock.nowMs(), MISSING_OUTPUT),
  );
  const large = line(3, `${'x'.repeat(limits.removedOutputBytes - 30)}\n`);
  await outputs.keep('web-1', Buffer.from(large));
  expect(String(outputs.read('web-1')) === line(3, MISSING_OUTPUT) + large).toBe(true);
});

it('removes each output after a day', async () => {
  const outputs = new FileRemovedOutputs(clock, directory);
  await outputs.keep('web-1', BYE);
  clock.advance(limits.removedOutputMs - 1);
  await outputs.keep('web-2', BYE);
  expect(outputs.read('web-1')).toEqual(BYE);
  clock.advance(1);
  await outputs.close();
  expect([outputs.read('web-1'), outputs.read('web-2')]).toEqual([null, BYE]);
});

it('counts the day from the removal, also after a restart', async () => {
  const before = new FileRemovedOutputs(clock, directory);
  await before.keep('web-1', BYE);
  await before.close();
  await utimes(join(directory, 'web-1.txt'), new Date(clock.nowMs()), new Date(clock.nowMs()));
  clock.advance(limits.removedOutputMs - 1_000);
  const outputs = new FileRemovedOutputs(clock, directory);
  expect(outputs.read('web-1')).toEqual(BYE);
  clock.advance(1_000);
  await outputs.close();
  expect(await readdir(directory)).toEqual([]);
});

it('removes nothing because the clock is set', async () => {
  let stepMs = 0;
  const stepping = {
    nowMs: () => clock.nowMs() + stepMs,
    elapsedMs: () => clock.elapsedMs(),
    startTimer: (delayMs: number, callback: () => void) => clock.startTimer(delayMs, callback),
  };
  const outputs = new FileRemovedOutputs(stepping, directory);
  await outputs.keep('web-1', BYE);
  stepMs = Date.UTC(2027, 0);
  await outputs.keep('web-2', BYE);
  expect(outputs.read('web-1')).toEqual(BYE);
});

it('keeps nothing where it cannot write, and no empty output', async () => {
  const file = join(directory, 'file');
  await writeFile(file, '');
  const nowhere = new FileRemovedOutputs(clock, file);
  await nowhere.keep('web-1', BYE);
  expect(nowhere.read('web-1')).toBeNull();
  await new FileRemovedOutputs(clock, join(directory, 'removed')).keep('web-1', Buffer.alloc(0));
  expect(await readdir(directory)).toEqual(['file']);
});
