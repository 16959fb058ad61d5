import { expect, test } from 'vitest';
import { runTrial, type TrialInit } from './trial.ts';

const WAIT = 'setInterval(() => {}, 1000);';
const CONFIRM = `process.send('confirmed'); ${WAIT}`;

async function trialOf(script: string, changes: Partial<TrialInit> = {}) {
  let isAccepted = false;
  const failure = await runTrial({
    words: ['-e', script],
    env: {},
    timeoutMs: 60_000,
    stopped: new AbortController().signal,
    accept: async () => {
      isAccepted = true;
    },
    ...changes,
  });
  return { failure, isAccepted };
}

test('upgrade/confirm-in-time: a version that is confirmed stays', async () => {
  expect(await trialOf(CONFIRM)).toEqual({ failure: null, isAccepted: true });
});

test.each([
  ['process.exit(3)', 'ended with exit code 3'],
  ['', 'ended with exit code 0'],
  ["process.kill(process.pid, 'SIGKILL')", 'ended with SIGKILL'],
])('upgrade/confirm-in-time: a version that exits has failed: %s', async (script, failure) => {
  expect(await trialOf(script)).toEqual({ failure, isAccepted: false });
});

test('upgrade/confirm-in-time: a version that hangs is ended', async () => {
  expect(await trialOf('for (;;);', { timeoutMs: 300 })).toEqual({
    failure: 'did not report back within 0.3 s',
    isAccepted: false,
  });
});

test('a version that cannot be recorded has failed', async () => {
  const accept = () => Promise.reject(new Error('ENOSPC'));
  expect((await trialOf(CONFIRM, { accept })).failure).toBe('cannot be recorded (ENOSPC)');
});
