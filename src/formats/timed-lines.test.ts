import { expect, test } from 'vitest';
import { formatTimestamp, type LineSelection, selectLines } from './timed-lines.ts';

const TIMED = ['a\n', '\n', 'c\n', 'd'].map((line, at) => `${formatTimestamp(at * 10)}${line}`);

test.each<[LineSelection, string]>([
  [{}, 'a\n\nc\nd'],
  [{ timestamps: true }, TIMED.join('')],
  [{ tailLines: 0 }, ''],
  [{ tailLines: 1 }, 'd'],
  [{ tailLines: 9 }, 'a\n\nc\nd'],
  [{ sinceMs: 20 }, 'c\nd'],
  [{ sinceMs: 10, tailLines: 2 }, 'c\nd'],
])('selects %j, wherever the chunks end', async (selection, expected) => {
  const whole = Buffer.from(TIMED.join(''));
  for (const chunks of [[whole], [...whole].map((byte) => Uint8Array.of(byte))]) {
    let text = '';
    for await (const bytes of selectLines(chunks, selection)) text += Buffer.from(bytes);
    expect(text).toBe(expected);
  }
});
