import { execFileSync, spawn } from 'node:child_process';
import {
  closeSync,
  existsSync,
  mkdtempSync,
  rmSync,
  statSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { MISSING_OUTPUT } from '../../../../formats/timed-lines.ts';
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

/** Returns a function that reads the next piece of the output. */
function follow(): () => Promise<string> {
  const pieces = log.read({ follow: true, signal: new AbortController().signal });
  onTestFinished(async () => void (await pieces.return(undefined)));
  return async () => Buffer.from((await pieces.next()).value ?? []).toString();
}

describe('log file', () => {
  beforeEach(() => open(100));
  afterEach(close);

  it('keeps the newest output in limited space, also after a restart', async () => {
    close();
    open(2 ** 16);
    let written = '';
    for (let n = 0; n < 20; n += 1) {
      const line = `line ${n} ${'x'.repeat(30_000)}\n`;
      write(line);
      written += line;
      await log.check();
      expect(statSync(join(directory, 'output.log')).blocks * 512).toBeLessThan(2 ** 17 + 2 ** 14);
    }
    const kept = await read();
    expect(written.endsWith(kept)).toBe(true);
    expect([kept.length > 2 ** 16 - 30_010, kept.length < 2 ** 17]).toEqual([true, true]);
    expect(kept).toMatch(/^line /);
    log = new LogFile(directory, 2 ** 16);
    expect(await read()).toBe(kept);
  });

  it('loses nothing that a program writes while old output is discarded', async () => {
    close();
    open(2 ** 18);
    const script = 'BEGIN { for (n = 1; n <= 200000; n++) { print n; fflush() } }';
    const program = spawn('awk', [script], { stdio: ['ignore', descriptor, 'ignore'] });
    while (program.exitCode === null) await log.check().then(() => new Promise(setImmediate));
    await log.check();
    const written = Array.from({ length: 200_000 }, (_, n) => `${n + 1}\n`).join('');
    expect(statSync(join(directory, 'output.log')).size).toBe(written.length);
    expect((await read()) === written.slice(written.indexOf('\n', 3 * 2 ** 18) + 1)).toBe(true);
  });

  it('tells a follower that has fallen behind (logs/no-silent-gap)', async () => {
    const next = follow();
    write('half a li');
    expect(await next()).toBe('half a li');
    write('x'.repeat(291));
    await log.check();
    expect([await next(), await next()]).toEqual([`\n${MISSING_OUTPUT}`, 'x'.repeat(100)]);
  });

  it('truncates the file on a machine without holes, and tells its followers', async () => {
    vi.stubEnv('PATH', directory);
    onTestFinished(() => void vi.unstubAllEnvs());
    const next = follow();
    write('old\n'.repeat(60));
    await next();
    await log.check();
    write('new\n');
    expect([await next(), await next()]).toEqual([MISSING_OUTPUT, 'new\n']);
    log = new LogFile(directory, 100);
    expect(await read()).toBe(`${'old\n'.repeat(25)}new\n`);
    write('new\n'.repeat(24));
    await log.check();
    expect(await read()).toBe('new\n'.repeat(25));
    expect(existsSync(join(directory, 'output.log.1'))).toBe(false);
  });

  it('is followed after the program has emptied it', async () => {
    const next = follow();
    write('a long line\n');
    await next();
    writeFileSync(join(directory, 'output.log'), 'short\n');
    expect(await next()).toBe('short\n');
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
          open(2 ** 21);
          try {
            writeFileSync(join(directory, 'output.log.1'), older);
            log = new LogFile(directory, 2 ** 21);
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
