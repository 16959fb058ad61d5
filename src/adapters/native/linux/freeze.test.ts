import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { must } from '../../../core/base/assert.ts';
import { systemClock as clock } from '../../system-clock/clock.ts';
import { whileFrozen } from './freeze.ts';

test('backups/always-thaw: the time limit applies only if something is frozen', async () => {
  const service = spawn('sleep', ['1000']);
  onTestFinished(() => void service.kill('SIGKILL'));
  const pids = [must(service.pid, 'its pid')];
  await whileFrozen({ clock, limitMs: 1 }, [], async () => {
    const endless = whileFrozen({ clock, limitMs: 300 }, pids, async (signal) => {
      if (!signal.aborted) await once(signal, 'abort');
    });
    await expect(endless).rejects.toThrow('the last pass took longer');
  });
});
