/**
 * The commands for a Compose project. test/long/releases/applications.test.ts runs them with
 * Docker.
 */

import { mkdir, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { CliRig } from '../../../cli/testing/cli-rig.ts';
import { childView, eventView, instanceView, serviceView } from '../../../cli/testing/views.ts';
import { must } from '../../../core/base/assert.ts';
import { serviceSpecSchema } from '../../../core/model/spec/service.ts';
import { partsOf } from '../core/member-requests.ts';

let rig: CliRig;
beforeEach(async () => {
  rig = await CliRig.open();
});
afterEach(() => rig.close());

async function write(path: string, text: string): Promise<void> {
  await mkdir(dirname(join(rig.directory, path)), { recursive: true });
  await writeFile(join(rig.directory, path), text);
}

async function apply(services: object, flags = '', options = {}, folder = 'shop') {
  const file = { services, volumes: { data: {}, pgdata: {}, wal: {} } };
  await write(`${folder}/compose.yaml`, JSON.stringify(file, null, 1));
  return rig.run(`apply -f ${folder} ${flags}`, options);
}

const outputOf = async (words: string) => (await rig.run(words)).stdout;
const FIRST = { db: { image: 'db:1' }, mail: { image: 'mail:1' }, web: { image: 'web:1' } };
const SECOND = { db: { image: 'db:1' }, till: { image: 'till:1' }, web: { image: 'web:2' } };

test('apply and diff name each member that changes, and history has the values', async () => {
  await apply(FIRST);
  expect((await apply(FIRST)).stdout).toBe('application/shop unchanged\n');
  await apply(SECOND, '--dry-run');
  const diff = await outputOf('diff -f shop');
  expect(diff).toMatch(/^--- service\/shop-web \(now\)(\n.*)+\n- +image: web:1\n\+ +image: web:2/m);
  expect(diff).toContain('--- service/shop-mail (now)\n+++ /dev/null');
  expect(diff).not.toContain('shop-db');
  expect((await apply(SECOND)).stdout).toBe(`application/shop changed
  service/shop-till added
  service/shop-web changed
  service/shop-mail removed
`);
  expect(await outputOf('rollback shop')).toBe('application/shop rolling back to version 1\n');
  const history = await outputOf('history app shop');
  expect(history).toContain('  service/shop-web changed\n    image: web:1 -> web:2\n');
  expect(history).toMatch(/^2 +rejected .* applied\n.*^1 .* rollback$/ms);
});

test('history names a changed file, and it and describe fit into 80 columns', async () => {
  for (const version of ['1', '2']) {
    await write('shop/app.conf', version);
    await write('shop/conf/theme', version);
    const image = `registry.example.com/the-shop-team/web:2026.12.${version}`;
    await apply({ web: { image, volumes: ['./app.conf:/app.conf', './conf:/conf:ro'] } });
  }
  const history = await outputOf('history shop');
  expect(history).toContain('files[/app.conf].text: 1 -> 2\n');
  expect(history).toContain('-> registry.example.com/the-shop-team/web:2026.12.2\n');
  rig.backend.stageEvent(eventView({ subject: 'application/shop', message: 'word '.repeat(30) }));
  const terminal = { terminal: true, columns: 80, env: { NO_COLOR: '1' } };
  const { stdout } = await rig.run('describe shop', terminal);
  expect(stdout.match(/word/g)).toHaveLength(30);
  expect(history + stdout).not.toMatch(/.{81}/);
});

test('the diff of a new application lists its members, not an empty list', async () => {
  await apply(FIRST, '--dry-run');
  expect(await outputOf('diff -f shop')).not.toContain('resources: []');
});

test('the output of get -o yaml can be applied again, also in a namespace', async () => {
  await rig.run('namespace create team');
  await apply({ db: { image: 'db', mem_limit: '64m', volumes: ['data:/data'] } }, '-n team');
  const stdin = await outputOf('get shop -o yaml -n team');
  expect((await rig.run('apply -f -', { stdin })).stdout).toBe('application/shop.team unchanged\n');
});

test('a bare name means the application unless a service has it', async () => {
  await apply(FIRST);
  expect(await outputOf('describe shop')).toMatch(
    /^Name: +shop\n(.*\n)+Services:\n.*\n {2}shop-db /,
  );
  expect(await outputOf('restart shop')).toBe('application/shop restarting\n');
  rig.backend.putService(serviceView({ name: 'shop' }));
  expect(await outputOf('restart shop')).toBe('service/shop restarting\n');
  expect(await outputOf('restart app/shop')).toBe('application/shop restarting\n');
  expect(await outputOf('delete app shop --no-wait')).toBe('application/shop deleted\n');
});

test("delete names the kept volumes of an application's images too", async () => {
  await apply(FIRST);
  rig.backend.putService(serviceView({ name: 'shop-db', application: 'shop' }));
  rig.backend.putService(serviceView({ name: 'shop-other' }));
  for (const name of ['shop/data', 'shop-db/image-volumes', 'shop-other/data'])
    rig.backend.keptVolumes.push({ name, child: 'n1', instance: 'shop-db-1', createdAtMs: 0 });
  expect(await outputOf('delete app shop --no-wait')).toContain(
    'tendril delete volume shop/data shop-db/image-volumes\n',
  );
});

test('describe says that a name is unknown, and finds one that resembles a kind', async () => {
  expect((await rig.run('describe till')).stderr).toMatch(
    /^error: Not found: no application, service or kind is called till\n/,
  );
  expect((await rig.run('describe notes')).stderr).toContain('Did you mean nodes?');
  await apply(FIRST, '', {}, 'notes');
  expect(await outputOf('describe notes')).toMatch(/^Name: +notes\n/);
  expect((await rig.run('describe till --context gone')).stderr).toContain('gone');
});

test('get and delete take APPLICATION/MEMBER, but only for a member', async () => {
  await apply(FIRST);
  rig.backend.putService(serviceView({ name: 'shop-web', application: 'shop' }));
  rig.backend.putService(serviceView({ name: 'shop-data' }));
  expect(await outputOf('get shop/web -o name')).toBe('service/shop-web\n');
  expect((await rig.run('delete shop/data')).stderr).toContain('shop-data in application shop');
  expect((await rig.run('delete shop-data')).stderr).toContain('delete service shop-data');
  expect(rig.backend.submitted).toHaveLength(1);
  await rig.run('delete shop/web --no-wait');
  expect(rig.backend.submitted.at(-1)).toMatchObject({ type: 'deleteService', name: 'shop-web' });
});

test('logs shows all members, or the one that follows a slash', async () => {
  await apply({ db: { image: 'db' }, my_web: { image: 'web' } });
  for (const service of ['shop-db', 'shop-my-web']) {
    rig.backend.putService(serviceView({ name: service, application: 'shop' }));
    rig.backend.stageInstance(instanceView({ id: `${service}-1`, service, node: 'n1' }));
    rig.backend.logs.set(`${service}-1`, () => Readable.from(['ready\n']));
  }
  expect(await outputOf('logs shop')).toBe('shop-db-1     | ready\nshop-my-web-1 | ready\n');
  expect(await outputOf('logs shop/my_web')).toBe('shop-my-web-1 | ready\n');
});

test('lists omit a member that is only kept for a rollback', async () => {
  rig.backend.putService(serviceView({ name: 'shop-db', application: 'shop' }));
  rig.backend.putService(
    serviceView({ name: 'shop-old', application: 'shop', phase: 'TERMINATED' }),
  );
  expect(await outputOf('get services -o name')).toBe('service/shop-db\n');
});

test('a refusal has the line of the member that it names', async () => {
  await apply({ 'main-db': { image: 'db' } });
  const { stderr } = await apply({ a: { image: 'a' }, db: { image: 'db' } }, '', {}, 'shop-main');
  expect(stderr).toMatch(/shop-main\/compose.yaml:6\b.*shop-main-db belongs to application shop,/);
});

const WITH_FOLDER = { db: { image: 'db', volumes: ['./files:/files'] } };

test('a seed is asked for once, and later files only cause a note', async () => {
  await write('shop/files/prices', 'first');
  expect(await apply(WITH_FOLDER)).toMatchObject({
    stdout: '',
    stderr: expect.stringContaining('--yes'),
  });
  const answered = await apply(WITH_FOLDER, '', { terminal: true, stdin: 'maybe\ny\n' });
  expect(answered.stdout).toContain('artifact/shop-seed-files');
  expect(await outputOf('get app shop -o yaml')).toContain('seed: shop-seed-files');
  const unchanged = { code: 0, stdout: 'application/shop unchanged\n', stderr: '' };
  expect(await apply(WITH_FOLDER)).toEqual(unchanged);
  await write('shop/files/prices', 'second');
  const stderr = expect.stringContaining('./files has changed');
  expect(await apply(WITH_FOLDER)).toEqual({ ...unchanged, stderr });
  await rm(join(rig.directory, 'shop/files'), { recursive: true });
  expect(await apply(WITH_FOLDER)).toEqual(unchanged);
});

test('a declined seed is not asked for again', async () => {
  await write('shop/files/prices', 'first');
  await apply(WITH_FOLDER, '', { terminal: true, stdin: 'n\n' });
  expect(await apply(WITH_FOLDER, '--yes')).toMatchObject({
    stdout: 'application/shop unchanged\n',
    stderr: expect.stringContaining('./files has files that are not sent'),
  });
});

const database = (volume: string) => ({ image: 'postgres:16', volumes: [`${volume}:/data`] });

test.each([
  ['a volume', 'shop/data', { db: database('pgdata') }, 'shop'],
  ['a service', 'shop-db/image-volumes', { pg: database('data') }, 'shop'],
  ['the folder', 'shop/data', { db: database('data') }, 'store'],
])('renaming %s needs an answer if %s has been used', async (_, name, services, folder) => {
  await apply({ db: database('data') });
  expect((await apply(services, '--dry-run', {}, folder)).stderr).toBe('');
  rig.backend.keptVolumes.push({ name, id: 'used', child: 'n1', instance: null, createdAtMs: 0 });
  const { length } = rig.backend.submitted;
  expect((await apply(services, '', {}, folder)).stderr).toContain(`the data stays in ${name}`);
  expect((await apply(services, '', { terminal: true, stdin: 'n\n' }, folder)).code).toBe(1);
  expect(rig.backend.submitted).toHaveLength(length);
  expect((await apply(services, '--yes', {}, folder)).code).toBe(0);
});

test.each([
  ['data', '/data'],
  ['/srv/db', '/svr/db'],
  ['/srv/db', 'data'],
])('replacing the source %s of a mount with %s needs an answer', async (before, after) => {
  const declining = { terminal: true, stdin: 'n\n' };
  await apply({ db: database(before) });
  rig.backend.keptVolumes.push({
    name: 'shop/data',
    id: 'used',
    child: 'n1',
    instance: null,
    createdAtMs: 0,
  });
  expect((await apply({ db: database(before) }, '', declining)).code).toBe(0);
  expect(await apply({ db: database(after) }, '', declining)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('shop-db would no longer have'),
  });
});

test('a renamed application pairs the volumes of services with the same name', async () => {
  const services = { db: database('data'), migrate: { image: 'postgres:16' } };
  await apply(services);
  for (const name of ['shop/data', 'shop-migrate/image-volumes'])
    rig.backend.keptVolumes.push({ name, id: 'used', child: 'n1', instance: null, createdAtMs: 0 });
  const { stderr } = await apply(services, '--dry-run', {}, 'till');
  expect(stderr).toContain('till-migrate/image-volumes would start empty');
  expect(stderr).not.toContain('till-db/');
});

test('a first volume needs an answer if the service has data in the VOLUME of its image', async () => {
  await apply({ db: { image: 'postgres:16' } });
  expect((await apply({ db: database('data') }, '--dry-run')).stderr).toBe('');
  const name = 'shop-db/image-volumes';
  rig.backend.keptVolumes.push({ name, id: 'used', child: 'n1', instance: null, createdAtMs: 0 });
  expect(await apply({ db: database('data') })).toMatchObject({
    stdout: '',
    stderr: expect.stringContaining(`any data at /data stays in ${name}`),
  });
  expect((await apply({ db: database('data') }, '--yes')).code).toBe(0);
  expect(await apply({ db: database('data') })).toMatchObject({ code: 0, stderr: '' });
});

test('an image is not built for nodes with several architectures', async () => {
  for (const architecture of ['amd64', 'arm64']) {
    const summary = must(childView().summary, 'a summary');
    const groups = summary.groups.map((one) => ({ ...one, architecture, runtimes: ['container'] }));
    rig.backend.stageChild(childView({ name: architecture, summary: { ...summary, groups } }));
  }
  const { stderr } = await apply({ web: { build: '.' } }, '--per-site');
  expect(stderr).toMatch(/compose.yaml:4.*the matching nodes are amd64 and arm64/);
  const filtered = await apply({ web: { build: '.' } }, '--per-site -l tier=shop');
  expect(filtered.stderr).toContain('no matching node is known');
});

test('a build for all sites cannot read a variable that only sites have', async () => {
  const web = { build: { context: '.', args: { SHOP: '$SHOP' } } };
  expect((await apply({ web }, '--per-site')).stderr).toContain('one image is built for all sites');
});

test('a forgotten --profile removes no service without an answer', async () => {
  const services = { db: { image: 'db:1' }, till: { image: 'till:1', profiles: ['shop'] } };
  for (const flags of ['', '', '--profile shop'])
    expect((await apply(services, flags)).code).toBe(0);
  expect(await apply(services)).toMatchObject({
    stdout: '',
    stderr: expect.stringContaining('shop-till would be removed'),
  });
  expect((await apply(services, '--yes')).stdout).toContain('service/shop-till removed');
  expect((await apply(services)).code).toBe(0);
});

test.each([[['data:/dta']], [[]]])(
  'leaving the path of a used volume for %j needs an answer',
  async (volumes) => {
    await apply({ db: database('data') });
    const name = 'shop/data';
    rig.backend.keptVolumes.push({ name, id: 'used', child: 'n1', instance: null, createdAtMs: 0 });
    const change = (list: string[], flags = '') =>
      apply({ db: { image: 'postgres:17', volumes: list } }, flags);
    expect(await change(['data:/data/'])).toMatchObject({ code: 0, stderr: '' });
    expect(await change(volumes)).toMatchObject({
      stdout: '',
      stderr: expect.stringContaining('no longer have the volume shop/data at /data'),
    });
    expect((await change(volumes, '--yes')).code).toBe(0);
  },
);

test.each([
  [true, { volumes: ['data:/pg', 'wal:/wal'] }],
  [true, { volumes: ['data:/wal', 'wal:/pg/data'] }],
  [true, { volumes: [mountPart('data', '/pg/data', 'main'), 'wal:/wal'] }],
  [true, { volumes: ['data:/pg/data', 'wal:/wal', 'pgdata:/pg/data/base'] }],
  [true, { volumes: ['data:/pg/data', 'wal:/wal'], tmpfs: ['/pg/data/base'] }],
  [false, { volumes: ['data:/pg/data', 'wal:/wal', 'pgdata:/pg'] }],
  [false, { volumes: ['data:/pg/data', 'wal:/wal', '/etc/pg.conf:/pg/data/pg.conf:ro'] }],
  [false, { volumes: ['data:/pg/data', 'wal:/wal', mountPart('data', '/pg/data/base', 'base')] }],
])('whether other files would appear at the path of used data is %s for %j', async (asks, next) => {
  await apply({ db: { image: 'postgres:16', volumes: ['data:/pg/data', 'wal:/wal'] } });
  for (const name of ['shop/data', 'shop/wal'])
    rig.backend.keptVolumes.push({ name, id: 'used', child: 'n1', instance: null, createdAtMs: 0 });
  const { code, stderr } = await apply({ db: { image: 'postgres:16', ...next } });
  expect(stderr.includes('no longer have the volume shop/data'), stderr).toBe(asks);
  expect(code === 0, stderr).toBe(!asks);
});

test.each([
  [true, { tmpfs: ['/pg/data'] }],
  [true, { volumes: ['/srv/pg:/pg/data'] }],
  [false, { tmpfs: ['/tmp', '/run'] }],
  [false, { volumes: ['/run/docker.sock:/var/run/docker.sock'] }],
])('whether a new mount may hide the VOLUME of an image is %s for %j', async (asks, next) => {
  await apply({ db: { image: 'postgres:16' } });
  const name = 'shop-db/image-volumes';
  rig.backend.keptVolumes.push({ name, id: 'used', child: 'n1', instance: null, createdAtMs: 0 });
  const { code, stderr } = await apply({ db: { image: 'postgres:16', ...next } });
  expect(stderr.includes('If the image has a VOLUME there'), stderr).toBe(asks);
  expect(code === 0, stderr).toBe(!asks);
});

test('apply and status name the unprotected data of an application, with the reason', async () => {
  const protection = { state: 'unprotected', reason: 'backups need restic' } as const;
  const volume = { id: 'used', instance: null, createdAtMs: 0, protection };
  rig.backend.keptVolumes.push(
    { ...volume, name: 'shop/data', child: 'ulm', application: 'shop' },
    { ...volume, name: 'shop/data', child: 'graz', application: 'shop' },
    { ...volume, name: 'other/data', child: 'ulm', application: 'other' },
    { ...volume, name: 'deleted/data', child: 'ulm' },
  );
  const { code, stderr } = await apply({ db: database('data') }, '--yes');
  expect([code, stderr.match(/^warning: volume.*/gm)]).toEqual([
    0,
    [expect.stringMatching(/shop.data on ulm.* graz is unprotected: backups need restic/)],
  ]);
  const { stdout } = await rig.run('status');
  expect(stdout).toMatch(/Unprotected.*shop.data.*restic.*other.data/s);
  expect(stdout).not.toContain('deleted');
});

test('x-tendril takes backup: none, and a service can still have its own settings', async () => {
  const db = { ...database('data'), 'x-tendril': { backup: { keep: 3 } } };
  const project = { 'x-tendril': { backup: 'none' }, volumes: { data: {} } };
  const stdin = JSON.stringify({ name: 'shop', ...project, services: { db, web: { image: 'a' } } });
  const { stderr, stdout } = await rig.run('apply -f -', { stdin });
  expect(stdout, stderr).toContain('created');
  const backups = rig.backend.submitted
    .flatMap(partsOf)
    .flatMap((one) => (one.type === 'applyService' ? [one.spec.backup] : []));
  expect(backups).toEqual([{ keep: 3 }, 'none']);
});

test.each([
  ['would start empty; the data stays in db.team/data', [{ name: 'pgdata', path: 'pg/data' }]],
  ['no longer have the volume db.team/data at /pg/data', [{ name: 'data', path: 'pg' }]],
  ['no longer have the volume db.team/data at /pg/data', []],
])('outside an application, apply asks too: %s', async (fact, next) => {
  await rig.run('namespace create team');
  const change = (volumes: object[], flags = '') => {
    const spec = { ...serviceView().spec, volumes };
    const service = { apiVersion: 'tendril/v1', kind: 'Service', metadata: { name: 'db' }, spec };
    return rig.run(`apply -n team -f - ${flags}`, { stdin: JSON.stringify(service) });
  };
  const first = [{ name: 'data', path: 'pg/data' }];
  const { spec } = serviceView();
  rig.backend.putService(serviceView({ name: 'db.team', spec: { ...spec, volumes: first } }));
  expect((await change(next, '--dry-run')).stderr).toBe('');
  const name = 'db.team/data';
  rig.backend.keptVolumes.push({ name, id: 'used', child: 'n1', instance: null, createdAtMs: 0 });
  expect(await change(first)).toMatchObject({ code: 0, stderr: '' });
  expect(await change(next)).toMatchObject({ stdout: '', stderr: expect.stringContaining(fact) });
  expect((await change(next, '--yes')).code).toBe(0);
});

test.each([
  ['shop/data', database('data'), { pg: { image: 'pg:17', volumes: ['data:/pg'] } }],
  ['shop/data', database('data'), { pg: { image: 'postgres:17', volumes: ['pgdata:/pg'] } }],
  ['shop-db/image-volumes', { image: 'postgres:16' }, { db: database('/srv/pg') }],
])('hiding %s of %j with %j needs an answer', async (name, db, next) => {
  await apply({ db });
  rig.backend.keptVolumes.push({ name, id: 'used', child: 'n1', instance: null, createdAtMs: 0 });
  expect(await apply(next)).toMatchObject({ stdout: '', stderr: expect.stringContaining(name) });
  expect((await apply(next, '--yes')).code).toBe(0);
  expect((await apply(next)).code).toBe(0);
});

test('renaming a volume that a deleted application has left needs an answer', async () => {
  const name = 'shop/data';
  rig.backend.keptVolumes.push({ name, id: 'used', child: 'n1', instance: null, createdAtMs: 0 });
  expect((await apply({ db: database('pgdata') })).stderr).toContain(`data stays in ${name}`);
  expect((await apply({ db: database('data') })).code).toBe(0);
});

test.each([
  [{ replicas: undefined }, 'web runs per-site, and would stop'],
  [{ uses: [{ service: 'bd' }] }, 'web would use the service bd, which does not exist'],
  [{ replicas: 0 }, ''],
  [{ uses: [{ service: 'db' }, { service: 'cache' }] }, ''],
])('changing a per-site service with %j asks: %s', async (change, fact) => {
  const fields = { replicas: 'per-site', uses: [{ service: 'db' }] };
  const spec = serviceSpecSchema.parse({ runtime: 'process', command: ['web'], ...fields });
  rig.backend.putService(serviceView({ name: 'db' }));
  rig.backend.putService(serviceView({ spec }));
  const metadata = { name: 'web' };
  const service = {
    apiVersion: 'tendril/v1',
    kind: 'Service',
    metadata,
    spec: { ...spec, ...change },
  };
  const { code, stderr } = await rig.run('apply -f -', { stdin: JSON.stringify(service) });
  expect(stderr).toContain(fact);
  expect(code === 0, stderr).toBe(fact === '');
});

function mountPart(source: string, target: string, subpath: string) {
  return { type: 'volume', source, target, volume: { subpath } };
}

test('a missing variable suggests --per-site, unless the flag is given', async () => {
  const services = { web: { image: `web:\${TAG:?}` } };
  expect((await apply(services)).stderr).toMatch(/needs the variable TAG.*add --per-site/);
  expect((await apply(services, '--per-site')).stderr).not.toContain('add --per-site');
});
