import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { limits } from '../../core/base/limits/limits.ts';
import type { PendingAction } from '../../core/model/views/audit.ts';
import { VirtualClock } from '../../sim/memory/clock.ts';
import { AuditOutbox } from './audit-outbox.ts';

async function createNode() {
  const directory = await mkdtemp(join(tmpdir(), 'tendril-outbox-'));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  const clock = new VirtualClock();
  const log = { accepts: false, records: [] as PendingAction[] };
  const commit = async (pending: PendingAction) => {
    if (!log.accepts) throw new Error('the disk is full');
    log.records.push(pending);
  };
  const start = async () => {
    const outbox = new AuditOutbox({ clock, commit, logger: { warn() {} } }, directory);
    await outbox.start();
    return outbox;
  };
  const advanceUntil = (isMet: () => boolean) =>
    vi.waitUntil(
      () => {
        clock.advance(2_000);
        return isMet();
      },
      { interval: 5, timeout: 20_000 },
    );
  const record = async (outbox: AuditOutbox, names: readonly string[]) => {
    let isDone = false;
    const action = { action: 'shell', subject: 'node/n1', details: {} };
    void Promise.all(names.map((name) => outbox.record(action, { name }))).then(() => {
      isDone = true;
    });
    await advanceUntil(() => isDone);
  };
  return { advanceUntil, clock, log, record, start };
}

test('audit/stored-before-action: a record waits for the log across a restart', async () => {
  const { advanceUntil, clock, log, record, start } = await createNode();
  const [first, atMs] = [await start(), clock.nowMs()];
  await record(first, ['ann', 'bob']);
  await first.stop();
  const second = await start();
  log.accepts = true;
  await advanceUntil(() => log.records.length === 2);
  await second.stop();
  const third = await start();
  await record(third, ['eve']);
  await third.stop();
  expect(log.records).toMatchObject([
    { sender: { name: 'ann' }, origin: { atMs } },
    { sender: { name: 'bob' }, origin: { atMs } },
    { sender: { name: 'eve' } },
  ]);
});

test('a flood of waiting records displaces only those of its sender', async () => {
  const { advanceUntil, log, record, start } = await createNode();
  const outbox = await start();
  await record(outbox, ['ann', ...Array(limits.pendingAuditRecords + 5).fill('eve')]);
  log.accepts = true;
  await advanceUntil(() => log.records.length >= limits.pendingAuditRecords);
  await outbox.stop();
  expect(log.records).toHaveLength(limits.pendingAuditRecords);
  expect(log.records[0]?.sender.name).toBe('ann');
});
