import { expect, test } from 'vitest';
import { must } from '../../../core/base/assert.ts';
import { TestOrchestrator } from '../../../core/orchestrator/testing/site.ts';
import { VirtualClock } from '../../../sim/memory/clock.ts';
import { holdRestoredState } from '../core/state.ts';
import { BackupScheduler } from './backup-scheduler.ts';

test('backups start at once, follow the schedule, retry, and pause after a restore', async () => {
  const clock = new VirtualClock(Date.parse('2026-01-01T00:00Z'));
  const root = new TestOrchestrator();
  const { state } = root.core;
  root.node('box');
  const hours: number[] = [];
  const scheduler = new BackupScheduler({
    clock,
    state,
    claimLead: () => true,
    async send() {
      const hour = new Date(clock.nowMs()).getUTCHours();
      hours.push(hour);
      return { copies: [], problems: hour === 3 ? ['no uplink'] : [] };
    },
    async record(run) {
      root.nowMs = clock.nowMs();
      return must(root.request(run), 'a response');
    },
  });
  const passHours = async (count: number) => {
    for (let minute = 0; minute < 60 * count; minute += 5) {
      clock.advance(5 * 60_000);
      await new Promise((resolve) => setImmediate(resolve));
    }
  };
  const schedule = { cron: '0 3,6,9 * * *', timeZone: 'UTC', keep: 1 };
  root.request({ type: 'configureBackup', settings: { recipient: '', endorsement: '', schedule } });
  scheduler.stateChanged();
  await passHours(8);
  holdRestoredState(state, 0);
  await passHours(3);
  await scheduler.stop();
  expect(hours).toEqual([0, 3, 3, 3, 3, 4, 6]);
  const messages = root.core.eventsAfter(0).map(({ message }) => message);
  expect(messages).toContain('the scheduled backup failed: no uplink');
});
