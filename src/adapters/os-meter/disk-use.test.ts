/** Which host folders count towards the disk use of an instance. */
import { randomBytes } from 'node:crypto';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { exclusiveFoldersOf } from '../../core/model/spec/host-folders.ts';
import { measurePlaces } from './disk-use.ts';

test('a host folder counts, unless it contains the data directory', async () => {
  const root = await mkdtemp(join(tmpdir(), 'tendril-disk-'));
  onTestFinished(() => rm(root, { recursive: true }));
  for (const name of ['tendril', 'pgdata']) await mkdir(join(root, name));
  await writeFile(join(root, 'pgdata/rows'), randomBytes(2 ** 20));
  const measure = (path: string) =>
    measurePlaces(join(root, 'tendril'), [{ path, isHostFolder: true }]);
  expect((await measure(join(root, 'pgdata'))).localBytes).toBeGreaterThanOrEqual(2 ** 20);
  expect(await measure(root)).toEqual({ bytes: 0, localBytes: 0 });
});

test('a folder that another instance can write to does not count, and none counts twice', () => {
  const specOf = (...sources: string[]) => ({
    mounts: sources.map((source) => ({ source, target: source })),
  });
  const backup = { mounts: [{ source: '/srv', target: '/srv', readOnly: true }] };
  const db = specOf('/srv/db', '/srv/db/wal', '/srv/export');
  expect(exclusiveFoldersOf(db, [backup, specOf('/srv/export/daily')])).toEqual(['/srv/db']);
});
