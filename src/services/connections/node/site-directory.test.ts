import { expect, test } from 'vitest';
import { systemClock } from '../../../adapters/system-clock/clock.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import { VirtualClock } from '../../../sim/memory/clock.ts';
import { MemoryDisk } from '../../../sim/memory/disk.ts';
import { MemoryStore } from '../../../sim/memory/store.ts';
import { SiteDirectory } from './site-directory.ts';

const peer = { node: 'n2', key: 'key', target: 'db-1' };
const entry = { ...peer, client: 'shop-2', service: 'db' };
const address = { host: '192.168.1.3', port: 7444 };
const granted = { entries: [{ ...entry, address }], tickets: [peer] };

function createNode() {
  const [clock, store] = [
    new VirtualClock(Date.now()),
    new MemoryStore(new MemoryDisk(systemClock)),
  ];
  let offsetMs = 0;
  const wallClock: Clock = {
    nowMs: () => clock.nowMs() + offsetMs,
    elapsedMs: () => clock.elapsedMs(),
    startTimer: (ms, fire) => clock.startTimer(ms, fire),
  };
  const stepClock = (ms: number): void => {
    offsetMs += ms;
  };
  const components = { clock: wallClock, store, logger: console };
  const directory = new SiteDirectory(components);
  const reboot = async () => {
    await directory.flush();
    const next = new SiteDirectory(components);
    await next.restore();
    return next;
  };
  return { clock, directory, reboot, stepClock };
}

test('the directory survives a reboot, with the addresses that a new leader does not know', async () => {
  const { directory, reboot } = createNode();
  directory.replace(granted);
  directory.replace({ ...granted, entries: [entry] });
  const next = await reboot();
  expect({ entries: next.entriesOf('shop-2', 'db'), tickets: next.tickets }).toEqual(granted);
});

test('connections/tickets-expire: a renewal is stored, and a mere repetition is not', async () => {
  const { clock, directory, reboot } = createNode();
  directory.replace(granted);
  await directory.flush();
  clock.advance(60_000);
  directory.replace(granted);
  expect(directory.isSaved).toBe(true);
  clock.advance(limits.ticketRenewalMs);
  directory.replace(granted);
  clock.advance(limits.ticketLifetimeMs);
  expect((await reboot()).tickets).toEqual([peer]);
  clock.advance(1);
  expect((await reboot()).tickets).toEqual([]);
});

test('connections/tickets-expire: setting the clock expires no ticket, even after a reboot', async () => {
  const { directory, reboot, stepClock } = createNode();
  stepClock(-2 * limits.ticketLifetimeMs);
  directory.replace(granted);
  await directory.flush();
  stepClock(2 * limits.ticketLifetimeMs);
  directory.save();
  expect([directory.tickets, (await reboot()).tickets]).toEqual([[peer], [peer]]);
});
