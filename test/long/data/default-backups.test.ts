/** What happens to data without any backup settings, with Debian's restic and a shared clock. */
import { execFile, execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { ListedSnapshot } from '../../../src/features/backups/core/snapshot.ts';
import { startDeployment } from '../../rig/deployment.ts';
import { fakeClockVariables, writeClockOffset } from '../../rig/fake-clocks.ts';
import { manifestOf, succeeds } from '../../rig/image-site.ts';
import { Network } from '../../rig/network.ts';
import { buildPostgresImage, POSTGRES_DATA } from '../../rig/postgres-image.ts';
import { PROGRAM } from '../../rig/tendril-process.ts';

vi.setConfig({ testTimeout: 600_000 });

const BOUND_MS = 180_000;
const TILL = {
  runtime: 'process' as const,
  command: ['sleep', '100d'],
  volumes: [{ name: 'data', path: 'data' }],
};

async function openFleet({ env, ...options }: Parameters<typeof startDeployment>[0] = {}) {
  const base = await mkdtemp(join(tmpdir(), 'tendril-nights-'));
  onTestFinished(() => rm(base, { recursive: true }));
  const clock = join(base, 'clock');
  await writeClockOffset(clock, 0);
  const fleet = await startDeployment({
    ...options,
    env: { ...env, ...fakeClockVariables(clock) },
  });
  onTestFinished(() => fleet.close());
  const attempt = (words: string) => fleet.cli('--context', 'root', ...words.split(' '));
  const tendril = (words: string) => succeeds(attempt(words));
  const volumes = () => fleet.api('root').volumes();
  let nights = 0;
  return {
    attempt,
    base,
    clock,
    fleet,
    tendril,
    volumes,
    apply: (manifest: object, ...flags: string[]) =>
      fleet.cliWithInput(
        JSON.stringify(manifest),
        ...'--context root apply -f - --wait'.split(' '),
        ...flags,
      ),
    list: async (name: string): Promise<ListedSnapshot[]> =>
      JSON.parse(await tendril(`volume snapshots ${name} -o json`)).items,
    untilShown: (words: string, pattern: RegExp) =>
      fleet.until(
        `${words} shows ${pattern}`,
        async () => pattern.test(await tendril(words)),
        BOUND_MS,
      ),
    /** Resolves once the node has either dealt with the night, or said why it cannot. */
    async passNight() {
      const areScheduled = async () => (await volumes()).every(({ backup }) => backup?.overdueAtMs);
      await fleet.until('the node has a schedule', areScheduled, BOUND_MS);
      const morningMs = Date.now() + ++nights * 86_400_000;
      await writeClockOffset(clock, nights * 86_400);
      const areDone = async () =>
        (await volumes()).every(
          ({ backup }) => backup?.problem || (backup?.deadlineFromMs ?? 0) > morningMs - 60_000,
        );
      await fleet.until('the night has passed', areDone, BOUND_MS);
    },
  };
}

test('a dead box is replaced with every sale up to the last night, and then the root', async () => {
  const network = await Network.open();
  onTestFinished(() => network.close());
  let hosts = 0;
  const { apply, attempt, base, fleet, list, passNight, tendril, untilShown } = await openFleet({
    network: { add: () => network.add(`host${++hosts}`) },
    env: { DOCKER_HOST: 'unix:///nonexistent' },
    flags: (name) => (name === 'root' ? [] : ['--containers', 'builtin']),
  });
  await fleet.addOrchestrator('ulm', 'root', true);
  await tendril(`image push postgres:16 --archive ${(await buildPostgresImage()).archive}`);
  const receipts = join(base, 'receipts');
  await mkdir(receipts);
  await writeFile(join(receipts, 'apple'), 'paid');
  const db = {
    image: 'postgres:16',
    environment: { POSTGRES_HOST_AUTH_METHOD: 'trust' },
    volumes: [`pgdata:${POSTGRES_DATA}`, `${receipts}:/receipts`],
  };
  const project = { name: 'shop', services: { db }, volumes: { pgdata: {} } };
  await succeeds(apply({ ...project, 'x-tendril': { perSite: true } }));
  const query = (sql: string) => {
    const words = '--context root exec shop-db --site ulm -- psql -h localhost -U postgres -qAtc';
    const run = () => succeeds(fleet.cli(...words.split(' '), sql)).then((rows) => ({ rows }));
    return fleet.until('the database responds', run, BOUND_MS);
  };
  await query("create table sales (item text); insert into sales values ('apple')");
  await passNight();
  await query("insert into sales values ('bread')");
  await passNight();
  await query("insert into sales values ('cheese')");
  expect(await tendril('status')).not.toContain('Unprotected');

  // The rig's power cut would leave the containers behind.
  await tendril('stop shop');
  const hasStopped = async () =>
    (await fleet.api('ulm').instances()).every(({ state }) => state !== 'RUNNING');
  await fleet.until('the database has stopped', hasStopped, BOUND_MS);
  await fleet.node('ulm').powerCut();
  await attempt('start shop');
  for (const folder of [fleet.node('ulm').directory, receipts])
    await rm(folder, { recursive: true });
  await tendril('site replace ulm --yes');
  await fleet.addOrchestrator('ulm', 'root', true);
  await untilShown('get volumes', /pgdata .*missing/);
  await fleet.until('the restore', () => tendril('volume restore shop --on ulm --yes'), BOUND_MS);
  const { rows } = await query("select string_agg(item, ' ' order by item) from sales");
  expect(rows.trim()).toBe('apple bread');
  expect(await readFile(join(receipts, 'apple'), 'utf8')).toBe('paid');

  await query("insert into sales values ('dates')");
  await passNight();
  await tendril('backup setup --key recovery.key --to ulm');
  const listInstances = async () => (await fleet.api('ulm').instances()).map(({ id }) => id);
  const before = await listInstances();
  const { directory, place, port } = fleet.root;
  await fleet.root.kill();
  await rm(directory, { recursive: true });
  const flags = `--key recovery.key --data-dir ${directory} --listen ${place?.address}:${port}`;
  const restore = [
    process.execPath,
    PROGRAM,
    ...`restore member:ulm --of root ${flags}`.split(' '),
  ];
  const [program = '', ...words] = [...(place?.command ?? []), ...restore];
  const restored = await promisify(execFile)(program, words, {
    cwd: fleet.directory,
    env: fleet.env,
  });
  expect(restored.stdout + restored.stderr).toContain('postgres:16');
  await fleet.root.start();
  await untilShown('restore diff', /ulm: no differences/);
  await tendril(`restore accept ${JSON.parse(await tendril('restore diff -o json')).code}`);
  const isStored = async () => (await list('shop')).some(({ storedAtMs }) => storedAtMs);
  await fleet.until('the shop has sent its copy again', isStored, BOUND_MS);
  expect((await query('select count(*) from sales')).rows.trim()).toBe('3');
  expect(await listInstances()).toEqual(before);
});

test('backups/default-is-harmless: unchanged data, a lost store and the allowance', async () => {
  const { apply, fleet, list, passNight, untilShown, volumes } = await openFleet();
  await fleet.addOrchestrator('ulm', 'root', true);
  const declare = (fields = {}) =>
    succeeds(apply(manifestOf('Service', 'till', { ...TILL, replicas: 'per-site', ...fields })));
  const countStored = async () => (await list('till')).filter((one) => one.storedAtMs).length;
  await succeeds(apply(manifestOf('Site', 'ulm', { monthlyBudget: '8Mi' })));
  await declare();
  await untilShown('get volumes', /pending/);
  for (const _ of [1, 2]) await passNight();
  expect(await list('till')).toHaveLength(1);
  expect((await volumes())[0]?.protection).toEqual({ state: 'backed-up' });

  await fleet.root.stop();
  await rm(join(fleet.root.directory, 'backup-store'), { recursive: true });
  await fleet.root.start();
  await fleet.until('the copy is back', async () => (await countStored()) === 1, BOUND_MS);

  await writeFile(join(fleet.node('ulm').directory, 'volumes/till.1/data/a'), randomBytes(3e6));
  await passNight();
  await untilShown('status', /Unprotected.*allowance/s);
  expect([(await list('till')).length, await countStored()]).toEqual([2, 1]);
  await declare({ backup: { schedule: '0 3 * * *' } });
  await fleet.until('the chosen policy copies', async () => (await countStored()) === 2, BOUND_MS);
});

test('data that gets none after a refused copy stays off the link, and frees the rest', async () => {
  const { apply, fleet, list, passNight, untilShown } = await openFleet();
  await fleet.addOrchestrator('ulm', 'root', true);
  await succeeds(apply(manifestOf('Site', 'ulm', { monthlyBudget: '8Mi' })));
  const declare = (backup?: string, ...flags: string[]) => {
    const volumes = [...TILL.volumes, { name: 'films', path: 'films', backup }];
    return succeeds(
      apply(manifestOf('Service', 'till', { ...TILL, replicas: 'per-site', volumes }), ...flags),
    );
  };
  await declare();
  await writeFile(join(fleet.node('ulm').directory, 'volumes/till.1/films/a'), randomBytes(3e6));
  await untilShown('get volumes', /films .*pending/);
  await passNight();
  await untilShown('status', /Unprotected.*allowance/s);
  await declare('none', '--yes');
  const findStored = async () => (await list('till')).find(({ storedAtMs }) => storedAtMs);
  expect((await fleet.until('a copy', findStored, BOUND_MS)).volumes).toEqual(['till.1/data']);
});

test('a snapshot from before a rename restores into the new volume, also on a new box', async () => {
  const { attempt, fleet, tendril, untilShown } = await openFleet();
  await fleet.addOrchestrator('ulm', 'root', true);
  const declare = (name: string) =>
    fleet.applyAnyway('root', 'till', {
      ...TILL,
      replicas: 'per-site',
      volumes: [{ name, path: 'data' }],
    });
  const salesIn = (name: string) =>
    join(fleet.node('ulm').directory, 'volumes/till.1', name, 'sales');
  await declare('data');
  await untilShown('get volumes', /pending/);
  await fleet.running('root', 'till', 1, BOUND_MS);
  await writeFile(salesIn('data'), 'apple');
  await tendril('volume snapshot till --on ulm');
  await declare('pg');
  await fleet.until('the adoption', () => tendril('volume adopt till/data till/pg'), BOUND_MS);
  const hasMoved = async () => !(await tendril('get volumes')).includes('till/data');
  await fleet.until('the root knows the new name', hasMoved, BOUND_MS);
  await writeFile(salesIn('pg'), 'damaged');
  await tendril('volume restore till --on ulm --yes');
  expect(await readFile(salesIn('pg'), 'utf8')).toBe('apple');

  await fleet.node('ulm').powerCut();
  await rm(fleet.node('ulm').directory, { recursive: true });
  await attempt('site replace ulm --yes');
  await fleet.addOrchestrator('ulm', 'root', true);
  await untilShown('get volumes', /pg .*missing/);
  await fleet.until('the restore', () => tendril('volume restore till --on ulm --yes'), BOUND_MS);
  expect(await readFile(salesIn('pg'), 'utf8')).toBe('apple');
});

test("data on the root's own machine is unprotected until a person says none", async () => {
  const { fleet } = await openFleet();
  await fleet.addOrchestrator('solo', null, true);
  const solo = (...words: string[]) => succeeds(fleet.cli('--context', 'solo', ...words));
  const declare = (backup?: string, ...flags: string[]) =>
    fleet.cliWithInput(
      JSON.stringify(manifestOf('Service', 'till', { ...TILL, backup })),
      ...'--context solo apply -f - --wait'.split(' '),
      ...flags,
    );
  await declare();
  const hasAlert = async () => (await solo('status')).includes('till has unprotected data');
  await fleet.until('the alert fires', hasAlert, BOUND_MS);
  expect((await declare()).stderr).toContain(
    'unprotected: the backup store is on the same machine',
  );
  await solo('volume', 'snapshot', 'till');
  expect(await solo('get', 'volumes')).toContain('none, unprotected');
  const { exitCode, stderr } = await declare('none', '--yes');
  expect(exitCode, stderr).toBe(0);
  expect(stderr).not.toContain('unprotected');
  expect(await solo('status')).not.toContain('Unprotected');
});

test('a restart waits neither for a default snapshot nor for space for its own', async () => {
  const { apply, clock, fleet, tendril, volumes } = await openFleet();
  await fleet.addOrchestrator('ulm', 'root', true);
  const { directory } = fleet.node('ulm');
  const backup = { beforeUpdate: true, command: ['sh', '-c', 'touch data/dump; exec sleep 1d'] };
  await succeeds(apply(manifestOf('Service', 'till', { ...TILL, replicas: 'per-site', backup })));
  const isScheduled = async () => (await volumes())[0]?.backup?.overdueAtMs;
  await fleet.until('the node has a schedule', isScheduled, BOUND_MS);
  await writeClockOffset(clock, 86_400);
  const hasBegun = () => existsSync(join(directory, 'volumes/till.1/data/dump'));
  await fleet.until('the snapshot has begun', hasBegun, BOUND_MS);

  const folder = join(directory, 'backups/till.1');
  execFileSync('chattr', ['+i', folder]);
  onTestFinished(() => void execFileSync('chattr', ['-i', folder]));
  const listRunning = async () =>
    (await fleet.api('ulm').instances()).flatMap((one) => (one.state === 'RUNNING' ? one.id : []));
  const [before] = await listRunning();
  await tendril('restart till');
  const hasRestarted = async () => (await listRunning()).some((id) => id !== before);
  await fleet.until('the till has restarted', hasRestarted, 60_000);
});
