import { expect, it } from 'vitest';
import { systemClock } from '../../adapters/system-clock/clock.ts';
import { CodedError } from '../../core/model/errors.ts';
import { formatTimestamp } from '../../formats/timed-lines.ts';
import { NodeLogs } from './node-logs.ts';

const MISSING = new CodedError('not_found', 'instance web-1');

/** The runtime gives these answers in turn. After the last one, the instance is removed. */
function logsOf(...answers: (string | Error)[]): NodeLogs {
  async function* logs(): AsyncGenerator<Uint8Array> {
    const answer = answers.shift();
    if (typeof answer !== 'string') throw answer;
    yield Buffer.from(answer);
  }
  return new NodeLogs({
    clock: systemClock,
    removedOutputs: { ids: () => [], read: () => Buffer.from(`${formatTimestamp(0)}kept\n`) },
    agent: {
      core: { assignments: [], runtimeOf: () => (answers.length > 0 ? 'process' : undefined) },
      runtime: () => ({ logs }),
    },
  });
}

async function read(logs: NodeLogs, follow: boolean): Promise<string> {
  const { signal } = new AbortController();
  let text = '';
  for await (const chunk of logs.read('web-1', { follow, signal })) text += Buffer.from(chunk);
  return text;
}

it('the output of an instance that has not started is empty, not an error', async () => {
  expect(await read(logsOf(MISSING, 'later'), false)).toBe('');
});

it('a follower waits for the start, or gets the kept output if it has missed the run', async () => {
  expect(await read(logsOf(MISSING, 'started'), true)).toBe('started');
  expect(await read(logsOf(MISSING), true)).toBe('kept\n');
});

it('reading fails for other reasons, and when the node stops', async () => {
  await expect(read(logsOf(new CodedError('unavailable', 'disk')), false)).rejects.toThrow('disk');
  const logs = logsOf('some');
  logs.close();
  await expect(read(logs, true)).rejects.toThrow('the node is stopping');
});
