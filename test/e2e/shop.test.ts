/**
 * An operator runs one Compose project with Postgres at two shops (ADR 0023): values and secrets
 * for each site, waves, a bad release, and a restore. Each test continues from the previous one.
 * They check only what users see, so they hold however releases and data are stored.
 */
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are variables of a Compose file
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { DockerShops } from '../rig/docker-shops.ts';
import { succeeds } from '../rig/image-site.ts';
import { POSTGRES_DATA } from '../rig/postgres-image.ts';

const BOUND_MS = 180_000;
const OPTIONS = { timeout: 600_000 };
const IMAGE = 'localhost/postgres:test';
const SHOPS = ['graz', 'ulm'];
const PROJECT = '-f shop/compose.yaml --per-site -l tier=shop';
const WAVES = [
  { name: 'test', sites: 'ring=test' },
  { name: 'shops', approval: 'manual' },
];

const shops = new DockerShops();
/** The version numbers that the command line showed for the releases `first` and `second`. */
const versions = { first: 0, second: 0 };

beforeAll(() => shops.open(SHOPS), OPTIONS.timeout);
afterAll(() => shops.close(), BOUND_MS);

const attempt = (line: string) => shops.fleet.cli('--context', 'root', ...line.split(' '));
const tendril = (line: string) => succeeds(attempt(line));

async function write(name: string, content: string | object): Promise<void> {
  const path = join(shops.fleet.directory, name);
  await mkdir(dirname(path), { recursive: true });
  await writeFile(path, typeof content === 'string' ? content : JSON.stringify(content));
}

/** The till records each start in a volume. Its image is that of the database, for `psql`. */
function writeProject(release: string, { dbRelease = release, crashes = false } = {}) {
  const db = {
    image: IMAGE,
    restart: 'always',
    environment: { POSTGRES_PASSWORD: '${DB_PASSWORD:?}', RELEASE: dbRelease },
    volumes: [`pgdata:${POSTGRES_DATA}`],
  };
  const program = crashes ? 'exit 1' : 'exec sleep 100000';
  const till = {
    image: IMAGE,
    hostname: 'till-${SHOP:?}',
    command: ['sh', '-c', `echo ${release} >>/journal/starts; ${program}`],
    stop_signal: 'SIGKILL',
    restart: 'always',
    depends_on: ['db'],
    environment: {
      URL: 'db://${SHOP}:${KEY:?}@${HOST}',
      PGPASSWORD: '${DB_PASSWORD:?}',
      RELEASE: release,
    },
    secrets: ['key'],
    volumes: ['journal:/journal'],
  };
  const defaults = { update: { provenAfter: '3s', maxFailures: 2 } };
  // The first release has no waves, so that changes of values need no approval.
  const rollout = release === 'first' ? undefined : { waves: WAVES };
  return write('shop/compose.yaml', {
    services: { db, till },
    secrets: { key: { environment: 'KEY' } },
    volumes: { journal: {}, pgdata: {} },
    'x-tendril': { secret: 'payment', defaults, rollout },
  });
}

async function declare(kind: string, name: string, spec: object, labels = {}, flags = '') {
  await write('resource.json', {
    apiVersion: 'tendril/v1',
    kind,
    metadata: { name, labels },
    spec,
  });
  return tendril(`apply -f resource.json${flags}`);
}

function declareShop(name: string, SHOP: string, { flags = '', tier = 'shop' } = {}) {
  const ring = name === 'ulm' ? 'test' : 'all';
  return declare('Site', name, { values: { SHOP } }, { ring, tier }, flags);
}

function declareKey(site: string, KEY: string) {
  const data = { KEY, DB_PASSWORD: `password-${site}` };
  return declare('Secret', `payment-${site}`, { provides: 'payment', site, data });
}

/** Waits until the script prints exactly these lines in the service's containers, graz first. */
async function expectContainers(service: string, script: string, expected: string[]) {
  const check = async () => {
    const seen = SHOPS.map((shop) => shops.runInContainers(shop, service, script));
    expect((await Promise.all(seen)).flat()).toEqual(expected);
    return true;
  };
  await shops.fleet.until(`${service} shows ${expected}`, check, BOUND_MS);
}

const expectTills = (...expected: string[]) =>
  expectContainers('shop-till', 'read key </run/secrets/key; echo $HOSTNAME $URL $key', expected);

async function expectReleases(graz: string, ulm: string): Promise<void> {
  for (const service of ['shop-db', 'shop-till'])
    await expectContainers(service, 'echo $RELEASE', [graz, ulm]);
}

function untilOutput(line: string, pattern: RegExp | string): Promise<string> {
  const check = async () => {
    const output = await tendril(line);
    if (!new RegExp(pattern, 's').test(output)) throw new Error(output);
    return output;
  };
  return shops.fleet.until(`tendril ${line} shows ${pattern}`, check, BOUND_MS);
}

const untilStatus = (pattern: string) => untilOutput('rollout status shop', pattern);

/** `--wait` returns before `provenAfter`, and a rollback returns only to a version that worked. */
async function untilProven(): Promise<number> {
  await untilStatus('complete');
  await untilOutput('history shop', '^(?!.*\\n\\d+ +updating)');
  return JSON.parse(await tendril('rollout status shop -o json')).version;
}

const runInTill = (shop: string, ...command: string[]) =>
  succeeds(
    shops.fleet.cli('--context', 'root', 'exec', 'shop-till', '--site', shop, '--', ...command),
  );

/** Runs the statements from the shop's till, once its database accepts connections. */
async function query(shop: string, sql: string): Promise<string> {
  const isReady = () => runInTill(shop, 'pg_isready', '-h', 'db');
  await shops.fleet.until(`the database in ${shop} responds`, isReady, BOUND_MS);
  return runInTill(shop, 'psql', '-h', 'db', '-U', 'postgres', '-qAtc', sql);
}

const sell = (shop: string, item: string) => query(shop, `insert into sales values ('${item}')`);

async function expectSales(expected: Record<string, string[]>): Promise<void> {
  for (const [shop, items] of Object.entries(expected)) {
    const rows = await query(shop, 'select item from sales order by item');
    expect(rows.split('\n').filter(Boolean), shop).toEqual(items);
  }
}

const SALES = { graz: ['apple', 'bread'], ulm: ['cheese', 'dates'] };

test('only a selected site runs the project, with its values and secret', OPTIONS, async () => {
  await declareShop('ulm', 'u');
  await declareShop('graz', 'g', { tier: 'depot' });
  await declareKey('ulm', 'key-u');
  await declareKey('graz', 'key-g');
  await write('shop/.env', 'HOST=db\nUNUSED=hunter2');
  await writeProject('first');
  await tendril(`apply ${PROJECT} --wait`);
  await expectTills('till-u db://u:key-u@db key-u');
  await tendril(`diff ${PROJECT}`);
});

test('a forgotten --per-site and a misspelt variable are reported', OPTIONS, async () => {
  await write('plain/compose.yaml', `services: {till: {image: '${IMAGE}'}}`);
  for (const command of ['plan', 'apply']) {
    const { exitCode, stderr, stdout } = await attempt(`${command} -f plain/compose.yaml -p shop`);
    expect(exitCode).not.toBe(0);
    expect(stdout + stderr).toContain('shop would stop at ulm');
  }
  await write('typo.yaml', 'services: {till: {environment: {A: $VTA}}}');
  for (const command of ['plan', 'diff']) {
    const { stderr, stdout } = await attempt(`${command} ${PROJECT} -f typo.yaml`);
    expect(stdout + stderr).toContain('VTA');
  }
});

test('new sites, values and secrets need no second apply of the project', OPTIONS, async () => {
  expect(await declareShop('ulm', 'u1', { flags: ' --wait' })).toContain('shop-till is running');

  // The leader converts by itself, here from the source that it has read from its disk.
  await shops.fleet.root.kill();
  await shops.fleet.root.start();
  await declareShop('graz', 'g');
  await declareShop('ulm', 'u2');
  await expectTills('till-g db://g:key-g@db key-g', 'till-u2 db://u2:key-u@db key-u');
  await declareKey('graz', 'key-new');
  await expectTills('till-g db://g:key-new@db key-new', 'till-u2 db://u2:key-u@db key-u');

  for (const line of ['get app shop -o json', 'audit list -o json']) {
    const output = await tendril(line);
    expect(output).toContain('shop');
    expect(output).not.toMatch(/hunter2|key-u|password-ulm|sitePatches/);
  }
});

test('each shop has its own database and password', OPTIONS, async () => {
  await expectContainers('shop-db', 'echo $POSTGRES_PASSWORD', ['password-graz', 'password-ulm']);
  for (const shop of SHOPS) await query(shop, 'create table sales (item text)');
  await sell('graz', 'apple');
  await sell('ulm', 'cheese');
  await expectSales({ graz: ['apple'], ulm: ['cheese'] });
});

test('a slip in a Site needs a confirmation, and loses no rows', OPTIONS, async () => {
  const site = { apiVersion: 'tendril/v1', kind: 'Site', metadata: { name: 'ulm' }, spec: {} };
  await write('bare.json', site);
  for (const line of [
    'plan -f bare.json',
    'apply -f bare.json',
    'delete -f bare.json',
    'delete site ulm',
  ]) {
    const { exitCode, stderr, stdout } = await attempt(line);
    expect(exitCode).not.toBe(0);
    expect(stdout + stderr).toContain('shop would stop at ulm');
  }
  await expectTills('till-g db://g:key-new@db key-new', 'till-u2 db://u2:key-u@db key-u');
  await tendril('delete site ulm --yes');
  await expectTills('till-g db://g:key-new@db key-new');
  await expectContainers('shop-db', 'echo $POSTGRES_PASSWORD', ['password-graz']);

  await declareShop('ulm', 'u2');
  await expectSales({ graz: ['apple'], ulm: ['cheese'] });
});

test('a release waits for approval after the first wave, and keeps the rows', OPTIONS, async () => {
  const first = await untilProven();
  versions.first = first;
  await writeProject('second');
  await tendril(`apply ${PROJECT} --now`);
  await untilStatus(`awaiting-approval.*ulm +active +${first + 1}.*graz +staged +${first}`);
  await expectReleases('first', 'second');
  await sell('graz', 'bread');
  await sell('ulm', 'dates');

  await tendril('rollout promote shop --wait');
  await expectReleases('second', 'second');
  versions.second = await untilProven();
  await expectSales(SALES);
});

test('a bad release is rolled back in the first wave, and goes no further', OPTIONS, async () => {
  const { second } = versions;
  const listStarts = (shop: string) => `exec shop-till --site ${shop} -- cat /journal/starts`;
  const startsAtGraz = await tendril(listStarts('graz'));
  await writeProject('bad', { crashes: true, dbRelease: 'second' });
  await tendril(`apply ${PROJECT}`);
  await untilStatus(`halted.*ulm +failed +${second}.*graz +staged +${second}`);
  await expectReleases('second', 'second');
  await untilOutput(listStarts('ulm'), 'bad\nsecond\n$');

  await tendril('rollout abort shop');
  await untilStatus(`complete.*graz +active +${second}`);
  await expectReleases('second', 'second');
  expect(await tendril(listStarts('graz'))).toBe(startsAtGraz);
  await expectSales(SALES);
});

test('a pin returns one shop to an earlier release', OPTIONS, async () => {
  const { first, second } = versions;
  await tendril(`rollout pin shop --site graz --version ${first}`);
  await untilStatus(`graz +pinned +${first}`);
  expect(await tendril('describe site graz')).toMatch(new RegExp(`application/shop +${first}`));
  await expectReleases('first', 'second');

  await tendril('rollout unpin shop --site graz');
  await untilStatus(`complete.*graz +active +${second}`);
  await expectReleases('second', 'second');
  await expectSales(SALES);
  const { items } = JSON.parse(await tendril('rollout status -o json'));
  expect(items).toMatchObject([{ name: 'shop' }]);
  expect(await tendril('audit list')).toMatch(/expedite.*promote.*abort.*pin/s);
});

test("a restore from the root's copy brings back the rows of one shop", OPTIONS, async () => {
  const [, id] =
    /snapshot (\w+) of shop/.exec(await tendril('volume snapshot shop --on ulm')) ?? [];
  await untilOutput('volume snapshots shop', `${id} +ulm .* local,store`);
  await untilOutput('get volumes', 'shop/pgdata +ulm [^\\n]* \\d+[sm]\\w*\\n');
  await tendril(`volume forget shop ${id} --local --on ulm`);
  await untilOutput('volume snapshots shop', `${id} +ulm .* store`);
  await query('ulm', 'delete from sales');
  await sell('graz', 'eggs');
  await expectSales({ ulm: [] });

  await tendril('volume restore shop --on ulm --yes');
  await expectSales({ graz: [...SALES.graz, 'eggs'], ulm: SALES.ulm });
});
