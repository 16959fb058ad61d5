import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { expect, it } from 'vitest';
import { freePort } from '../../../../test/rig/free-port.ts';
import type { Clock } from '../../../ports/clock.ts';
import { clock } from '../testing.ts';
import { Listeners } from './listeners.ts';

it('finds programs that listen after the call, and shares one read among simultaneous requests', async () => {
  let rests = 0;
  const counting: Clock = {
    ...clock,
    startTimer: (delayMs, callback) => {
      rests += 1;
      return clock.startTimer(delayMs, callback);
    },
  };
  const listeners = new Listeners(counting);
  const port = await freePort();
  expect((await listeners.portsOf(process.pid))?.has(port)).toBe(false);
  for (const host of ['127.0.0.1', '::']) {
    const server = createServer();
    const asked = Array.from({ length: 100 }, () => listeners.portsOf(process.pid));
    await Promise.all(asked);
    await new Promise<void>((resolve) => server.listen(port, host, resolve));
    expect((await listeners.portsOf(process.pid))?.has(port)).toBe(true);
    await new Promise((resolve) => server.close(resolve));
    expect((await listeners.portsOf(process.pid))?.has(port)).toBe(false);
  }
  expect(rests).toBeLessThanOrEqual(6);
});

it.each([
  ['127.0.0.1', false],
  ['::1', false],
  ['::ffff:127.0.0.1', false],
  ['0.0.0.0', true],
  ['::', true],
])('tells whether others can reach a port on %s', async (host, isReachable) => {
  const [server, port] = [createServer(), await freePort()];
  await new Promise<void>((resolve) => server.listen(port, host, resolve));
  const ports = await new Listeners(clock).portsOf(process.pid);
  await new Promise((resolve) => server.close(resolve));
  expect(ports?.get(port)).toBe(isReachable);
});

it('reads again if the process of another request has ended meanwhile', async () => {
  let elapsedMs = 0;
  let isOtherRunning = true;
  const resting: (() => void)[] = [];
  const listeners = new Listeners({
    ...clock,
    elapsedMs: () => elapsedMs++, // each read takes 1 ms, so the next one has to wait
    startTimer: (_, callback) => {
      if (isOtherRunning) resting.push(callback);
      else queueMicrotask(callback);
      return () => undefined;
    },
  });
  await listeners.portsOf(process.pid);
  const other = spawn('sleep', ['1000']);
  const ofOther = listeners.portsOf(other.pid ?? 0);
  const ofThis = listeners.portsOf(process.pid);
  other.kill('SIGKILL');
  await once(other, 'exit');
  isOtherRunning = false;
  for (const wake of resting) wake();
  expect(await ofOther).toBeNull();
  expect(await ofThis).not.toBeNull();
});

it('returns null if it cannot read the ports', async () => {
  expect(await new Listeners(clock).portsOf(2 ** 22 + 1)).toBeNull();
});
