/** Which snapshots a node takes and keeps, and which one is the latest, with Debian's restic. */
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { ListedSnapshot } from '../../../src/features/backups/core/snapshot.ts';
import { startDeployment } from '../../rig/deployment.ts';
import { boot, setClock } from '../../rig/fake-clocks.ts';
import { manifestOf, succeeds } from '../../rig/image-site.ts';
import { Network } from '../../rig/network.ts';
import { buildPostgresImage, POSTGRES_DATA } from '../../rig/postgres-image.ts';

const BOUND_MS = 120_000;
const OPTIONS = { timeout: 420_000 };
const DAY_SECONDS = 86_400;
const volumes = [{ name: 'data', path: 'data' }];

async function openShop(options: Parameters<typeof startDeployment>[0] = {}) {
  const fleet = await startDeployment(options);
  onTestFinished(() => fleet.close());
  await fleet.addOrchestrator('ulm', 'root', true);
  const { directory, port } = fleet.node('ulm');
  const attempt = (words: string) => fleet.cli('--context', 'root', ...words.split(' '));
  const tendril = (words: string) => succeeds(attempt(words));
  const list = async (name: string): Promise<ListedSnapshot[]> =>
    JSON.parse(await tendril(`volume snapshots ${name} -o json`)).items;
  const readIndex = () => readFile(join(directory, 'backups/till.1/index.json'), 'utf8');
  return {
    attempt,
    directory,
    fleet,
    list,
    tendril,
    sales: join(directory, 'volumes/till.1/data/sales'),
    untilIndex: (what: string, check: (index: string) => boolean) =>
      fleet.until(what, async () => check(await readIndex()), BOUND_MS),
    async reboot(daysAhead: number) {
      await fleet.node('ulm').powerCut();
      await setClock(fleet, 'ulm', daysAhead * DAY_SECONDS);
      await boot(fleet, 'ulm', port, []);
    },
  };
}

async function openShopWithPostgresImage() {
  const network = await Network.open();
  onTestFinished(() => network.close());
  const shop = await openShop({
    network,
    env: { DOCKER_HOST: 'unix:///nonexistent' },
    flags: (name) => (name === 'root' ? [] : ['--containers', 'builtin']),
  });
  await shop.tendril(`image push postgres:16 --archive ${(await buildPostgresImage()).archive}`);
  return shop;
}

const countScheduled = (index: string) => index.match(/"trigger":"schedule"/g)?.length ?? 0;

/** The box takes a manual snapshot, then a scheduled one while offline and a year ahead. */
async function openShopWithFastClock() {
  const shop = await openShop();
  const { fleet } = shop;
  const backup = { schedule: '0 3 * * *' };
  await fleet.apply('root', 'till', { replicas: 'per-site', volumes, backup });
  await fleet.running('root', 'till', 1, BOUND_MS);
  await shop.tendril('volume snapshot till');
  await shop.untilIndex('the schedule is seen', (index) => index.includes('scheduledSinceMs'));
  await fleet.root.stop();
  await shop.reboot(365);
  const hasRun = (index: string) => JSON.parse(index).lastRunMs.snapshot > Date.now();
  await shop.untilIndex('the snapshot is taken', hasRun);
  return { ...shop, hasRun };
}

test('backups/survive-clock-steps: a box that is off at night catches up', OPTIONS, async () => {
  const shop = await openShopWithFastClock();
  await shop.reboot(0);
  await shop.untilIndex('the future is forgotten', (index) => !shop.hasRun(index));
  await shop.reboot(1);
  await shop.untilIndex('the missed snapshot is taken', (index) => countScheduled(index) === 2);
});

test("a restore does not take a former box's fast clock for the latest", OPTIONS, async () => {
  const { directory, fleet, list, sales, tendril } = await openShopWithFastClock();
  await setClock(fleet, 'ulm', 0);
  await fleet.root.start();
  const areCopied = async () =>
    (await list('till')).filter(({ storedAtMs }) => storedAtMs !== undefined).length === 2;
  await fleet.until('all snapshots are copied', areCopied, BOUND_MS);
  const [, manual] = await list('till');

  await fleet.node('ulm').powerCut();
  await rm(directory, { recursive: true });
  await tendril('site replace ulm --yes');
  await fleet.addOrchestrator('ulm', 'root', true);
  const isWaiting = async () =>
    (await fleet.api('root').instances('till')).some(({ reason }) => reason.includes('volume'));
  await fleet.until('the till waits for its data', isWaiting, BOUND_MS);
  await tendril(`volume restore till ${manual?.id} --on ulm --yes`);
  await writeFile(sales, 'months of sales');
  await tendril('volume snapshot till');

  await writeFile(sales, 'a mistake');
  await tendril('volume restore till --on ulm --yes');
  expect(await readFile(sales, 'utf8')).toBe('months of sales');
});

test('a member without an instance keeps its place in the backups', OPTIONS, async () => {
  const { fleet, list, tendril } = await openShop();
  const service = (name: string, fields: object) =>
    manifestOf('Service', name, {
      runtime: 'process',
      command: ['sleep', '1d'],
      volumes,
      ...fields,
    });
  const apply = async (replicas: number, ...flags: string[]) => {
    const resources = [
      service('db', { replicas, backup: { keep: 3 } }),
      service('till', { backup: { keep: 1 } }),
    ];
    const manifest = JSON.stringify(manifestOf('Application', 'shop', { resources }));
    const words = '--context root apply -f - --wait'.split(' ');
    await succeeds(fleet.cliWithInput(manifest, ...words, ...flags));
  };
  await apply(1);
  for (const _ of [1, 2, 3]) await tendril('volume snapshot shop');
  await apply(0, '--yes');
  const hasStopped = () => fleet.instanceProcesses().length === 1;
  await fleet.until('the database has stopped', hasStopped, BOUND_MS);
  await tendril('volume snapshot shop');
  const [latest, previous] = await list('shop');
  expect(latest?.volumes.toSorted()).toEqual(previous?.volumes);
  expect(latest?.volumes).toHaveLength(2);
  const countLocal = async () =>
    (await list('shop')).filter(({ locations }) => locations.includes('local')).length;
  await fleet.until('a snapshot has expired', async () => (await countLocal()) < 4, BOUND_MS);
  expect(await countLocal()).toBe(3);
});

test('so does a member that keeps its data in a host folder', OPTIONS, async () => {
  const { fleet, list, tendril } = await openShopWithPostgresImage();
  const source = join(fleet.directory, 'pgdata');
  await mkdir(source);
  const apply = async (fields: object, ...flags: string[]) => {
    const resources = [
      manifestOf('Service', 'db', {
        runtime: 'container',
        image: 'postgres:16',
        env: { POSTGRES_HOST_AUTH_METHOD: 'trust' },
        mounts: [{ source, target: POSTGRES_DATA }],
        ...fields,
      }),
      manifestOf('Service', 'till', { runtime: 'process', command: ['sleep', '1d'], volumes }),
    ];
    const manifest = manifestOf('Application', 'shop', { resources });
    const words = '--context root apply -f - --wait'.split(' ');
    await succeeds(fleet.cliWithInput(JSON.stringify(manifest), ...words, ...flags));
  };
  const snapshotHostFolders = async () => {
    await tendril('volume snapshot shop');
    return (await list('shop'))[0]?.hostFolders;
  };
  await apply({});
  expect(await snapshotHostFolders()).toEqual([source]);
  await apply({ replicas: 0 }, '--yes');
  const hasStopped = async () => (await fleet.api('ulm').instances()).length === 1;
  await fleet.until('the database has stopped', hasStopped, BOUND_MS);
  expect(await snapshotHostFolders()).toEqual([source]);
});

test('a restore names a missing volume that is newer than its snapshot', OPTIONS, async () => {
  const { attempt, directory, fleet, tendril } = await openShop();
  const apply = (...names: string[]) => {
    const spec = {
      runtime: 'process',
      command: ['sleep', '1d'],
      volumes: names.map((name) => ({ name, path: name })),
    };
    const manifest = JSON.stringify(manifestOf('Service', 'till', spec));
    return succeeds(fleet.cliWithInput(manifest, ...'--context root apply -f - --wait'.split(' ')));
  };
  await apply('data');
  await tendril('volume snapshot till');
  await apply('data', 'cache');
  await tendril('stop till');
  await rm(join(directory, 'volumes/till.1/cache'), { recursive: true });
  const { stderr } = await attempt('volume restore till --on ulm --yes');
  expect(stderr).toContain('cache is not in the snapshot; if it is missing, run tendril volume');
});

test(
  'backups/policy-outlives-versions: a release that crashes adds a schedule',
  OPTIONS,
  async () => {
    const { fleet, list, tendril } = await openShop();
    const update = { provenAfter: '2s', maxFailures: 1 };
    const spec = { replicas: 'per-site' as const, update, volumes };
    await fleet.apply('root', 'till', spec);
    const hasVersion = (outcome: string) => async () =>
      (await tendril('history till -o json')).includes(`"${outcome}"`);
    await fleet.until('the first version has worked', hasVersion('worked'), BOUND_MS);
    const backup = { schedule: '* * * * *' };
    await fleet.apply('root', 'till', { ...spec, command: ['sh', '-c', 'exit 1'], backup });
    await fleet.until('the release is rolled back', hasVersion('failed'), BOUND_MS);
    const before = (await list('till')).length;
    const hasMore = async () => (await list('till')).length > before + 1;
    await fleet.until('the snapshots continue', hasMore, 2 * BOUND_MS);
  },
);

test("apply asks about mounts and images that depend on a site's values", OPTIONS, async () => {
  const { fleet } = await openShopWithPostgresImage();
  const apply = (manifest: object, ...flags: string[]) =>
    fleet.cliWithInput(JSON.stringify(manifest), '--context', 'root', 'apply', '-f', '-', ...flags);
  const values = { DIR: join(fleet.directory, 'pgdata'), IMAGE: 'postgres:16' };
  await succeeds(apply(manifestOf('Site', 'ulm', { values })));
  const projectWith = (name: string, mounts: string[]) => ({
    name: 'shop',
    'x-tendril': { perSite: true, backup: { schedule: '0 3 1 1 *' } },
    services: {
      [name]: {
        image: '$IMAGE',
        environment: { POSTGRES_HOST_AUTH_METHOD: 'trust' },
        volumes: ['$DIR/dumps:/dumps', ...mounts],
      },
    },
  });
  await succeeds(apply(projectWith('db', []), '--wait'));
  const hasData = async () =>
    (await fleet.api('root').volumes()).some(
      ({ id, name }) => id && name.endsWith('image-volumes'),
    );
  await fleet.until('the root knows the data', hasData, BOUND_MS);
  await succeeds(apply(projectWith('db', [])));
  for (const project of [
    projectWith('db', [`$DIR:${POSTGRES_DATA}`]),
    projectWith('postgres', []),
  ]) {
    const { exitCode, stderr } = await apply(project);
    expect(stderr).toContain('shop-db would no longer have the volume shop-db/image-volumes');
    expect(exitCode).not.toBe(0);
  }
});

test("a site's values hide neither a broken schedule nor a renamed volume", OPTIONS, async () => {
  const { fleet } = await openShopWithPostgresImage();
  const apply = (manifest: object, ...flags: string[]) =>
    fleet.cliWithInput(JSON.stringify(manifest), '--context', 'root', 'apply', '-f', '-', ...flags);
  const declare = (ZONE: string) =>
    succeeds(apply(manifestOf('Site', 'ulm', { values: { ZONE } })));
  const projectWith = (volume: string) => ({
    name: 'shop',
    'x-tendril': { perSite: true, backup: { schedule: '0 3 1 1 *', timeZone: '$ZONE' } },
    services: {
      db: {
        image: 'postgres:16',
        environment: { POSTGRES_HOST_AUTH_METHOD: 'trust' },
        volumes: [`${volume}:${POSTGRES_DATA}`],
      },
    },
    volumes: { [volume]: {} },
  });
  const readBackup = async () =>
    (await fleet.api('root').volumes()).find(({ name }) => name === 'shop/data')?.backup ?? {};
  await declare('Europe/Berlin');
  await succeeds(apply(projectWith('data'), '--wait'));
  const isScheduled = async () => {
    const { overdueAtMs = 0, problem } = await readBackup();
    return problem === undefined && overdueAtMs > Date.now() + 3_600_000;
  };
  await fleet.until('the schedule is known', isScheduled, BOUND_MS);

  await declare('Europe/Viena');
  await fleet.until(
    'the node reports a problem',
    async () => (await readBackup()).problem,
    BOUND_MS,
  );
  const { overdueAtMs, problem } = await readBackup();
  expect(problem).toContain('"Europe/Viena" is not a time zone');
  expect(overdueAtMs).toBeLessThan(Date.now() + 600_000);
  await declare('Europe/Vienna');
  await fleet.until('the schedule is valid again', isScheduled, BOUND_MS);

  await succeeds(apply(projectWith('data')));
  const { exitCode, stderr } = await apply(projectWith('pgdata'));
  expect(stderr).toContain('shop/pgdata would start empty');
  expect(exitCode).not.toBe(0);
});

test(
  'a new first site causes no question or restart in an unchanged project',
  OPTIONS,
  async () => {
    const { fleet } = await openShopWithPostgresImage();
    const apply = (manifest: object, ...flags: string[]) =>
      succeeds(
        fleet.cliWithInput(
          JSON.stringify(manifest),
          ...'--context root apply -f -'.split(' '),
          ...flags,
        ),
      );
    const declare = (site: string, TARGET: string) =>
      apply(manifestOf('Site', site, { values: { TARGET } }));
    const db = { image: 'postgres:16', command: ['sleep', '1d'], init: true };
    const project = {
      name: 'shop',
      'x-tendril': { perSite: true },
      services: { db: { ...db, volumes: [`${join(fleet.directory, 'dumps')}:$TARGET`] } },
    };
    await declare('ulm', '/dumps');
    await apply(project, '--wait');
    const listInstances = async () =>
      (await fleet.api('ulm').instances()).map(({ id, restarts, state }) => [id, restarts, state]);
    const before = await listInstances();
    // A dry run shows the members of the first site in alphabetical order.
    await declare('aachen', '/exports');
    await apply(project, '--wait', '--allow-skipped');
    expect(await listInstances()).toEqual(before);
  },
);

test('space that a cleanup could not free is freed without a new snapshot', OPTIONS, async () => {
  const { directory, fleet, list, reboot, tendril } = await openShop();
  await fleet.apply('root', 'till', { replicas: 'per-site', volumes, backup: { keep: 1 } });
  await fleet.running('root', 'till', 1, BOUND_MS);
  await tendril('volume snapshot till');
  const [first] = await list('till');
  const file = join(directory, `backups/till.1/${first?.repository}/snapshots/${first?.id}`);
  execFileSync('chattr', ['+i', file]);
  try {
    await tendril('volume snapshot till');
    const hasFailed = async () =>
      (await fleet.api('ulm').volumes()).some(({ backup }) => backup?.problem?.includes('cleanup'));
    await fleet.until('the cleanup has failed', hasFailed, BOUND_MS);
  } finally {
    execFileSync('chattr', ['-i', file]);
  }
  await reboot(0);
  await fleet.until('the snapshot is deleted', () => !existsSync(file), BOUND_MS);
});
