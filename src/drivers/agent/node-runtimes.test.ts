import { expect, test } from 'vitest';
import { systemClock } from '../../adapters/system-clock/clock.ts';
import type { RuntimeListener } from '../../ports/runtime.ts';
import { testRuntime } from '../testing.ts';
import { NodeRuntimes } from './node-runtimes.ts';
import { OutputReader } from './output-reader.ts';

const logger = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} };

test.each([
  ['has the last output without secrets', ['tiger'], 'exited with code 3: "no license for ***"'],
  ['has no output if the secrets are not known', null, 'exited with code 3'],
])(
  'the reason of an exit %s, and comes before the end of a later stop',
  async (_, secrets, reason) => {
    let listener: RuntimeListener = { exited: () => undefined };
    const runtime = testRuntime({
      open: async (newListener) => {
        listener = newListener;
      },
      logs: async function* () {
        yield Buffer.from('starting\nno license for tiger\n');
      },
    });
    const reasons: string[] = [];
    const output = new OutputReader(systemClock, () => secrets);
    const runtimes = new NodeRuntimes(
      { logger, runtimes: [runtime], output, removedOutputs: { keep: async () => undefined } },
      {
        exited: (_id, { reason }) => reasons.push(reason),
        appearing: async () => undefined,
        appeared: () => undefined,
        failed: (error) => {
          throw error;
        },
      },
    );
    await runtimes.open(['process']);
    listener.exited('web-1', { exitCode: 3, reason: 'exited with code 3' });
    await runtimes.exitsReported('web-1');
    expect(reasons).toEqual([reason]);
  },
);
