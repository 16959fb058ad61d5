/**
 * Snapshots and restores meet full disks, kills, power cuts and damage, on a machine whose disk
 * loses unsynced data. The service has a plain volume, a mount point and a host folder.
 */
import { existsSync, readFileSync } from 'node:fs';
import { chmod, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { ShopMachine, WAIT_LIMIT_MS } from '../../journeys/shops/machine.ts';
import { Network } from '../../rig/network.ts';
import { ensureBuilt, PROGRAM } from '../../rig/tendril-process.ts';
import { until } from '../../rig/until.ts';

vi.setConfig({ testTimeout: 600_000, hookTimeout: 300_000 });

const [PLAIN, MOUNTED, HOST] = ['volumes/till/plain', 'volumes/till/mounted', '/srv/host'];
const MOUNT = `mount --mkdir --bind /srv/second-disk ${MOUNTED}`;
const PACKS = 'backups/till/*/data/*/*';
const FIND_TILL = "pgrep -xf 'sleep 1000000'";

let folder: string;
let network: Network;
let box: ShopMachine;
const crashes: string[] = [];

beforeAll(async () => {
  await ensureBuilt();
  folder = await mkdtemp(join(tmpdir(), 'tendril-backup-faults-'));
  await chmod(folder, 0o755);
  network = await Network.open();
  box = new ShopMachine(network, {
    name: 'ulm',
    host: await network.addBehind('router', 'ulm'),
    folder,
    program: PROGRAM,
    logPath: join(folder, 'log'),
    onCrash: (status) => crashes.push(status),
  });
  await box.powerOn();
  await box.startTendril('--name', 'ulm');
  await sh(`mkdir -p /srv/second-disk ${HOST} /run/image/bin; ${MOUNT}
cp $(command -v busybox) /run/image/bin/sleep
tar -cC /run/image . | docker import - localhost/till:test; sync -f .`);
  const spec = {
    runtime: 'container',
    image: 'localhost/till:test',
    command: ['sleep', '1000000'],
    stopGrace: '1s',
    update: { provenAfter: '1s' },
    volumes: ['plain', 'mounted'].map((name) => ({ name, path: `/${name}` })),
    mounts: [{ source: HOST, target: '/host' }],
    backup: { hostFolders: true, keep: 50 },
  };
  const manifest = { apiVersion: 'tendril/v1', kind: 'Service', metadata: { name: 'till' }, spec };
  await writeFile(join(folder, 'till.json'), JSON.stringify(manifest));
  await tendril(`apply -f ${folder}/till.json --wait`);
});

afterEach(() => expect(crashes).toEqual([]));

afterAll(async () => {
  await box?.powerOff();
  await network?.close();
  await rm(folder, { recursive: true, force: true });
});

/** Runs a script in the data directory. Resolves or rejects with its output. */
function sh(script: string): Promise<string> {
  return box.run('sh', '-ec', `exec 2>&1; cd ${box.dataDirectory}; ${script}`).then(
    (output) => output.trim(),
    (error) => Promise.reject(new Error(error.stdout || error.message)),
  );
}

function tendril(words: string): Promise<string> {
  const env = 'TENDRIL_SERVER=https://127.0.0.1:7443 TENDRIL_TOKEN=$(cat documents/admin-token)';
  return sh(`HOME=/run ${env} ${process.execPath} ${PROGRAM} ${words}`);
}

const waitFor = <T>(what: string, ask: () => T | Promise<T>) =>
  until(what, ask, WAIT_LIMIT_MS, () => box.readLog().slice(-2_000));
const waitForTill = () => waitFor('the till runs', () => sh(FIND_TILL));
const exists = (path: string) => existsSync(`${box.root}${box.dataDirectory}/${path}`);
const cleanUp = (script: string) => onTestFinished(async () => void (await sh(script)));
const write = (text: string) =>
  sh(`echo ${text} | tee ${PLAIN}/sales ${MOUNTED}/sales ${HOST}/sales; sync -f .`);

async function expectData(text: string): Promise<void> {
  const seen = await sh(
    `cd /proc/${await waitForTill()}/root; cat plain/sales mounted/sales host/sales`,
  );
  expect(seen.split('\n')).toEqual([text, text, text]);
}

async function takeSnapshot(): Promise<string> {
  const output = await tendril('volume snapshot till');
  return /snapshot (\w{8}) of/.exec(output)?.[1] ?? '';
}

/** Leaves `saved` in a snapshot, and `current` in the folders. */
async function saveAndChange(): Promise<string> {
  await write('saved');
  const id = await takeSnapshot();
  await write('current');
  return id;
}

async function cutPowerInRestore(path: string): Promise<void> {
  const restore = tendril('volume restore till --yes').catch(() => undefined);
  await vi.waitUntil(() => exists(path), { interval: 1, timeout: WAIT_LIMIT_MS });
  box.freezeTendril();
  await box.powerOff('content');
  await restore;
  await box.powerOn();
}

test('a mount point and a host folder are restored in place, whatever a service has planted', async () => {
  await sh(`mkdir /srv/outside; echo private >/srv/outside/file
for at in ${MOUNTED} ${HOST}; do
  mkdir $at/folder; echo saved >$at/folder/file; mkfifo $at/pipe; mknod $at/disk b 7 0
  ln -s /srv/outside $at/link; touch "$at/$(printf -- '-a\\n\\377*')"
done`);
  const describe = `stat -c %i ${MOUNTED} ${HOST}
find ${MOUNTED} ${HOST} /srv/outside ! -name disk -printf '%p %y %m %l\\n' | sort`;
  await saveAndChange();
  const before = await sh(describe);
  await sh(
    `for at in ${MOUNTED} ${HOST}; do rm -r $at/folder; ln -s /srv/outside $at/folder; done`,
  );
  await tendril('volume restore till --yes');
  await expectData('saved');
  expect(await sh(describe)).toBe(before);
  expect(await sh('cat /srv/outside/file; find /srv -type b')).toBe('private');
});

test.each([
  ['tendril', ''],
  ['tendril and its guardian', "kill -KILL $(pgrep -f '^sh -c trap')"],
])('backups/always-thaw: the service resumes after a kill of %s', async (_, killGuardian) => {
  const pid = await waitForTill();
  const isFrozen = () => readFileSync(`${box.root}/proc/${pid}/stat`, 'utf8').includes(') T ');
  const interrupted = tendril('volume snapshot till').catch(String);
  await waitFor('the till is frozen', isFrozen);
  box.freezeTendril();
  await sh(killGuardian);
  await box.stopTendril('SIGKILL');
  if (killGuardian) expect(isFrozen()).toBe(true);
  else await waitFor('the guardian resumes the till', () => !isFrozen());
  await box.startTendril();
  await waitFor('the till resumes', () => !isFrozen());
  expect(await interrupted).toMatch(/the node restarted before the job finished;\s+run\s+the/);
  await tendril(`volume verify till ${await takeSnapshot()}`);
  // The leftovers must not count as damage, which would cost a complete upload.
  expect(await sh('ls backups/till/*.password | wc -l')).toBe('1');
  expect(await waitForTill()).toBe(pid);
});

test.each([
  ['before', 'volumes/.drafts/till/data/sparse-files', 'current', 'failed .* is unchanged'],
  ['after', 'volumes/.committed/till/replaced-1', 'saved', 'finished on ulm'],
])(
  'volumes/replace-all-or-nothing: a power cut %s the commit',
  async (_, path, expected, outcome) => {
    const id = await saveAndChange();
    await cutPowerInRestore(path);
    await sh(MOUNT);
    await box.startTendril();
    await expectData(expected);
    await waitFor('an event has the outcome (backups/outcome-is-known)', async () =>
      new RegExp(`restore of snapshot ${id} ${outcome}`).test(await tendril('events -o json')),
    );
    await waitFor('the draft is deleted', () => !exists('volumes/.drafts/till'));
  },
);

test('a restore that a power cut has interrupted waits for a disk that is mounted late', async () => {
  await saveAndChange();
  await cutPowerInRestore('volumes/.committed/till');
  const { length: logged } = box.readLog();
  await box.startTendril();
  await waitFor(
    'the node tries to start the till',
    async () => box.readLog().includes('volume_missing', logged) || (await sh(FIND_TILL)),
  );
  await sh(MOUNT);
  await expectData('saved');
  expect(await sh('cat /srv/second-disk/sales')).toBe('saved');
});

test('a restore that meets an error after its commit waits, and succeeds (backups/outcome-is-known)', async () => {
  await saveAndChange();
  cleanUp(`chattr -i ${HOST}/sales`);
  await sh(`chattr +i ${HOST}/sales`);
  const { length: logged } = box.readLog();
  const restore = tendril('volume restore till --yes').then(() => 'restored', String);
  await waitFor('the till cannot start', () => /cannot|failed/.test(box.readLog().slice(logged)));
  expect(exists('volumes/.committed/till')).toBe(true);
  await sh(`chattr -i ${HOST}/sales`);
  expect(await restore).toBe('restored');
  await expectData('saved');
});

test('backups/leave-space-for-services: a full node refuses, and keeps its data', async () => {
  const id = await saveAndChange();
  const pid = await waitForTill();
  cleanUp('rm -f /srv/filler');
  await sh('fallocate -l 1T /srv/filler || truncate -s -20M /srv/filler');
  for (const words of ['snapshot till', 'verify till', 'restore till --yes'])
    await expect(tendril(`volume ${words}`)).rejects.toThrow(/free\s+for\s+its\s+services/);
  await tendril(`volume forget till ${id} --local`);
  await sh('rm /srv/filler');
  await expectData('current');
  expect(await waitForTill()).toBe(pid);
  await tendril(`volume verify till ${id}`);
});

test('a snapshot that fills its disk gives the space back', async () => {
  const id = await saveAndChange();
  cleanUp(`umount backups; rm ${PLAIN}/large`);
  await sh(`cp -a backups /run; mount -t tmpfs -o size=12m small backups; mv /run/backups/* backups
head -c 30M /dev/urandom >${PLAIN}/large`);
  const list = 'find backups -type f | sort';
  const before = await sh(list);
  await expect(tendril('volume snapshot till')).rejects.toThrow(/disk is full/i);
  expect(await sh(list)).toBe(before);
  expect(await tendril(`volume verify till ${id}`)).not.toContain('damaged');
});

test('a full store keeps its copies, and gets the new one once it has space', async () => {
  await takeSnapshot();
  cleanUp(
    `rm ${PLAIN}/large; cp -a backup-store /run; umount backup-store; cp -a /run/backup-store .`,
  );
  await sh(`cp -a backup-store /run; mount -t tmpfs -o size=20m small backup-store
cp -a /run/backup-store .; head -c 1M /dev/urandom >${PLAIN}/large
cat /dev/zero >backup-store/.filler || true`);
  const countCopies = async () => (await tendril('volume snapshots till')).split('store').length;
  const copies = await countCopies();
  await expect(tendril('volume snapshot till')).rejects.toThrow(/store is full.*will\s+retry/s);
  expect(await countCopies()).toBe(copies);
  await sh('rm backup-store/.filler');
  await waitFor('the node retries', async () => (await countCopies()) > copies);
  expect(await tendril('volume verify till')).not.toContain('damaged');
});

test('a store that has lost its copies gets them again', async () => {
  const id = await takeSnapshot();
  await sh('rm -r backup-store/*; sync -f .');
  await box.powerOff();
  await box.powerOn();
  await sh(MOUNT);
  await box.startTendril();
  const copied = new RegExp(`${id}.*store`);
  await waitFor('the copy', async () => copied.test(await tendril('volume snapshots till')));
});

/** Returns a snapshot, and the pack with a file that only this snapshot has. */
async function saveNewPack(): Promise<{ id: string; pack: string }> {
  await sh(`touch /run/before; head -c 300K /dev/urandom >${PLAIN}/random`);
  const id = await saveAndChange();
  return { id, pack: await sh(`basename $(find ${PACKS} -size +250k -newer /run/before)`) };
}

test.each([
  ['has a changed byte', `perl -0777 -pi -e 'substr($_, 999, 1) ^= "\\1"'`],
  ['is missing', 'rm'],
])('a pack that %s is taken from the copy, or else nothing is restored', async (_, damage) => {
  const { pack } = await saveNewPack();
  let startMs = performance.now();
  await tendril('volume verify till');
  const intactMs = performance.now() - startMs;
  await sh(`${damage} $(find backups -name ${pack})`);
  startMs = performance.now();
  expect(await tendril('volume verify till')).toContain('a copy is used');
  // Left alone, restic retries for about a minute.
  expect(performance.now() - startMs).toBeLessThan(4 * intactMs + 10_000);

  const pid = await waitForTill();
  await sh(`${damage} $(find backup-store -name ${pack})`);
  await expect(tendril('volume restore till --yes')).rejects.toThrow('The snapshot is damaged');
  await expectData('current');
  expect(await waitForTill()).toBe(pid);
});

test('no snapshot builds on a pack that the node has lost', async () => {
  await sh(`rm ${PACKS}${(await saveNewPack()).pack}`);
  expect(await tendril(`volume verify till ${await takeSnapshot()}`)).not.toContain('damaged');
});

test('after the node has lost its password, it restores from the copy and starts anew', async () => {
  const id = await saveAndChange();
  await sh('echo wrong | tee backups/till/*.password');
  await takeSnapshot();
  expect(await tendril(`volume restore till ${id} --yes`)).toContain('a copy is used');
  await expectData('saved');
});

test.each(['size=1m', 'nr_inodes=50'])(
  'data that exceeds %s of its disk is refused',
  async (limit) => {
    await sh(`mkdir ${HOST}/parts; head -c 2M /dev/urandom | split -b 20K - ${HOST}/parts/`);
    await saveAndChange();
    // The node may be looking at the folder just then.
    cleanUp(`timeout 20 sh -c 'until umount ${HOST}; do sleep 0.1; done'; rm -r ${HOST}/parts`);
    await sh(`mount -t tmpfs -o ${limit} small ${HOST}; echo current >${HOST}/sales`);
    await expect(tendril('volume restore till --yes')).rejects.toThrow(/does\s+not\s+fit/);
    expect(await sh(`cat ${PLAIN}/sales ${HOST}/sales`)).toBe('current\ncurrent');
  },
);

test.each([HOST, PLAIN])(
  'a file system below %s is reported, and blocks a restore',
  async (path) => {
    cleanUp(`umount '${path}/usb disk'`);
    await sh(`mount --mkdir -t tmpfs nested '${path}/usb disk'`);
    await write('saved');
    await expect(tendril('volume snapshot till')).rejects.toThrow(/lacks\s+files.*usb\s+disk/s);
    await write('current');
    await expect(tendril('volume restore till --yes')).rejects.toThrow(/unmount\s+\S+usb\s+disk/);
    await expectData('current');
  },
);
