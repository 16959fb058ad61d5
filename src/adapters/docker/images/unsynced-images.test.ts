import { expect, test } from 'vitest';
import { limits } from '../../../core/base/limits/limits.ts';
import { MemoryDisk } from '../../../sim/memory/disk.ts';
import { MemoryStore } from '../../../sim/memory/store.ts';
import { systemClock } from '../../system-clock/clock.ts';
import { UnsyncedImages } from './unsynced-images.ts';

test('a transfer stays interrupted after a restart until it succeeds (docker/durable-images)', async () => {
  const store = new MemoryStore(new MemoryDisk(systemClock));
  const before = new UnsyncedImages(store);
  await before.begin('failed', null);
  await before.abandon('failed');
  await before.begin('cut', 'sha256:old');
  expect(await before.listInterrupted()).toEqual(new Map());

  const after = new UnsyncedImages(store);
  expect(await after.find('failed')).toBeUndefined();
  await after.begin('cut', null);
  await after.abandon('cut');
  expect(await after.find('cut')).toEqual({ formerId: 'sha256:old', isInterrupted: true });
  await after.end('cut');
  expect(await new UnsyncedImages(store).listInterrupted()).toEqual(new Map());
});

test('above the limit, the oldest interrupted transfer is forgotten', async () => {
  const store = new MemoryStore(new MemoryDisk(systemClock));
  const before = new UnsyncedImages(store);
  for (let at = 0; at <= limits.interruptedImageTransfers; at++) await before.begin(`${at}`, null);

  const after = new UnsyncedImages(store);
  expect(await after.find('0')).toBeUndefined();
  expect(await after.find('1')).toBeDefined();
});
