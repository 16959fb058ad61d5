/** A node tells a new volume from a lost one (volumes/no-substitute-folder). */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import {
  closeSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { assignment } from '../../core/agent/testing.ts';
import { serviceSpecSchema } from '../../core/model/spec/service.ts';
import { FileStore } from '../file-store/store.ts';
import { folderNameOf } from '../shared/containers/image-volumes.ts';
import { FileVolumeFolders } from './volume-folders.ts';

const db = { ...assignment('db-1', { volumes: [{ name: 'data', path: 'data' }] }), service: 'db' };
const remove = (path: string) => rmSync(path, { recursive: true });

/** `reboot` returns the folders as a new process sees them. */
function emptyNode() {
  const directory = mkdtempSync(join(tmpdir(), 'tendril-volumes-'));
  onTestFinished(() => remove(directory));
  const reboot = () => new FileVolumeFolders((path) => new FileStore(path), directory);
  return { directory, reboot, volumes: join(directory, 'volumes') };
}

async function usedNode() {
  const node = emptyNode();
  const folders = node.reboot();
  await folders.place(db);
  expect(readdirSync(join(node.volumes, 'db/data'))).toEqual([]);
  writeFileSync(join(node.volumes, 'db/data/rows'), '1');
  await folders.markUsed(db);
  const [{ id } = expect.fail()] = await folders.list();
  return { ...node, id };
}

const LOSSES: Readonly<Record<string, (volumes: string) => void>> = {
  'all volumes are gone': remove,
  'its folder is gone': (volumes) => remove(join(volumes, 'db/data')),
  'its folder is a bare mount point': (volumes) => {
    renameSync(join(volumes, 'db/data'), `${volumes}.disk`);
    mkdirSync(join(volumes, 'db/data'));
  },
  'its files are gone': (volumes) => remove(join(volumes, 'db/data/rows')),
  'its id is gone': (volumes) => remove(join(volumes, 'db/data.id')),
  'it is another disk': (volumes) => writeFileSync(join(volumes, 'db/data.id'), 'f'.repeat(16)),
};

test.each(Object.entries(LOSSES))('a volume is missing until it is back if %s', async (_, lose) => {
  const { id, reboot, volumes } = await usedNode();
  cpSync(volumes, `${volumes}.backup`, { recursive: true });
  lose(volumes);
  const folders = reboot();
  await expect(folders.place(db)).rejects.toMatchObject({ code: 'volume_missing' });
  expect(await folders.list()).toMatchObject([{ name: 'db/data', id, state: 'missing' }]);
  cpSync(`${volumes}.backup`, volumes, { recursive: true });
  expect(await folders.list()).toEqual([
    { name: 'db/data', id, state: 'present', paths: ['data'] },
  ]);
  await folders.place(db);
});

test.each(Object.entries(LOSSES))('an accepted loss gives it a new id if %s', async (_, lose) => {
  const { id, reboot, volumes } = await usedNode();
  lose(volumes);
  const hadRows = existsSync(join(volumes, 'db/data/rows'));
  const folders = reboot();
  await folders.place({ ...db, knownVolumes: [{ name: 'data', id, isLost: true }] });
  await folders.markUsed(db);
  expect(existsSync(join(volumes, 'db/data/rows'))).toBe(hadRows);
  expect(await folders.list()).toMatchObject([
    { name: 'db/data', id: expect.not.stringContaining(id), state: 'present' },
  ]);
});

test.each(['db/data', 'db'])('an old copy below the disk at %s is not the volume', async (part) => {
  const { reboot, volumes } = await usedNode();
  // A link to another file system stands for the mount.
  const disk = mkdtempSync('/dev/shm/tendril-');
  onTestFinished(() => remove(disk));
  const point = join(volumes, part);
  cpSync(point, disk, { recursive: true });
  renameSync(point, `${volumes}.covered`);
  symlinkSync(disk, point);
  // A copy is trusted only if the id file has moved with it.
  const [{ state } = expect.fail()] = await reboot().list();
  expect(state).toBe(part === 'db' ? 'present' : 'missing');
  await reboot().markUsed(db);
  await reboot().place(db);

  rmSync(point);
  renameSync(`${volumes}.covered`, point);
  await expect(reboot().place(db)).rejects.toThrow('is not on the disk that had the volume');
  const [{ id } = expect.fail()] = await reboot().list();
  await reboot().place({ ...db, knownVolumes: [{ name: 'data', id, isLost: true }] });
  await reboot().markUsed(db);
  expect(await reboot().list()).toMatchObject([{ state: 'present' }]);
});

test('a program may empty its volume, and a deleted volume starts anew', async () => {
  const { reboot, volumes } = await usedNode();
  const folders = reboot();
  await folders.resume(db);
  remove(join(volumes, 'db/data/rows'));
  await folders.markUnused(db.id);
  await reboot().place(db);
  // It may now be found empty at any time.
  writeFileSync(join(volumes, 'db/data/job'), '1');
  await reboot().list();
  remove(join(volumes, 'db/data/job'));
  await reboot().place(db);
  await reboot().remove('db', 'data');
  expect(await reboot().list()).toEqual([]);
  await reboot().place(db);
});

test('a volume for a socket and its lock file may be empty after a reboot', async () => {
  const { reboot, volumes } = emptyNode();
  const folders = reboot();
  await folders.place(db);
  await folders.markUsed(db);
  const socket = join(volumes, 'db/data/.s.PGSQL.5432');
  const server = createServer().listen(socket);
  await once(server, 'listening');
  writeFileSync(`${socket}.lock`, '7');
  await folders.list();
  await promisify(server.close).call(server);
  remove(`${socket}.lock`);
  expect(await reboot().list()).toMatchObject([{ state: 'present' }]);
});

test("an image's VOLUME has its path, although no start has recorded it", async () => {
  const { directory, reboot, volumes } = emptyNode();
  const path = '/var/lib/postgresql/data';
  for (const folder of [
    join(volumes, 'db/image-volumes/db-1', folderNameOf(path)),
    `${directory}/documents`,
  ])
    mkdirSync(folder, { recursive: true });
  const used = { 'db/image-volumes': { id: 'a'.repeat(16), inode: '' } };
  writeFileSync(join(directory, 'documents/volumes.json'), JSON.stringify(used));
  expect(await reboot().list()).toMatchObject([{ paths: [path] }]);
});

test('a reinstalled node relies on the id from its parent, and creates nothing', async () => {
  const { id, volumes: oldDisk } = await usedNode();
  const { reboot, volumes } = emptyNode();
  const assigned = { ...db, knownVolumes: [{ name: 'data', id }] };
  await expect(reboot().place(assigned)).rejects.toThrow('tendril volume accept-loss db/data');
  expect(existsSync(volumes)).toBe(false);
  cpSync(oldDisk, volumes, { recursive: true });
  expect(await reboot().list()).toEqual([{ name: 'db/data', id, state: 'found' }]);
  await reboot().place(assigned);
});

test('the empty volume of an instance that never started is not reported', async () => {
  const folders = emptyNode().reboot();
  await folders.place(db);
  expect(await folders.list()).toEqual([]);
});

test('a node reports the host folders that a service has written, until they are released', async () => {
  const { reboot } = emptyNode();
  for (const source of ['/srv/old', '/srv/new']) {
    const mounts = [
      { source, target: '/db' },
      { source: '/srv/config', target: '/config', readOnly: true },
    ];
    const spec = serviceSpecSchema.parse({ runtime: 'container', image: 'db', mounts });
    await reboot().markUsed({ ...db, spec });
  }
  expect(await reboot().list()).toMatchObject([
    { name: 'db/host-folders', state: 'present', folders: ['/srv/new'], paths: ['/db'] },
    { name: 'db/host-folders', state: 'present', folders: ['/srv/old'] },
  ]);
  await reboot().remove('db', 'host-folders');
  expect(await reboot().list()).toEqual([]);
});

test.each(Object.entries(LOSSES))('a cache starts if %s', async (_, lose) => {
  const { reboot, volumes } = await usedNode();
  lose(volumes);
  const { spec } = assignment('db-1', { volumes: [{ name: 'data', path: 'data', cache: true }] });
  expect(await reboot().place({ ...db, spec })).toHaveLength(1);
});

test('an adoption that a power cut has interrupted is finished', async () => {
  const { id, reboot, volumes } = await usedNode();
  const knownVolumes = [{ name: 'data', id, from: { name: 'data', owner: 'db' } }];
  const renamed = { ...db, service: 'pg', knownVolumes };
  mkdirSync(join(volumes, 'pg'));
  writeFileSync(join(volumes, 'pg/data.id'), id);
  renameSync(join(volumes, 'db/data'), join(volumes, 'pg/data'));
  await reboot().place(renamed);
  expect(await reboot().list()).toEqual([{ name: 'pg/data', id, state: 'present' }]);
});

test("a shared volume does not hide the data in an image's VOLUME, and a private one gets it", async () => {
  const { reboot, volumes } = emptyNode();
  const container = (more: object) => {
    const spec = serviceSpecSchema.parse({ runtime: 'container', image: 'db', ...more });
    return { id: 'db-1', service: 'db', spec };
  };
  const plain = container({});
  const declared = [{ name: 'image-volumes', path: '/' }];
  const first = { ...plain, spec: { ...plain.spec, volumes: declared }, imagePaths: ['/pg'] };
  await reboot().place(first);
  mkdirSync(join(volumes, 'db/image-volumes/db-1', folderNameOf('/pg'), 'base'), {
    recursive: true,
  });
  await reboot().markUsed(first);
  const [{ id, paths } = expect.fail()] = await reboot().list();
  const knownVolumes = [{ name: 'image-volumes', owner: 'db', id, paths }];
  const check = (volume: object) =>
    reboot().check({ ...container({ volumes: [volume] }), knownVolumes });
  await expect(check({ name: 'pg', owner: 'shop', path: '/pg' })).rejects.toThrow('shop/pg would');
  await check({ name: 'pg', path: '/pg' });
  await expect(reboot().check({ ...first, service: 'sql', knownVolumes })).rejects.toThrow(
    'adopt db/image-volumes sql/image-volumes',
  );
});

function userOf(service: string, more: object = { owner: 'shop' }) {
  const volumes = [{ name: 'media', path: '/media', ...more }];
  const spec = serviceSpecSchema.parse({ runtime: 'container', image: 'a', volumes });
  return { id: 'one-1.2', service, spec };
}

test('the users of a shared volume get one folder, and all notice its loss', async () => {
  const { reboot, volumes } = emptyNode();
  const [web, cron] = [userOf('web.blue'), userOf('cron.blue')];
  const source = join(volumes, 'shop.blue.1/media');
  for (const user of [web, cron]) expect(await reboot().place(user)).toMatchObject([{ source }]);
  await reboot().markUsed(web);
  const [{ id } = expect.fail()] = await reboot().list();
  remove(source);
  await expect(reboot().place(cron)).rejects.toThrow('accept-loss shop.blue/media');
  const lost = { name: 'media', id, isLost: true } as const;
  await expect(reboot().place({ ...cron, knownVolumes: [lost] })).rejects.toThrow('is gone');
  await reboot().place({ ...cron, knownVolumes: [{ ...lost, owner: 'shop' }] });
});

function seedIn(directory: string) {
  const source = join(directory, 'seed');
  mkdirSync(join(source, 'sub'), { recursive: true });
  for (const name of ['a', 'sub/b']) writeFileSync(join(source, name), name);
  const blob = { sha256: '', bytes: 1 };
  const files = [
    { ...blob, path: 'a', mode: 0o640 },
    { ...blob, path: 'sub/b' },
  ];
  return { path: '/media', source, files };
}

test.each([{}, { owner: 'web' }])('volumes/seed-once: %j gets a whole seed once', async (more) => {
  const { directory, reboot, volumes } = emptyNode();
  const [web, seed, folder] = [
    userOf('web', more),
    seedIn(directory),
    join(volumes, 'web.1/media'),
  ];
  renameSync(join(seed.source, 'sub/b'), join(directory, 'b'));
  await expect(reboot().place(web, [seed])).rejects.toThrow();
  expect(readdirSync(folder)).toEqual([]);
  renameSync(join(directory, 'b'), join(seed.source, 'sub/b'));
  await reboot().place(web, [seed]);
  const modes = ['a', 'sub', 'sub/b'].map((name) => statSync(join(folder, name)).mode & 0o777);
  expect(modes).toEqual([0o640, 0o777, 0o777]);
  for (const name of ['a', 'sub']) remove(join(folder, name));
  await reboot().place(web, [seed]);
  expect(readdirSync(folder)).toEqual([]);
  await reboot().remove('web.1', 'media');
  expect(readdirSync(join(volumes, 'web.1'))).toEqual([]);
});

test('volumes/seed-once: any user completes a seed that a power cut has interrupted', async () => {
  const { directory, reboot, volumes } = emptyNode();
  const folder = join(volumes, 'shop.1/media');
  await reboot().place(userOf('web'));
  const { ino } = statSync(folder);
  renameSync(seedIn(directory).source, `${folder}.filled`);
  renameSync(`${folder}.filled/a`, join(folder, 'a'));
  await reboot().place(userOf('cron'));
  expect(readdirSync(folder, { recursive: true }).toSorted()).toEqual(['a', 'sub', 'sub/b']);
  expect(statSync(folder).ino).toBe(ino);
  expect(existsSync(`${folder}.filled`)).toBe(false);
});

test('a volume that hangs delays no other one (volumes/hang-stays-local)', async () => {
  const { id, reboot, volumes } = await usedNode();
  // Opening a named pipe blocks until it has a writer.
  const pipe = join(volumes, 'db/data.id');
  remove(pipe);
  execFileSync('mkfifo', [pipe]);
  onTestFinished(() => closeSync(openSync(pipe, 'r+')));
  const folders = reboot();
  expect(await folders.list()).toEqual([{ name: 'db/data', id, state: 'present' }]);
  const other = { ...db, id: 'mqtt-2', service: 'mqtt' };
  await folders.place(other);
  await folders.markUsed(other);
  expect((await folders.list()).map(({ name }) => name)).toEqual(['db/data', 'mqtt/data']);
});
