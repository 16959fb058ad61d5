/**
 * A node notices that a host folder has lost its files, and raises no false alarm
 * (volumes/no-substitute-host-folder).
 */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { writableFoldersOf } from '../../core/model/spec/host-folders.ts';
import { serviceSpecSchema } from '../../core/model/spec/service.ts';
import { FileStore } from '../file-store/store.ts';
import { requireResponsive } from './host-folder-probe.ts';
import { setVolumesAside } from './used-volumes.ts';
import { FileVolumeFolders } from './volume-folders.ts';

/** A link stands for the mount point. test/faults/missing-host-folders.test.ts mounts a disk. */
const UNMOUNT = 'ln -sfn bare mnt';

async function usedFolder(disk = 'ssd') {
  const cwd = mkdtempSync(join(tmpdir(), 'tendril-host-folders-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const sh = (script: string) => execFileSync('sh', ['-ec', script], { cwd }).toString();
  sh(`mkdir -p ${disk}/db bare/db; ln -s ${disk} mnt`);
  const mounts = [{ source: join(cwd, 'mnt/db'), target: '/db' }];
  const spec = serviceSpecSchema.parse({ runtime: 'container', image: 'db', mounts });
  const db = { id: 'db-1', service: 'db', spec };
  const reboot = () => new FileVolumeFolders((path) => new FileStore(path), join(cwd, 'node'));
  await reboot().place(db);
  await reboot().markUsed(db);
  expect(sh('ls -A mnt/db')).toBe('');
  sh('mkdir mnt/db/base; touch mnt/db/base/rows');
  const [{ id } = expect.fail()] = await reboot().list();
  return { db, id, reboot, sh };
}

test.each([
  ['is empty elsewhere', UNMOUNT, 'is empty, and its files were in'],
  ['has only folders', `${UNMOUNT}; mkdir -p mnt/db/a/b mnt/db/lost+found`, 'is empty'],
  ['has stray files', `${UNMOUNT}; touch mnt/db/stray`, 'is a different folder now'],
  ['does not exist', `${UNMOUNT}; rmdir mnt/db`, 'mnt/db is gone'],
])('a host folder that %s is missing until it is back', async (_, lose, problem) => {
  const { db, id, reboot, sh } = await usedFolder();
  sh(lose);
  expect(await reboot().list()).toMatchObject([{ id, state: 'missing' }]);
  await expect(reboot().check(db)).rejects.toThrow(problem);
  await expect(reboot().place(db)).rejects.toThrow('accept-loss db/host-folders');
  sh('ln -sfn ssd mnt');
  await reboot().place(db);
  expect(await reboot().list()).toMatchObject([{ id, state: 'present' }]);
});

test.each([
  ['was emptied', 'rm -r mnt/db/base'],
  ['was restored in place', 'cp -r ssd/db copy; rm -r ssd/db; mv copy ssd/db'],
  ['is on a disk that moved', 'mv ssd usb; ln -sfn usb mnt'],
])('a host folder that %s is not missing', async (_, change) => {
  const { db, id, reboot, sh } = await usedFolder();
  sh(change);
  await reboot().place(db);
  expect(await reboot().list()).toMatchObject([{ id, state: 'present' }]);
});

test('a copy on another disk is used once an operator accepts it', async () => {
  const { db, id, reboot, sh } = await usedFolder();
  sh(`${UNMOUNT}; cp -r ssd/db/base mnt/db`);
  await expect(reboot().place(db)).rejects.toThrow('accept-loss db/host-folders');
  const accepted = { ...db, knownVolumes: [{ name: 'host-folders', id, isLost: true as const }] };
  await reboot().place(accepted);
  await reboot().markUsed(accepted);
  expect(await reboot().list()).toMatchObject([{ state: 'present' }]);
  expect(sh('ls mnt/db/base')).toBe('rows\n');
});

test('stray files in memory do not hide a missing disk', async () => {
  const memory = mkdtempSync('/dev/shm/tendril-');
  onTestFinished(() => rmSync(memory, { recursive: true }));
  const { db, reboot, sh } = await usedFolder();
  sh(`ln -sfn ${memory} mnt; mkdir mnt/db; touch mnt/db/stray`);
  await expect(reboot().place(db)).rejects.toMatchObject({ code: 'volume_missing' });
});

test('an empty spool may move to another disk, and is protected when it has files again', async () => {
  const { db, reboot, sh } = await usedFolder();
  sh('rm mnt/db/base/rows');
  await reboot().list();
  sh(UNMOUNT);
  await reboot().place(db);
  sh('touch mnt/db/job');
  await reboot().list();
  sh('ln -sfn ssd mnt');
  await expect(reboot().place(db)).rejects.toMatchObject({ code: 'volume_missing' });
});

test('a folder in memory is never missing', async () => {
  const memory = mkdtempSync('/dev/shm/tendril-');
  onTestFinished(() => rmSync(memory, { recursive: true }));
  const { db, reboot, sh } = await usedFolder(memory);
  sh(UNMOUNT);
  expect(await reboot().place(db)).toEqual([]);
});

test('an accepted loss counts once', async () => {
  const { db, id, reboot, sh } = await usedFolder();
  sh(UNMOUNT);
  const accepted = { ...db, knownVolumes: [{ name: 'host-folders', id, isLost: true as const }] };
  await reboot().place(accepted);
  await reboot().markUsed(accepted);
  expect(await reboot().list()).toMatchObject([
    { id: expect.not.stringContaining(id), state: 'present' },
  ]);
  sh('touch mnt/db/rows');
  await reboot().list();
  sh('rm -r mnt/db');
  await expect(reboot().place(accepted)).rejects.toMatchObject({ code: 'volume_missing' });
});

test('an update to another path does not need the old folder', async () => {
  const { db, reboot, sh } = await usedFolder();
  sh('mv ssd/db ssd/new');
  const mounts = [{ source: sh('realpath ssd/new').trim(), target: '/db' }];
  const moved = {
    ...db,
    spec: serviceSpecSchema.parse({ runtime: 'container', image: 'db', mounts }),
  };
  await reboot().place(moved);
  await reboot().markUsed(moved);
  expect(await reboot().list()).toMatchObject([
    { state: 'present', folders: [mounts[0]?.source] },
    { state: 'present', isDisposable: true },
  ]);
});

test('a host folder that was created again is missing, unless it is a cache', async () => {
  const { db, reboot, sh } = await usedFolder();
  sh('mv ssd/db old; mkdir ssd/db');
  await expect(reboot().place(db)).rejects.toThrow('was replaced by an empty folder');
  const mounts = [{ source: `${sh('pwd').trim()}/mnt/db`, target: '/db', cache: true }];
  const spec = serviceSpecSchema.parse({ runtime: 'container', image: 'db', mounts });
  await reboot().place({ ...db, spec });
});

test('a start with a folder that was emptied in place is reported', async () => {
  const { db, reboot, sh } = await usedFolder();
  sh('rm -r mnt/db/base');
  expect((await reboot().list())[0]?.wasEmptied).toBeUndefined();
  await reboot().place(db);
  expect(await reboot().list()).toMatchObject([{ state: 'present', wasEmptied: true }]);
});

test('a mistyped host path waits while the earlier folder has files', async () => {
  const { db, id, reboot, sh } = await usedFolder();
  const cwd = sh('pwd').trim();
  const earlier = {
    name: 'host-folders',
    owner: 'db',
    id,
    folder: `${cwd}/mnt/db`,
    paths: ['/db'],
  };
  const mounts = [{ source: `${cwd}/mnt/bd`, target: '/db', create: true }];
  const spec = serviceSpecSchema.parse({ runtime: 'container', image: 'db', mounts });
  const mistyped = { ...db, spec, knownVolumes: [earlier] };
  await expect(reboot().check(mistyped)).rejects.toThrow('mnt/bd would start empty at /db');
  await reboot().check({ ...mistyped, knownVolumes: [{ ...earlier, isLost: true }] });
  sh('rm -r mnt/db/base');
  await reboot().check(mistyped);
});

test('a machine with another name waits for a person before it uses its host folders', async () => {
  const { db, reboot, sh } = await usedFolder();
  sh('mkdir -p node/volumes/web/data; touch node/volumes/web/data/rows');
  const node = `${sh('pwd').trim()}/node`;
  const [store, nextStore] = [new FileStore(`${node}/documents`), new FileStore(`${node}/next`)];
  await setVolumesAside(node, { id: 'x', nextStore, store });
  sh('rm -r node/documents; mv node/next node/documents');
  expect(sh('find node/volumes -name rows')).toBe('node/volumes/.former-x/web/data/rows\n');
  await expect(reboot().place(db)).rejects.toThrow('had another name');
  const [{ id } = expect.fail(), ...others] = await reboot().list();
  expect(others).toEqual([]);
  await reboot().place({ ...db, knownVolumes: [{ name: 'host-folders', id, isLost: true }] });
});

function creatorOf(service: string, source: string, readOnly = false) {
  const mounts = [{ source, target: '/d', readOnly, create: true }];
  const spec = serviceSpecSchema.parse({ runtime: 'container', image: 'db', mounts });
  return { id: `${service}-1`, service, spec };
}

test('a folder with `create` may be absent only before its first use, even if it stays empty', async () => {
  const { reboot, sh } = await usedFolder();
  const spool = creatorOf('spool', `${sh('pwd').trim()}/spool`);
  await reboot().place(spool);
  sh('mkdir spool');
  await reboot().markUsed(spool);
  sh('rmdir spool');
  await expect(reboot().place(spool)).rejects.toThrow('accept-loss spool/host-folders');
  const { id } = (await reboot().list()).at(-1) ?? expect.fail();
  await reboot().place({ ...spool, knownVolumes: [{ name: 'host-folders', id, isLost: true }] });
});

test('no service creates a folder in the place of the lost data of another', async () => {
  const { reboot, sh } = await usedFolder();
  const reader = creatorOf('backup', `${sh('pwd').trim()}/mnt/db/dumps`, true);
  await reboot().place(reader);
  sh('rm -r ssd/db');
  await expect(reboot().place(reader)).rejects.toThrow('accept-loss db/host-folders');
});

test('a replacement node waits for a host folder that its parent expects', async () => {
  const { db, id, reboot, sh } = await usedFolder();
  const known = { name: 'host-folders', id };
  sh('rm -r node');
  await reboot().place({ ...db, knownVolumes: [known] });
  sh('rm -r mnt/db/base');
  await expect(reboot().place({ ...db, knownVolumes: [known] })).rejects.toThrow('has no files');
  await reboot().place({ ...db, knownVolumes: [{ ...known, isLost: true }] });
});

test.each([
  ['has files', 'true', 1],
  ['is empty', 'rm -r mnt/db/base', 0],
])('a restore on a replacement node leaves out a host folder that %s', async (_, change, count) => {
  const { db, reboot, sh } = await usedFolder();
  sh(`rm -r node; ${change}`);
  const hostVolumes = [{ name: 'db/host-folders', folders: writableFoldersOf(db.spec) }];
  const { files } = reboot();
  await files.withDraft('db', () =>
    files.replace({ application: 'db', volumes: [], hostFolders: [], hostVolumes }),
  );
  expect(await reboot().list()).toHaveLength(count);
});

test('a file system that hangs is found without blocking a thread', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'tendril-hung-'));
  // A FUSE server that never responds, in a mount namespace of its own.
  const script = `exec 3<>/dev/fuse
    mount -i -t fuse -o fd=3,rootmode=40000,user_id=0,group_id=0 hung "$0"; echo; exec cat`;
  const server = spawn('unshare', ['--mount', 'sh', '-ec', script, folder]);
  onTestFinished(() => {
    server.kill();
    rmSync(folder, { recursive: true });
  });
  await once(server.stdout, 'data');
  await requireResponsive([folder, join(folder, 'absent')]);
  const hung = `/proc/${server.pid}/root${folder}`;
  // More calls than Node has I/O threads.
  const calls = Array.from({ length: 5 }, () => requireResponsive([hung], 500).catch(String));
  for (const problem of await Promise.all(calls))
    expect(problem).toContain(`${hung} is not responding`);
  await requireResponsive([folder]);
});
