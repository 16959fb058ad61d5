import { mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { systemClock } from '../../../adapters/system-clock/clock.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { ObjectView } from '../../../core/model/object.ts';
import type { Clock } from '../../../ports/clock.ts';
import { silentLogger } from '../../../ports/logger.ts';
import { ObjectCopies, parentOfflineError } from './object-copies.ts';

let directory: string;
/** The hashes of the blobs on this machine. */
let stored: Set<string>;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'tendril-'));
  stored = new Set();
});
afterEach(() => rmSync(directory, { recursive: true }));

function start(clock: Clock = systemClock): ObjectCopies {
  const has = async ({ sha256 }: { sha256: string }) => stored.has(sha256);
  const copyLimits = { objectCopies: 3, objectCopyBytes: 25 };
  return new ObjectCopies({ clock, logger: silentLogger, has }, directory, copyLimits);
}

function prices(version: number, more: Partial<ObjectView> = {}): ObjectView {
  const sha256 = String(version).repeat(64);
  return { key: 'prices', sha256, bytes: 10, version, updatedAtMs: 1, ...more };
}

const failing = (error: CodedError) => () => Promise.reject(error);
const offline = failing(new CodedError('unreachable', 'root'));
const inodes = () => readdirSync(directory).map((file) => statSync(join(directory, file)).ino);

test('a copy survives a restart, and is written only on change', async () => {
  const copies = start();
  await copies.read('a', async () => prices(1, { readAtMs: 5 }));
  const written = inodes();
  await copies.read('a', async () => prices(1, { readAtMs: 6 }));
  expect(inodes()).toEqual(written);
  expect(await start().read('a', offline)).toEqual(prices(1, { readAtMs: 5 }));
  expect(start().blobs()).toMatchObject([{ sha256: prices(1).sha256 }]);
});

test('a refusal removes the copy for good, and a missing copy is unavailable', async () => {
  await start().save('a', prices(1));
  const refusal = new CodedError('not_found', 'object prices');
  await expect(start().read('a', failing(refusal))).rejects.toBe(refusal);
  await expect(start().read('a', offline)).rejects.toMatchObject({ code: 'unavailable' });
});

test("an offline site's own object stays deleted, but its parent's object is served", async () => {
  const copies = start();
  await copies.save('own', prices(1));
  await copies.save('above', prices(2, { readAtMs: 5 }));
  const ask = failing(parentOfflineError('prices'));
  await expect(copies.read('own', ask)).rejects.toMatchObject({ code: 'unavailable' });
  expect(await copies.read('above', ask)).toMatchObject({ version: 2 });
});

test('the last complete version is served until the next one has arrived', async () => {
  const copies = start();
  await copies.save('a', prices(1, { sharedWith: ['blog'] }));
  stored.add(prices(1).sha256);
  await copies.save('a', prices(2));
  await copies.save('a', prices(3, { sharedWith: ['shop'] }));
  expect(await start().find('a')).toMatchObject({ version: 1, sharedWith: ['shop'] });
  expect(start().blobs()).toHaveLength(2);
  stored.add(prices(3).sha256);
  expect(await start().find('a')).toMatchObject({ version: 3 });
});

test('reads do not wait for a silent upstream, and share one request', async () => {
  const waits: number[] = [];
  const copies = start({
    ...systemClock,
    startTimer: (delayMs, fire) => systemClock.startTimer(waits.push(delayMs), fire),
  });
  await copies.save('a', prices(1));
  let requests = 0;
  const silent = () => {
    requests += 1;
    return new Promise<never>(() => {});
  };
  for (let read = 0; read < 2; read++)
    expect(await copies.read('a', silent)).toMatchObject({ version: 1 });
  expect({ requests, waits }).toEqual({ requests: 1, waits: [3_000, 250] });
});

test('the copies and their protected blobs are bounded, least recently read first', async () => {
  const copies = start();
  for (const version of [1, 2, 3]) await copies.save(`${version}`, prices(version));
  await copies.find('1');
  await copies.save('4', prices(4));
  expect(copies.values().map(({ version }) => version)).toEqual([4, 1, 3]);
  expect(copies.blobs().map(({ sha256 }) => sha256[0])).toEqual(['4', '1']);
  expect(readdirSync(directory)).toHaveLength(3);
});

test('a damaged file counts as no copy', async () => {
  await start().save('a', prices(1));
  for (const file of readdirSync(directory)) writeFileSync(join(directory, file), '{');
  expect(await start().find('a')).toBeNull();
});

const HOUR_MS = 3_600_000;
const READ_MS = Date.UTC(2027, 0);

/** A process whose wall clock shows `wallMs` at its start. */
function startAt(wallMs: number) {
  const time = { wallMs, elapsedMs: 0 };
  const copies = start({
    ...systemClock,
    nowMs: () => time.wallMs + time.elapsedMs,
    elapsedMs: () => time.elapsedMs,
  });
  return { copies, time };
}

test('artifacts/copies-expire: a copy expires offline, also across a restart', async () => {
  await startAt(READ_MS).copies.save('a', prices(1, { expiresInMs: 2 * HOUR_MS }));
  const { copies, time } = startAt(READ_MS + HOUR_MS);
  expect(await copies.read('a', offline)).toMatchObject({ expiresInMs: HOUR_MS });
  expect(await copies.removeExpired()).toBe(HOUR_MS);
  time.elapsedMs = HOUR_MS;
  await expect(copies.read('a', offline)).rejects.toMatchObject({ code: 'unavailable' });
  expect(copies.blobs()).toEqual([]);
  await copies.removeExpired();
  expect(readdirSync(directory)).toEqual([]);
});

test.each([0, READ_MS - HOUR_MS / 2])(
  'a copy is withheld after a start at %d, until the clock is set',
  async (wallMs) => {
    await startAt(READ_MS).copies.save('a', prices(1, { expiresInMs: HOUR_MS }));
    const { copies, time } = startAt(wallMs);
    await copies.removeExpired();
    expect(await copies.find('a')).toBeNull();
    time.wallMs = READ_MS + HOUR_MS / 2;
    expect(await copies.find('a')).toMatchObject({ expiresInMs: HOUR_MS / 2 });
    const unset = startAt(wallMs);
    unset.time.elapsedMs = HOUR_MS;
    await unset.copies.removeExpired();
    expect(readdirSync(directory)).toEqual([]);
  },
);

test('a copy is written again only if setting the clock has moved its deadline', async () => {
  const { copies, time } = startAt(0);
  await copies.save('a', prices(1, { expiresInMs: 2 * HOUR_MS }));
  const written = inodes();
  time.elapsedMs = HOUR_MS;
  await copies.save('a', prices(1, { expiresInMs: HOUR_MS }));
  expect(inodes()).toEqual(written);
  time.wallMs = READ_MS - HOUR_MS;
  expect(await copies.find('a')).toMatchObject({ expiresInMs: HOUR_MS });
  await copies.save('a', prices(1, { expiresInMs: HOUR_MS }));
  expect(await startAt(READ_MS).copies.find('a')).toMatchObject({ expiresInMs: HOUR_MS });
});

test.each([
  [{ expiresInMs: 2 * HOUR_MS }, {}],
  [{}, { expiresInMs: HOUR_MS }],
])('an earlier version outlives neither its own time nor the next one', async (first, second) => {
  const { copies, time } = startAt(READ_MS);
  await copies.save('a', prices(1, first));
  stored.add(prices(1).sha256);
  time.elapsedMs = HOUR_MS;
  await copies.save('a', prices(2, second));
  expect(await copies.find('a')).toMatchObject({ version: 1, expiresInMs: HOUR_MS });
  time.elapsedMs = 2 * HOUR_MS;
  expect((await copies.find('a'))?.version).not.toBe(1);
  expect(copies.values().map(({ version }) => version)).not.toContain(1);
});
