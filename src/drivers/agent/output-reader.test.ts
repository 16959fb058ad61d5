import { expect, test } from 'vitest';
import { VirtualClock } from '../../adapters/memory/clock.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { OutputReader } from './output-reader.ts';

test('keeps the last whole lines of an output that is larger than the limit', async () => {
  const lines = Array.from({ length: 5_000 }, (_, at) => `${`${at}`.padEnd(999, '.')}\n`);
  const whole = Buffer.from(lines.join(''));
  async function* logs(): AsyncGenerator<Uint8Array> {
    for (let at = 0; at < whole.length; at += 65_536) yield whole.subarray(at, at + 65_536);
  }
  const kept = await new OutputReader(new VirtualClock(), () => []).readToKeep({ logs }, 'web-1');
  const fitting = lines.slice(-Math.floor(limits.removedOutputBytes / 1_000));
  expect(Buffer.from(fitting.join('')).equals(kept)).toBe(true);
});
