/** artifacts/expired-bytes-go */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { systemClock } from '../../../../adapters/system-clock/clock.ts';
import { type BlobReference, blobOf } from '../../../../core/model/spec/artifact.ts';
import { ArtifactFiles } from '../artifact-files.ts';
import { EXPIRING_FOLDER } from './expiry-probe.ts';

let directory: string;
let used: BlobReference[];
let cached: BlobReference[] | null;
let elapsedMs: number;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'tendril-'));
  [used, cached, elapsedMs] = [[], [], 0];
});
afterEach(() => rmSync(directory, { recursive: true }));

function start(): ArtifactFiles {
  const clock = { ...systemClock, elapsedMs: () => elapsedMs };
  const users = { used: () => used, cached: () => cached };
  return new ArtifactFiles({ ...users, clock, sources: () => [] }, directory);
}

async function upload(files: ArtifactFiles, text: string): Promise<BlobReference> {
  return blobOf(await files.keep(() => Readable.from([Buffer.from(text)])));
}

async function survives(files: ArtifactFiles, blob: BlobReference): Promise<boolean> {
  await files.cache.removeExpired();
  return files.has(blob);
}

test('marked bytes go once nothing uses them, also after a restart, and others stay', async () => {
  const before = start();
  const [blob, other] = [await upload(before, 'offer'), await upload(before, 'prices')];
  await before.markExpiring(blob.sha256);
  const files = start();
  cached = null;
  expect(await survives(files, blob)).toBe(true);
  cached = [blob];
  expect(await survives(files, blob)).toBe(true);
  [cached, used] = [[], [blob]];
  expect(await survives(files, blob)).toBe(true);
  used = [];
  expect([await survives(files, blob), await files.has(other)]).toEqual([false, true]);
  expect(readdirSync(join(directory, EXPIRING_FOLDER))).toEqual([]);
});

test('bytes that another request is about to name wait for it', async () => {
  const files = start();
  const blob = await upload(files, 'offer');
  await files.markExpiring(blob.sha256);
  await upload(files, 'offer');
  expect(await survives(files, blob)).toBe(true);
  await files.cache.whileNaming([blob], async () => {
    await files.markExpiring(blob.sha256);
    expect(await survives(files, blob)).toBe(true);
  });
  expect(await survives(files, blob)).toBe(true);
  elapsedMs = 3_600_000;
  expect(await survives(files, blob)).toBe(false);
});
