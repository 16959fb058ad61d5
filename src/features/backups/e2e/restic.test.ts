/** What a restore unpacks, with the installed restic (ADR 0038). */
import { execFileSync } from 'node:child_process';
import { link, mkdir, mkdtemp, readdir, readFile, realpath, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { BACKUP_REQUESTS } from '../core/requests.ts';
import { dropPrivileges } from '../node/privileged-files.ts';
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

test('backups/no-restored-privileges: only the files of the named host folders lose their bits', async () => {
  const draft = await realpath(await mkdtemp(join(tmpdir(), 'tendril-draft-')));
  onTestFinished(() => rm(draft, { recursive: true }));
  const shell = (script: string) =>
    execFileSync('sh', ['-ec', script], { cwd: draft, encoding: 'utf8' });
  shell(`mkdir -p host/srv volumes; touch volumes/a host/srv/a "host/srv/b
-rws"; ln -s ../../volumes/a host/srv/link; chmod 4755 volumes/a host/srv/a; chmod 2755 host/srv/b* host/srv`);
  expect(await dropPrivileges(draft, ['/srv'], new AbortController().signal)).toBe(2);
  expect(shell('stat -c %a host/srv/a host/srv/b* host/srv volumes/a')).toBe(
    '755\n755\n2755\n4755\n',
  );
});

test('to keep setuid bits, a restore needs the permission for host folders', () => {
  const needsOf = (keepsSetuid: boolean) => {
    const action = { type: 'restore', snapshot: 'a', keepsSetuid } as const;
    const request = { type: 'accessVolumes', name: 'shop', child: 'ulm', action } as const;
    return BACKUP_REQUESTS.accessVolumes.needs(request).map(([permission]) => permission);
  };
  expect([true, false].map((keeps) => needsOf(keeps).includes('host.mounts'))).toEqual([
    true,
    false,
  ]);
});
