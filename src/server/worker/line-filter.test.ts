import { expect, test } from 'vitest';
import { systemClock } from '../../adapters/system-clock/clock.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { compilePattern } from '../../formats/line-pattern.ts';
import { formatTimestamp } from '../../formats/timed-lines.ts';
import { LineFilter } from './line-filter.ts';

test('logs/never-stalls: other work runs between the turns of all costly searches', async () => {
  // Each test of the pattern takes a whole turn.
  let [nowMs, tests, mostInARow] = [0, 0, 0];
  const rests: number[] = [];
  const costly = () => {
    nowMs += 50;
    tests += 1;
    mostInARow = Math.max(mostInARow, tests - rests.length);
    return false;
  };
  const pattern = { stepLength: 10, test: costly, scan: () => ({ read: costly }) };
  const filter = new LineFilter({
    nowMs: () => nowMs,
    elapsedMs: () => nowMs,
    startTimer: (delayMs, callback) =>
      systemClock.startTimer(0, () => {
        if (delayMs > 0) rests.push(delayMs);
        callback();
      }),
  });
  const output = [Buffer.from(`${formatTimestamp(0)}${'a'.repeat(20)}\n${formatTimestamp(0)}a\n`)];
  const { signal } = new AbortController();
  await Promise.all([1, 2].map(() => filter.select(output, { pattern, signal }).next()));
  expect({ mostInARow, rests }).toEqual({ mostInARow: 1, rests: Array(6).fill(50) });
});

test('output without line breaks arrives in bounded pieces that keep their time', async () => {
  const text = 'a'.repeat(5 * limits.logLineBytes);
  const output = [Buffer.from(`${formatTimestamp(7)}${text}`)];
  const { signal } = new AbortController();
  const lines = [];
  for await (const batch of new LineFilter(systemClock).select(output, { signal }))
    lines.push(...batch);
  expect(lines.map((line) => line.text).join('')).toBe(text);
  expect(
    lines.every((line) => line.atMs === 7 && line.text.length <= 2 * limits.logLineBytes),
  ).toBe(true);
});

async function grep(source: string, ...texts: string[]): Promise<string> {
  const output = texts.map((text) => Buffer.from(`${formatTimestamp(7)}${text}\n`));
  const criteria = { pattern: await compilePattern(source), signal: new AbortController().signal };
  const batches = await Array.fromAsync(new LineFilter(systemClock).select(output, criteria));
  return batches.flatMap((lines) => lines.map(({ text }) => text)).join('');
}

test.each([60_000, 3 * limits.logLineBytes])(
  'logs/whole-line-matches: a line of %i characters',
  async (length) => {
    const line = `begin ${'x'.repeat(length)} end\r`;
    expect(await grep('^x|x$|\\bx{9}\\b', line)).toBe('');
    expect(await grep('^begin x+ end$', line, 'other')).toMatch(/^(begin )?x+ end\r$/);
    expect(await grep('begin|z{9}', line, 'other')).toBe(line);
    expect(await grep('^other$', line, 'other')).toBe('other');
  },
);

test('a line that is read in parts matches like one that is tested at once', async () => {
  const sources = String.raw`^a a$ ^$ \Aa.*b\z (?m)^b$ \ba\b \Ba (a|b)+c (a*)*b a{2,3}$ (?i)ä.B
    ^.$ (?s)a.b [^a]b \pL\d 😀$ [^\s\S] a?? (|a)b (?i)k`.split(/\s+/);
  const texts = ['', 'a', 'b', 'ba', 'a b', 'aab', 'abac', 'Ä😀b', '😀', 'é1', 'b a_', '\u212a'];
  for (const source of sources) {
    const pattern = await compilePattern(source);
    for (const text of texts) {
      const scan = pattern.scan();
      for (const unit of text.split('')) scan.read(unit, false);
      expect(scan.read('', true), `${source} in ${text}`).toBe(pattern.test(text));
    }
  }
});
