import { expect, test } from 'vitest';
import { systemClock } from '../../adapters/system-clock/clock.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { formatTimestamp } from '../../formats/timed-lines.ts';
import { LineFilter } from './line-filter.ts';

test('logs/never-stalls: other work runs between the turns of all costly searches', async () => {
  // Each test of the pattern takes a whole turn.
  let [nowMs, tests, mostInARow] = [0, 0, 0];
  const rests: number[] = [];
  const pattern = {
    windowLength: 10,
    test() {
      nowMs += 50;
      tests += 1;
      mostInARow = Math.max(mostInARow, tests - rests.length);
      return false;
    },
  };
  const filter = new LineFilter({
    nowMs: () => nowMs,
    elapsedMs: () => nowMs,
    startTimer: (delayMs, callback) =>
      systemClock.startTimer(0, () => {
        if (delayMs > 0) rests.push(delayMs);
        callback();
      }),
  });
  const output = [Buffer.from(`${formatTimestamp(0)}${'a'.repeat(20)}\n`)];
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
