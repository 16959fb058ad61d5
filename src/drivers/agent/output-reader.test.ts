import { expect, test } from 'vitest';
import { limits } from '../../core/base/limits/limits.ts';
import type { Runtime } from '../../ports/runtime.ts';
import { VirtualClock } from '../../sim/memory/clock.ts';
import { OutputReader } from './output-reader.ts';

function keep(runtime: Pick<Runtime, 'logs'>, clock = new VirtualClock()) {
  return new Promise<{ output: Uint8Array; gaps: unknown }>((resolve) => {
    void new OutputReader(clock, () => []).keep(runtime, 'web-1', {
      keep: async (_, output, gaps) => resolve({ output, gaps }),
    });
  });
}

test('notes that the end is missing if the runtime is too slow', async () => {
  const clock = new VirtualClock();
  async function* logs(): AsyncGenerator<Uint8Array> {
    yield Buffer.from('first\n');
    clock.advance(60_000);
  }
  expect((await keep({ logs }, clock)).gaps).toEqual({ atStart: false, atEnd: true });
});

test('keeps the last whole lines of an output that is larger than the limit', async () => {
  const lines = Array.from({ length: 5_000 }, (_, at) => `${`${at}`.padEnd(999, '.')}\n`);
  const whole = Buffer.from(lines.join(''));
  async function* logs(): AsyncGenerator<Uint8Array> {
    for (let at = 0; at < whole.length; at += 65_536) yield whole.subarray(at, at + 65_536);
  }
  const { output: kept, gaps } = await keep({ logs });
  expect(gaps).toEqual({ atStart: true, atEnd: false });
  const fitting = lines.slice(-Math.floor(limits.removedOutputBytes / 1_000));
  expect(Buffer.from(fitting.join('')).equals(kept)).toBe(true);
});
