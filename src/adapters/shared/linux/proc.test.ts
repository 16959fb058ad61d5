import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, it } from 'vitest';
import { until } from '../../../../test/conformance/runtime-node.ts';
import { isEnded, readStat } from './proc.ts';

it('counts a process as running while any of its threads runs, also if its first thread has ended', async () => {
  const program = `
import ctypes, threading, time
threading.Thread(target=time.sleep, args=(1000,)).start()
ctypes.CDLL(None).pthread_exit(None)`;
  const child = spawn('python3', ['-c', program], { stdio: 'ignore' });
  const pid = child.pid ?? 0;
  const exit = once(child, 'exit');
  try {
    await until('its first thread has ended', () => readStat(pid)?.state === 'Z');
    expect(isEnded(readStat(pid))).toBe(false);
  } finally {
    child.kill('SIGKILL');
    await exit;
  }
  expect(isEnded(readStat(pid))).toBe(true);
});
