import { execFileSync } from 'node:child_process';
import { closeSync, existsSync, mkdtempSync, rmSync, statSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import type { LogQuery } from '../../../../ports/runtime.ts';
import { LogFile, nextCheckMs } from './log-file.ts';

let directory: string;
let descriptor: number;
let log: LogFile;

function open(maxBytes: number, parent = tmpdir()): void {
  directory = mkdtempSync(join(parent, 'tendril-log-'));
  log = new LogFile(directory, maxBytes);
  descriptor = log.openForAppend();
}

function close(): void {
  log.close();
  closeSync(descriptor);
  rmSync(directory, { recursive: true, force: true });
}

const write = (text: string) => writeSync(descriptor, text);

async function read(query: Partial<LogQuery> = {}): Promise<string> {
  let text = '';
  for await (const chunk of log.read({
    follow: false,
    signal: new AbortController().signal,
    ...query,
  }))
    text += Buffer.from(chunk).toString();
  return text;
}

describe('log file', () => {
  beforeEach(() => open(100));
  afterEach(close);

  it('keeps the newest output in two files of limited size, over rotations and restarts', async () => {
    let written = '';
    for (let n = 0; n < 100; n += 1) {
      const line = `line ${n}\n`;
      write(line);
      written += line;
      await log.check();
      expect(statSync(join(directory, 'output.log')).size).toBeLessThanOrEqual(100);
    }
    const kept = await read();
    expect(written.endsWith(kept)).toBe(true);
    expect(kept.length).toBeGreaterThan(100);
    expect(kept.length).toBeLessThanOrEqual(2 * 100 + 10);
    expect(
      await new LogFile(directory, 100)
        .read({ follow: false, signal: new AbortController().signal })
        .next(),
    ).toMatchObject({
      value: expect.anything(),
    });
  });

  it('is checked more often the faster it grows, and keeps only the end of a flood', async () => {
    const calm = (sinceMs: number) => nextCheckMs(sinceMs, 0, 100);
    expect([calm(20), calm(400), calm(800), calm(1_000)]).toEqual([40, 800, 1_000, 1_000]);
    expect([nextCheckMs(1_000, 200, 100), nextCheckMs(1_000, 1e9, 100)]).toEqual([500, 20]);
    close();
    open(2 ** 20);
    write('x'.repeat(2 ** 20));
    expect(await log.check(20)).toBe(2 ** 20);
    write('y'.repeat(2 ** 20));
    expect(await log.check(20)).toBe(2 ** 20);
    expect((await read()).length).toBe(2 ** 21); // it may end soon, and then its last lines matter
    expect(await log.check(20)).toBe(0);
    expect(await read()).toBe('y'.repeat(2 ** 20));
    write('z'.repeat(8 * 2 ** 20 + 1));
    await log.check(20);
    expect(await read()).toBe('z'.repeat(2 ** 18));
  });

  it('keeps the newest output of a file that is far over the limit', async () => {
    write('old '.repeat(1000));
    write('new '.repeat(25));
    await log.check();
    expect(await read()).toBe('new '.repeat(25));
  });

  it('gives a follower all output once, over rotations', async () => {
    const abort = new AbortController();
    let followed = '';
    const following = (async () => {
      for await (const chunk of log.read({ follow: true, signal: abort.signal })) {
        followed += Buffer.from(chunk).toString();
        if (followed.endsWith('last\n')) abort.abort();
      }
    })();
    let written = '';
    for (let n = 0; n < 200; n += 1) {
      const line = n === 199 ? 'last\n' : `line ${n}\n`;
      write(line);
      written += line;
      // The follower keeps up: it has read what is written before the next rotation but one.
      if (n % 12 === 11) {
        while (followed.length < written.length)
          await new Promise((resolve) => setImmediate(resolve));
        await log.check();
      }
    }
    await following;
    expect(followed).toBe(written);
  });

  it('ends followers when it is closed or aborted', async () => {
    write('here\n');
    const abort = new AbortController();
    const aborted = read({ follow: true, signal: abort.signal });
    const closed = read({ follow: true });
    abort.abort();
    log.close();
    expect(['', 'here\n']).toContain(await aborted);
    expect(['', 'here\n']).toContain(await closed);
    expect(await read({ signal: AbortSignal.abort() })).toBe('');
  });

  it('leaves no incomplete file', async () => {
    write('x'.repeat(200));
    await log.check();
    expect(existsSync(join(directory, 'output.log.1.new'))).toBe(false);
  });
});

describe('tail', () => {
  it('returns the last lines, wherever the files are split', async () => {
    const text = fc
      .array(fc.constantFrom('a', 'bc', '\n', '\n\n', 'x'.repeat(70_000)), { maxLength: 20 })
      .map((parts) => parts.join(''));
    await fc.assert(
      fc.asyncProperty(
        text,
        text,
        fc.integer({ min: 0, max: 8 }),
        async (older, newer, tailLines) => {
          open(older.length === 0 ? 1 : older.length - 1);
          try {
            write(older);
            await log.check();
            write(newer);
            const kept = await read();
            const lines = kept.split(/(?<=\n)/).filter((line) => line !== '');
            expect(await read({ tailLines })).toBe(
              lines.slice(Math.max(0, lines.length - tailLines)).join(''),
            );
          } finally {
            close();
          }
        },
      ),
      { numRuns: 60 },
    );
  });
});

it('still finds the tail after the instance has enlarged its output to exabytes', async () => {
  open(100, '/dev/shm'); // like XFS and Btrfs, and unlike ext4, a tmpfs allows such sizes
  onTestFinished(close);
  for (const size of ['7E', '7P', '7P', '7E']) {
    execFileSync('truncate', ['--size', size, join(directory, 'output.log')]);
    await log.check();
  }
  write('first\nlast\n');
  expect(await read({ tailLines: 1 })).toBe('last\n');
});
