/** What counts as damage, and what comes back exactly, with the installed restic. */
import { execFileSync } from 'node:child_process';
import { mkdtemp, realpath, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ResticRepository } from '../node/restic.ts';

const { signal } = new AbortController();
let base: string;
let id: string;

const sh = (script: string) =>
  execFileSync('sh', ['-ec', script], { cwd: base, encoding: 'latin1' });

function backUp(repository: ResticRepository): Promise<string> {
  const mounts = [{ source: join(base, 'data'), target: '/data/volumes/a' }];
  return repository.backUp({ host: 'ulm', isLive: false, mounts, parent: undefined }, signal);
}

function copyRepository(change: string, password = 'password'): ResticRepository {
  sh(`rm -rf copy draft; mkdir draft; cp -a repository copy; cd copy; ${change}`);
  return new ResticRepository(join(base, 'copy'), password);
}

const restore = (repository: ResticRepository) =>
  repository.restore(id, join(base, 'draft'), { rereads: true }, signal);

beforeAll(async () => {
  base = await realpath(await mkdtemp(join(tmpdir(), 'tendril-restic-')));
  // Latin-1, a surrogate, an overlong form, a cut sequence, and valid UTF-8.
  sh(String.raw`mkdir data; cd data; echo menu >file; folder=$(printf 'd\351 \nx'); mkdir "$folder"
for bytes in 'caf\351' '\055n \n\377' '\355\240\200' '\300\257' '\342\202' '\303\251\360\237\215\265'
do n=$((n + 1)); ln -s -- "$(printf "$bytes")" "$folder/$n"; done
chown -h 4321:1234 "$folder/1"; touch -hd @5.25 "$folder"/* "$folder"`);
  const repository = new ResticRepository(join(base, 'repository'), 'password');
  await repository.create(signal);
  id = await backUp(repository);
});

afterAll(() => rm(base, { recursive: true }));

test('links come back exactly, even if their targets are not UTF-8', async () => {
  await restore(copyRepository('true'));
  const describe = (folder: string) =>
    sh(`find ${folder} -mindepth 1 -printf '%P %y %U:%G %T@ %l\\0' | LC_ALL=C sort -z`);
  expect(describe('draft/volumes/a')).toBe(describe('data'));
  expect(sh('cat draft/link-targets').split('\0')).toHaveLength(5 * 2 + 1);
});

test.each([
  ['a lost password', 'true', 'lost'],
  ['a lost config', 'rm config'],
  ['a truncated config', 'truncate -s 5 config'],
  ['a lost key', 'rm keys/*'],
  ['a lost index', 'rm index/*'],
  ['truncated packs', 'truncate -s 9 data/*/*'],
])('damage is recognised: %s', async (_, change, password?: string) => {
  const repository = copyRepository(change, password);
  expect(await repository.isIntact(signal, { readsData: false })).toBe(false);
  await expect(restore(repository)).rejects.toMatchObject({ code: 'snapshot_damaged' });
});

test('a stale lock and a lost folder of snapshots do not end the backups', async () => {
  const repository = copyRepository(`rm -r snapshots; echo stale >locks/${id}`);
  expect(await repository.isIntact(signal, { readsData: false })).toBe(true);
  expect([await backUp(repository)]).toEqual(await repository.listSnapshots());
});

test('the only key is one that restic opens without stretching the password', () => {
  expect(JSON.parse(sh('cat repository/keys/*'))).toMatchObject({ N: 1024, p: 1 });
  expect(sh('RESTIC_PASSWORD=password restic --no-cache -r repository key list')).toContain('*');
});
