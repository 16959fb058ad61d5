/** A Compose project with Postgres at two shops, and a migration that renames a column. */
import { rm } from 'node:fs/promises';
import { expect, onTestFinished, test } from 'vitest';
import type { ListedSnapshot } from '../../../src/features/backups/core/snapshot.ts';
import { startDeployment } from '../../rig/deployment.ts';
import { succeeds } from '../../rig/image-site.ts';
import { Network } from '../../rig/network.ts';
import { buildPostgresImage, POSTGRES_DATA } from '../../rig/postgres-image.ts';

const BOUND_MS = 240_000;
const IMAGE = 'postgres:16';
const PSQL = 'psql -h db -U postgres -v ON_ERROR_STOP=1 -qAtc';
/** The first one fails on the schema of the second, like a tool that finds an unknown version. */
const MIGRATIONS = [
  'create table if not exists sales (item text); select item from sales',
  'alter table sales rename item to product',
  'alter table sales add if not exists price int',
];

/** The till exits at a shop whose database has the table named in `failsWith`. */
function projectOf(schema: number, failsWith: string, backup?: 'none') {
  const update = { provenAfter: '3s', maxFailures: 2 };
  const common = { image: IMAGE, 'x-tendril': { update, backup } };
  const db = {
    ...common,
    restart: 'always',
    environment: { POSTGRES_HOST_AUTH_METHOD: 'trust' },
    volumes: [`pgdata:${POSTGRES_DATA}`],
    healthcheck: { test: 'pg_isready -h 127.0.0.1 -U postgres', interval: '1s', retries: 120 },
  };
  const migrate = {
    ...common,
    command: ['sh', '-c', `${PSQL} '${MIGRATIONS[schema - 1]}'`],
    depends_on: { db: { condition: 'service_healthy' } },
  };
  const till = {
    ...common,
    restart: 'always',
    stop_signal: 'SIGKILL',
    environment: { SCHEMA: `${schema}` },
    command: ['sh', '-c', `${PSQL} 'table ${failsWith}' && exit 1; touch /tmp/up; exec sleep 9999`],
    healthcheck: { test: 'test -e /tmp/up', interval: '1s', retries: 120 },
    depends_on: { migrate: { condition: 'service_completed_successfully' } },
  };
  const services = { db, migrate, till };
  return { name: 'shop', services, volumes: { pgdata: {} }, 'x-tendril': { perSite: true } };
}

async function openShops(sites: readonly string[]) {
  const network = await Network.open();
  onTestFinished(() => network.close());
  let hosts = 0;
  const fleet = await startDeployment({
    network: { add: () => network.add(`host${++hosts}`) },
    env: { DOCKER_HOST: 'unix:///nonexistent' },
    flags: (name) => (name === 'root' ? [] : ['--containers', 'builtin']),
  });
  onTestFinished(() => fleet.close());
  for (const site of sites) await fleet.addOrchestrator(site, 'root', true);
  const attempt = (words: string, ...more: string[]) =>
    fleet.cli('--context', 'root', ...words.split(' '), ...more);
  const tendril = (words: string, ...more: string[]) => succeeds(attempt(words, ...more));
  const exec = async (site: string, words: string, last: string) => {
    const run = async () => ({
      output: await tendril(`exec ${words} --site ${site} -- sh -c`, last),
    });
    return (await fleet.until(`${words} responds at ${site}`, run, BOUND_MS)).output.trim();
  };
  await tendril(`image push ${IMAGE} --archive ${(await buildPostgresImage()).archive}`);
  return {
    attempt,
    fleet,
    tendril,
    apply: (project: object) =>
      fleet.cliWithInput(
        JSON.stringify(project),
        ...'--context root apply -f - --wait --yes'.split(' '),
      ),
    query: (site: string, sql: string) =>
      exec(site, 'shop-db', `${PSQL.replace('-h db', '-h localhost')} "${sql}"`),
    untilTill: (site: string, schema: number) =>
      fleet.until(
        `the till at ${site} has the schema ${schema}`,
        async () => (await exec(site, 'shop-till', 'echo $SCHEMA')) === `${schema}`,
        BOUND_MS,
      ),
    untilShown: (words: string, pattern: RegExp) =>
      fleet.until(
        `${words} shows ${pattern}`,
        async () => pattern.test(await tendril(words)),
        BOUND_MS,
      ),
    async listBeforeUpdate(site: string): Promise<ListedSnapshot[]> {
      const { items } = JSON.parse(await tendril(`volume snapshots shop --on ${site} -o json`));
      return items.filter(({ trigger }: ListedSnapshot) => trigger === 'before-update');
    },
  };
}

test('a migration stays where it works, and the failing shop keeps its data', async () => {
  const shops = await openShops(['graz', 'ulm']);
  const { apply, attempt, fleet, listBeforeUpdate, query, tendril, untilShown, untilTill } = shops;
  const SKIPPED = /shop-migrate.*COMPLETED.*skipped: version 3 has run a later migration/;
  await succeeds(apply(projectOf(1, 'nothing')));
  await succeeds(apply(projectOf(1, 'nothing_else')));
  expect(await listBeforeUpdate('ulm')).toEqual([]);
  await query('ulm', "insert into sales values ('apple'); create table quirk ()");

  const failed = await apply(projectOf(2, 'quirk'));
  expect([failed.exitCode, failed.stderr]).toEqual([1, expect.stringContaining('halted')]);
  await untilTill('ulm', 1);
  await untilShown('get instances --site ulm', SKIPPED);
  await untilTill('graz', 2);
  expect(await query('ulm', 'select product from sales')).toBe('apple');
  const [before, ...others] = await listBeforeUpdate('ulm');
  expect([before?.releases?.[0]?.release, others]).toEqual([1, []]);

  await tendril('rollback shop --wait');
  await untilTill('graz', 1);
  expect(await query('graz', 'select count(product) from sales')).toBe('0');

  // The rig's power cut would leave the containers behind.
  await tendril('volume snapshot shop --on graz');
  await tendril('stop shop --site graz');
  const hasStopped = async () =>
    (await fleet.api('graz').instances()).every(({ state }) => state === 'STOPPED');
  await fleet.until('the shop has stopped', hasStopped, BOUND_MS);
  await fleet.node('graz').powerCut();
  await rm(fleet.node('graz').directory, { recursive: true });
  await tendril('site replace graz --yes');
  await fleet.addOrchestrator('graz', 'root', true);
  await untilShown('get volumes', /pgdata .*missing/);
  await fleet.until('the restore', () => tendril('volume restore shop --on graz --yes'), BOUND_MS);
  await untilShown('get instances --site graz', SKIPPED);
  await untilTill('graz', 1);

  const restore = await attempt(`volume restore shop ${before?.id.slice(0, 8)} --on ulm --yes`);
  expect([restore.exitCode, restore.stderr]).toEqual([0, expect.not.stringContaining('warning')]);
  expect(await query('ulm', 'select item from sales')).toBe('apple');
  await untilShown('get instances --site ulm', /shop-migrate.*COMPLETED(?!.*skipped)/);
}, 900_000);

test('a migration runs without a snapshot if none can be taken, and an event says so', async () => {
  const { apply, listBeforeUpdate, untilShown, untilTill } = await openShops(['ulm']);
  await succeeds(apply(projectOf(1, 'nothing', 'none')));
  await succeeds(apply(projectOf(3, 'nothing', 'none')));
  await untilTill('ulm', 3);
  await untilShown('events', /no snapshot was taken before this migration: .*excluded/);
  expect(await listBeforeUpdate('ulm')).toEqual([]);
}, 600_000);
