/** Teams share the files of the blob store on a node. One team must not make another one fail. */
import { createHash } from 'node:crypto';
import { linkSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { systemClock } from '../../src/adapters/system-clock/clock.ts';
import { writeFolder } from '../../src/core/model/spec/artifact.ts';
import { ArtifactFiles } from '../../src/features/artifacts/node/artifact-files.ts';

let directory: string;
let files: ArtifactFiles;

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'tendril-blobs-'));
  files = new ArtifactFiles({ clock: systemClock, sources: () => [], used: () => [] }, directory);
});
afterEach(() => rm(directory, { recursive: true }));

const keep = (text: string) => files.keep(() => Readable.from([Buffer.from(text)]));

/** Places a folder in which each of these paths has the text `shared`. Returns its path. */
async function placeFolder(name: string, paths: readonly string[]): Promise<string> {
  const file = await keep('shared');
  const list = await keep(writeFolder(paths.map((path) => ({ path, ...file }))));
  const [placed] = await files.place([{ ...list, folder: true, name, path: 'app' }]);
  return placed?.source ?? '';
}

test('a file that has run out of hard links is copied', async () => {
  await keep('shared');
  const blob = join(directory, 'blobs', createHash('sha256').update('shared').digest('hex'));
  mkdirSync(join(directory, 'links'));
  try {
    // The limit is 65,000 on ext4, and 65,535 on Btrfs.
    for (let n = 0; n < 65_536; n++) linkSync(blob, join(directory, 'links', String(n)));
  } catch (error) {
    expect(error).toMatchObject({ code: 'EMLINK' });
  }
  expect(readFileSync(join(await placeFolder('app', ['a/b']), 'a/b'), 'utf8')).toBe('shared');
});

test('two teams place the same folder at the same time', async () => {
  const paths = Array.from({ length: 200 }, (_, n) => `${n}/file`);
  const placed = await Promise.all(['app.a', 'app.b'].map((name) => placeFolder(name, paths)));
  for (const folder of placed) expect(readdirSync(folder)).toHaveLength(200);
});

test('a node refuses a folder that nests too deep, and a failed folder leaves nothing', async () => {
  await expect(placeFolder('deep', [`${'a/'.repeat(100)}f`])).rejects.toThrow('deep');
  await expect(placeFolder('twice', ['a/b', 'a/b'])).rejects.toThrow('EEXIST');
  expect(readdirSync(join(directory, 'blobs')).filter((name) => name.includes('.'))).toEqual([]);
});
