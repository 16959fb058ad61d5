/** What a restore unpacks, with the installed restic (ADR 0158). */
import { link, mkdir, mkdtemp, readdir, readFile, realpath, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ResticRepository } from '../node/restic.ts';

test('a restore skips exactly the named host folders, even with wildcards in a name', async () => {
  const base = await realpath(await mkdtemp(join(tmpdir(), 'tendril-restic-')));
  onTestFinished(() => rm(base, { recursive: true }));
  const skipped = ['a*', 'b[c]', 'd?', 'e\\f', '$HOME'];
  const kept = ['ab', 'bc', 'de', 'ef'];
  const names = [...skipped, ...kept];
  for (const name of [...names, 'repository', 'draft']) await mkdir(join(base, name));
  await writeFile(join(base, 'file'), 'saved');
  for (const name of names) await link(join(base, 'file'), join(base, name, 'file'));
  const mounts = names.map((name) => ({ source: join(base, name), target: `/data/host/${name}` }));
  const repository = new ResticRepository(join(base, 'repository'), 'password');
  const { signal } = new AbortController();
  await repository.create(signal);
  const id = await repository.backUp(
    { host: 'ulm', isLive: false, mounts, parent: undefined },
    signal,
  );

  const skippedFolders = skipped.map((name) => `/${name}`);
  await repository.restore(id, join(base, 'draft'), { skippedFolders }, signal);
  expect((await readdir(join(base, 'draft/host'))).sort()).toEqual(kept);
  for (const name of kept)
    expect(await readFile(join(base, 'draft/host', name, 'file'), 'utf8')).toBe('saved');
}, 60_000);
