/**
 * The commands for a Compose project. test/long/releases/applications.test.ts runs them with
 * Docker.
 */

import { mkdir, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { CliRig } from '../../../cli/testing/cli-rig.ts';
import { StagedNode } from '../../../cli/testing/staged-node.ts';
import { childView, eventView, instanceView, serviceView } from '../../../cli/testing/views.ts';
import { must } from '../../../core/base/assert.ts';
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
  const node = new StagedNode(rig.backend, 'n1');
  for (const service of ['shop-db', 'shop-my-web']) {
    rig.backend.putService(serviceView({ name: service, application: 'shop' }));
    rig.backend.stageInstance(instanceView({ id: `${service}-1`, service, child: 'n1' }));
    node.running.set(`${service}-1`, [[1, 'ready']]);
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

test('a missing variable suggests --per-site, unless the flag is given', async () => {
  const services = { web: { image: `web:\${TAG:?}` } };
  expect((await apply(services)).stderr).toMatch(/needs the variable TAG.*add --per-site/);
  expect((await apply(services, '--per-site')).stderr).not.toContain('add --per-site');
});
