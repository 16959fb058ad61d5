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
