/** The times of output, through `LogFile`. The tests set the modification time of the output. */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { limits } from '../../../../core/base/limits/limits.ts';
import type { LogQuery } from '../../../../ports/runtime.ts';
import { LogFile } from './log-file.ts';
import { LogIndex } from './log-index.ts';

let directory: string;
let log: LogFile;

const open = () => new LogFile(directory, 20);
const pathOf = (name: string) => join(directory, name);

beforeEach(() => {
  directory = fs.mkdtempSync(join(tmpdir(), 'tendril-index-'));
  log = open();
});
afterEach(() => fs.rmSync(directory, { recursive: true }));

function write(text: string, atSeconds: number): void {
  fs.appendFileSync(pathOf('output.log'), text);
  fs.utimesSync(pathOf('output.log'), atSeconds, atSeconds);
}

async function writeAndCheck(text: string, atSeconds: number): Promise<void> {
  write(text, atSeconds);
  await log.check();
}

/** Times are shortened to their seconds. */
async function read(query: Partial<LogQuery> = {}): Promise<string> {
  const { signal } = new AbortController();
  let text = '';
  for await (const chunk of log.read({ follow: false, timestamps: true, signal, ...query }))
    text += Buffer.from(chunk).toString();
  return text.replace(/^1970-01-01T00:00:0(\d)\.000Z/gm, '$1');
}

it('writes nothing while the output does not grow', async () => {
  fs.closeSync(log.openForAppend());
  await log.check();
  expect(fs.readdirSync(directory)).toEqual(['output.log']);
  await writeAndCheck('a\n', 1);
  for (const one of [log, open()]) await one.check();
  expect(fs.readFileSync(pathOf('output.index'), 'utf8')).toBe('2 1000\n');
});

it('gives a line the time of its first byte, also before the next check', async () => {
  await writeAndCheck('a\nb', 1);
  await writeAndCheck('b\nc\n', 2);
  write('d\n', 3);
  expect(await read()).toBe('1 a\n1 bb\n2 c\n3 d\n');
  expect(await read({ sinceMs: 3_000 })).toBe('3 d\n');
  expect(await read({ sinceMs: 1_000, tailLines: 2 })).toBe('2 c\n3 d\n');
  expect(await read({ sinceMs: 3_001 })).toBe('');
});

it('does not begin with the rest of a line that is older than asked for', async () => {
  await writeAndCheck('a\nb', 1);
  await writeAndCheck('b\nc\n', 2);
  expect(await read({ sinceMs: 2_000 })).toBe('1 bb\n2 c\n');
});

it('gives output that was written while tendril was down the time of the last write', async () => {
  await writeAndCheck('a\n', 1);
  write('b\n', 2);
  write('c\n', 3);
  log = open();
  await log.check();
  await writeAndCheck('d\n', 4);
  expect(await read()).toBe('1 a\n3 b\n3 c\n4 d\n');
});

it('keeps times and the restart through rotations, and a restart of tendril', async () => {
  await writeAndCheck('a line that is dropped\n', 1);
  await writeAndCheck('first run\n', 2);
  await log.beginRun();
  await writeAndCheck('second run\n', 3);
  log = open();
  expect(await read()).toMatch(/^2 first run\n\S+ second run\n$/);
  expect(await read({ previous: true })).toBe('2 first run\n');
});

it('forgets the times of output that the program has emptied', async () => {
  await writeAndCheck('a long line\n', 1);
  fs.truncateSync(pathOf('output.log'));
  await writeAndCheck('b\n', 2);
  expect(await read()).toBe('2 b\n');
});

it('reads output whose index is damaged', async () => {
  await writeAndCheck('a\n', 1);
  fs.writeFileSync(pathOf('output.index'), '\0\0\n1 999999999999999999\n2 1');
  log = open();
  expect(await read()).toBe('1 a\n');
});

it('stays within its limit; then older times get later, and the newest stay', async () => {
  const count = limits.logIndexEntries;
  const lines = Array.from({ length: count }, (_, at) => `${at + 1} ${(at + 1) * 1_000}\n`);
  fs.writeFileSync(pathOf('output.index'), lines.join(''));
  const index = await LogIndex.open(directory);
  const end = count + 1;
  await index.update({ start: 0, currentStart: 0, end, modifiedMs: end * 1_000 });
  const marks = await (await LogIndex.open(directory)).marksFrom(0);
  expect(marks.length).toBeLessThan(count);
  const steps = marks.map((mark, at) => mark.end - (marks[at - 1]?.end ?? 0));
  expect([Math.max(...steps), Math.max(...steps.slice(-count / 4))]).toEqual([2, 1]);
});
