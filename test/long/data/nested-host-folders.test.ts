/** Snapshots and restores of host folders that lie inside each other, with Debian's restic. */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { startDeployment } from '../../rig/deployment.ts';
import { succeeds } from '../../rig/image-site.ts';
import { Network } from '../../rig/network.ts';
import { buildPostgresImage } from '../../rig/postgres-image.ts';

vi.setConfig({ testTimeout: 600_000 });

const BOUND_MS = 180_000;
const RESTORE = 'volume restore shop --on ulm --yes';

const serviceOn = (...sources: string[]) => ({
  image: 'postgres:16',
  command: ['sleep', '1d'],
  init: true,
  volumes: sources.map((source, at) => `${source}:/srv${at}`),
});

/** A one-box shop with the folders `outer`, `outer/till` and `side`, each of which has a file. */
async function openShop(tillFolder: 'plain' | 'disk' | 'link') {
  const base = await mkdtemp(join(tmpdir(), 'tendril-srv-'));
  const [outer, side, disk] = [join(base, 'srv'), join(base, 'side'), join(base, 'disk')];
  const inner = join(outer, 'till');
  const sales = join(inner, 'sales');
  const unmount = () => void spawnSync('umount', ['--lazy', inner]);
  onTestFinished(async () => {
    unmount();
    await rm(base, { recursive: true });
  });
  for (const folder of [outer, side, disk]) await mkdir(folder);
  await (tillFolder === 'link' ? symlink(disk, inner) : mkdir(inner));
  if (tillFolder === 'disk') execFileSync('mount', ['--bind', disk, inner]);
  for (const file of [join(outer, 'other'), join(side, 'other'), sales])
    await writeFile(file, 'saved');

  const network = await Network.open();
  onTestFinished(() => network.close());
  let hosts = 0;
  const fleet = await startDeployment({
    network: { add: () => network.add(`host${++hosts}`) },
    env: { DOCKER_HOST: 'unix:///nonexistent' },
    flags: (name) => (name === 'root' ? [] : ['--containers', 'builtin']),
  });
  onTestFinished(() => fleet.close());
  await fleet.addOrchestrator('ulm', 'root', true);
  const attempt = (words: string) => fleet.cli('--context', 'root', ...words.split(' '));
  const tendril = (words: string) => succeeds(attempt(words));
  await tendril(`image push postgres:16 --archive ${(await buildPostgresImage()).archive}`);
  const listRunning = async () =>
    (await fleet.api('ulm').instances()).flatMap(({ id, state }) =>
      state === 'RUNNING' ? id : [],
    );
  const untilRunning = (count: number) =>
    fleet.until(
      `${count} instances run`,
      async () => (await listRunning()).length === count,
      BOUND_MS,
    );
  return {
    attempt,
    fleet,
    inner,
    listRunning,
    outer,
    sales,
    side,
    tendril,
    unmount,
    untilRunning,
    /** Runs a command that has to succeed, and returns its warnings. */
    async warningsOf(words: string) {
      const { exitCode, stderr } = await attempt(words);
      expect(exitCode, stderr).toBe(0);
      return stderr;
    },
    /** Takes a snapshot that lacks a folder, and returns the error. */
    async snapshotInPart(name: string) {
      const { exitCode, stderr } = await attempt(`volume snapshot ${name}`);
      expect([exitCode, stderr]).toEqual([1, expect.stringContaining('lacks files of')]);
      return stderr;
    },
    apply(name: string, services: object, backup = {}) {
      const settings = { perSite: true, backup: { hostFolders: true, ...backup } };
      const project = JSON.stringify({ name, 'x-tendril': settings, services });
      return succeeds(
        fleet.cliWithInput(project, ...'--context root apply -f - --wait --yes'.split(' ')),
      );
    },
    untilMissing: (volume: string) =>
      fleet.until(
        `${volume} is missing`,
        async () => new RegExp(`${volume} .*missing`).test(await tendril('get volumes')),
        BOUND_MS,
      ),
    async replaceBox() {
      const isKnown = async () =>
        (await fleet.api('root').volumes()).some(
          ({ backup, name }) => backup && name === 'shop-till/host-folders',
        );
      await fleet.until('the root knows that the folders are backed up', isKnown, BOUND_MS);
      // The rig's power cut would leave the containers behind.
      await tendril('stop shop');
      await untilRunning(0);
      await fleet.node('ulm').powerCut();
      await attempt('start shop');
      unmount();
      for (const folder of [fleet.node('ulm').directory, outer, side])
        await rm(folder, { recursive: true });
      await tendril('site replace ulm --yes');
      await fleet.addOrchestrator('ulm', 'root', true);
    },
  };
}

/** Takes a snapshot of two members with nested host folders, and removes the outer member. */
async function removeOuterMember(tillFolder: 'plain' | 'disk') {
  const shop = await openShop(tillFolder);
  const till = serviceOn(shop.inner, shop.side);
  const backup = { schedule: '0 3 1 1 *', restoreIfMissing: { maxAge: '3d' } };
  await shop.apply('shop', { till, files: serviceOn(shop.outer) }, backup);
  await (tillFolder === 'disk'
    ? shop.snapshotInPart('shop')
    : shop.tendril('volume snapshot shop'));
  await shop.apply('shop', { till }, backup);
  await shop.untilRunning(1);
  return shop;
}

test('a host folder is restored after the member around it is removed', async () => {
  const { outer, sales, tendril, warningsOf } = await removeOuterMember('plain');
  await writeFile(sales, 'newer');
  await tendril('volume snapshot shop');
  const { items } = JSON.parse(await tendril('volume snapshots shop -o json'));
  expect(items[0].hostFolders).toContain(outer);
  await writeFile(sales, 'damaged');
  await writeFile(join(outer, 'other'), 'kept');

  expect(await warningsOf(RESTORE)).toContain(`the rest of ${outer} was skipped`);
  expect(await readFile(sales, 'utf8')).toBe('newer');
  expect(await readFile(join(outer, 'other'), 'utf8')).toBe('kept');
});

test('a folder on its own disk is not emptied, and gets its own backups', async () => {
  const { inner, sales, snapshotInPart, tendril, warningsOf } = await removeOuterMember('disk');
  expect(await warningsOf(RESTORE)).toContain(
    `${inner} is not in the snapshot, and keeps its data`,
  );
  expect(await readFile(sales, 'utf8')).toBe('saved');

  await snapshotInPart('shop');
  await writeFile(sales, 'damaged');
  await tendril(RESTORE);
  expect(await readFile(sales, 'utf8')).toBe('saved');
});

test('an automatic restore of one folder does not start a service without its other one', async () => {
  const shop = await removeOuterMember('disk');
  await shop.replaceBox();
  await shop.fleet.until(
    'an event names the folder',
    async () =>
      (await shop.tendril('events --site ulm')).includes(`${shop.inner} is not in the snapshot`),
    BOUND_MS,
  );
  expect(await readFile(join(shop.side, 'other'), 'utf8')).toBe('saved');
  expect(existsSync(shop.inner)).toBe(false);
  await shop.untilMissing('shop-till/host-folders');
});

test('a restore does not make a bare mount point count as the data', async () => {
  const shop = await openShop('disk');
  await shop.apply('shop', { till: serviceOn(shop.inner), files: serviceOn(shop.outer) });
  expect(await shop.snapshotInPart('shop')).toContain('another file system');
  await shop.tendril('stop shop');
  await shop.untilRunning(0);
  shop.unmount();
  expect(await shop.warningsOf(RESTORE)).toContain(`${shop.inner} is not in the snapshot`);
  await shop.attempt('start shop');
  await shop.untilRunning(1);
  await shop.untilMissing('shop-till/host-folders');
  expect(await shop.listRunning()).toEqual([expect.stringContaining('files')]);
});

test('on a replacement box, a member whose disk was left out waits for accept-loss', async () => {
  const shop = await openShop('disk');
  await shop.apply('shop', { till: serviceOn(shop.inner), files: serviceOn(shop.outer) });
  await shop.snapshotInPart('shop');
  await shop.replaceBox();
  await shop.untilMissing('shop-till/host-folders');
  await shop.fleet.until('the restore runs', () => shop.warningsOf(RESTORE), BOUND_MS);
  expect(await readdir(shop.inner)).toEqual([]);
  await shop.untilMissing('shop-till/host-folders');
  expect((await shop.listRunning()).join()).not.toContain('till');

  await shop.tendril('volume accept-loss shop-till/host-folders');
  await shop.untilRunning(2);
  expect(await readFile(join(shop.outer, 'other'), 'utf8')).toBe('saved');
});

test('a replacement box gets back plain nested folders, even an empty one', async () => {
  const shop = await openShop('plain');
  const spool = join(shop.outer, 'spool');
  await mkdir(spool);
  await shop.apply('shop', { till: serviceOn(shop.inner, spool), files: serviceOn(shop.outer) });
  await shop.tendril('volume snapshot shop');
  await shop.replaceBox();
  await shop.untilMissing('shop-till/host-folders');
  await shop.fleet.until('the restore runs', () => shop.tendril(RESTORE), BOUND_MS);
  await shop.untilRunning(2);
  expect(await readFile(shop.sales, 'utf8')).toBe('saved');
});

test('a snapshot and a restore name an inner folder that is a link', async () => {
  const { apply, inner, outer, snapshotInPart, warningsOf } = await openShop('link');
  await apply('shop', { till: serviceOn(inner), files: serviceOn(outer) });
  expect(await snapshotInPart('shop')).toContain(`${inner} is behind a symbolic link`);
  expect(await warningsOf(RESTORE)).toContain(`${inner} is not in the snapshot`);
});

test('backups/own-data-only: a restore does not roll back another application', async () => {
  const { apply, attempt, inner, outer, sales, tendril, warningsOf } = await openShop('plain');
  await apply('shop', { till: serviceOn(inner) });
  await apply('files', { files: serviceOn(outer) });
  for (const name of ['shop', 'files']) await tendril(`volume snapshot ${name}`);
  await writeFile(sales, 'newer');
  const restoreFiles = 'volume restore files --on ulm --yes';
  expect((await attempt(restoreFiles)).stderr).toContain('stop shop first');
  expect(await readFile(sales, 'utf8')).toBe('newer');

  await tendril(RESTORE);
  expect(await readFile(sales, 'utf8')).toBe('saved');
  await tendril('stop shop');
  expect(await warningsOf(restoreFiles)).toContain('which another service uses, is replaced too');
});

test('another application still sees an inner folder that it only reads', async () => {
  const shop = await openShop('plain');
  await shop.apply('shop', { till: serviceOn(shop.outer) });
  await shop.tendril('volume snapshot shop');
  await shop.apply('shop', { renamed: serviceOn(shop.outer) });
  const web = { ...serviceOn(), volumes: [`${shop.inner}:/srv:ro`] };
  await shop.apply('web', { web }, { hostFolders: false });
  await shop.untilRunning(2);
  await writeFile(shop.sales, 'newer');
  expect(await shop.warningsOf(RESTORE)).not.toContain('another service');
  await shop.untilRunning(2);
  expect(await shop.tendril('--site ulm exec web/web -- cat /srv/sales')).toBe('saved');

  const newer = join(shop.outer, 'web.conf');
  await writeFile(newer, 'newer');
  const volumes = [...web.volumes, `${newer}:/etc/web.conf:ro`];
  await shop.apply('web', { web: { ...web, volumes } }, { hostFolders: false });
  expect((await shop.attempt(RESTORE)).stderr).toContain(`delete ${newer}, which web reads`);
  expect(await readFile(newer, 'utf8')).toBe('newer');
});

test('a restore does not empty a folder that has left its own disk since', async () => {
  const shop = await openShop('disk');
  await shop.apply('shop', { till: serviceOn(shop.inner), files: serviceOn(shop.outer) });
  await shop.snapshotInPart('shop');
  await shop.tendril('stop shop');
  await shop.untilRunning(0);
  shop.unmount();
  await writeFile(shop.sales, 'moved');
  await shop.untilMissing('shop-till/host-folders');
  await shop.tendril('volume accept-loss shop-till/host-folders');
  await shop.attempt('start shop');
  await shop.untilRunning(2);
  expect((await shop.attempt(RESTORE)).stderr).toContain(`would empty ${shop.inner}`);
  expect(await readFile(shop.sales, 'utf8')).toBe('moved');
});

test('an offline shop restores its host folders from its own snapshot', async () => {
  const { apply, fleet, inner, sales, side, tendril, untilRunning } = await openShop('plain');
  await apply('shop', { till: serviceOn(inner, side) });
  await tendril('volume snapshot shop');
  await fleet.root.kill();
  await writeFile(sales, 'damaged');
  await succeeds(fleet.cli(...'--context ulm volume restore shop --yes'.split(' ')));
  expect(await readFile(sales, 'utf8')).toBe('saved');
  await untilRunning(1);
});

test("a restore does not make another application's bare mount point count as its data", async () => {
  const shop = await openShop('disk');
  await shop.apply('shop', { till: serviceOn(shop.inner) });
  await shop.apply('files', { files: serviceOn(shop.outer) });
  await shop.snapshotInPart('files');
  await shop.tendril('stop shop');
  await shop.untilRunning(1);
  shop.unmount();
  await shop.tendril('volume restore files --on ulm --yes');
  await shop.attempt('start shop');
  await shop.untilMissing('shop-till/host-folders');
  expect(await shop.listRunning()).toEqual([expect.stringContaining('files')]);
});

test('a folder that is newer than the snapshot does not keep its service down', async () => {
  const shop = await openShop('plain');
  const logs = join(shop.outer, 'logs');
  await shop.apply('shop', { till: serviceOn(shop.outer) });
  await shop.tendril('volume snapshot shop');
  await shop.apply('shop', { till: serviceOn(shop.outer, logs) });
  await writeFile(join(logs, 'today'), 'newer');
  const warnings = await shop.warningsOf(RESTORE);
  expect(warnings).toContain(`${logs} is not in the snapshot, and is removed`);
  expect(warnings).not.toContain('is not ready');
  await shop.untilRunning(1);
});

test('a replacement box is restored although an empty folder is shared, and another is new', async () => {
  const shop = await openShop('plain');
  const [inbox, logs] = [join(shop.outer, 'inbox'), join(shop.side, 'logs')];
  const backup = { schedule: '0 3 1 1 *', restoreIfMissing: { maxAge: '3d' } };
  await shop.apply('shop', { till: serviceOn(shop.inner, inbox) }, backup);
  await shop.tendril('volume snapshot shop');
  await shop.apply('shop', { till: serviceOn(shop.inner, inbox, logs) }, backup);
  await shop.apply('ftp', { ftp: serviceOn(inbox) }, { hostFolders: false });
  await shop.tendril('stop ftp');
  await shop.replaceBox();
  await shop.attempt('start ftp');
  await shop.untilMissing('ftp-ftp/image-volumes');
  await shop.tendril('volume accept-loss ftp-ftp/image-volumes');
  await shop.untilRunning(2);
  expect(await readFile(shop.sales, 'utf8')).toBe('saved');
});
