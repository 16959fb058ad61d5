/** Tasks that use the Postgres and the volumes of a per-site Compose project (ADR 0046). */
import { existsSync } from 'node:fs';
import { readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { loadImage } from '../../rig/debian-image.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { type DockerRig, startDockerRig } from '../../rig/docker.ts';
import { buildPostgresImage, POSTGRES_DATA } from '../../rig/postgres-image.ts';

const BOUND_MS = 90_000;
const SLOW = { timeout: 300_000 };
const DUMPS = { owner: 'shop', name: 'dumps', path: '/dumps' };
const USES = [{ service: 'shop-db' }];
const LOGIN = '-h shop-db -U postgres';
let engine: DockerRig;
let edge: Deployment;
let image: string;

const cli = (words: string, at = 'root') => edge.cli('--context', at, ...words.split(' '));
const dumpsAt = (node: string) => join(edge.node(node).directory, 'volumes/shop.1/dumps');
const read = (node: string, file: string) => readFile(join(dumpsAt(node), file), 'utf8');

async function tendril(words: string, at = 'root'): Promise<string> {
  const { exitCode, stderr, stdout } = await cli(words, at);
  expect(exitCode, stdout + stderr).toBe(0);
  return stdout + stderr;
}

async function writeManifest(kind: string, name: string, spec: object): Promise<string> {
  const manifest = { apiVersion: 'tendril/v1', kind, metadata: { name }, spec };
  await writeFile(join(edge.directory, 'manifest.yaml'), JSON.stringify(manifest));
  return 'apply -f manifest.yaml';
}

function writeTask(name: string, script: string, fields: object): Promise<string> {
  const program = { runtime: 'container', image, command: ['sh', '-ec', script], stopGrace: '1s' };
  return writeManifest('Task', name, { ...program, ...fields });
}

async function failureOf(words: string): Promise<string> {
  const { exitCode, stderr, stdout } = await cli(words);
  expect(exitCode).not.toBe(0);
  return stdout + stderr;
}

beforeAll(async () => {
  engine = await startDockerRig({ own: true });
  image = await loadImage(engine, await buildPostgresImage());
  edge = await startDeployment({ wires: true, env: { DOCKER_HOST: engine.dockerHost } });
  for (const site of ['ulm', 'jena']) await edge.addOrchestrator(site, 'root', true);
  const db = {
    image,
    environment: { POSTGRES_HOST_AUTH_METHOD: 'trust' },
    restart: 'always',
    ports: ['127.0.0.1::5432'],
    volumes: [`data:${POSTGRES_DATA}`, 'dumps:/dumps'],
    healthcheck: { test: 'pg_isready -h 127.0.0.1', interval: '2s', retries: 60 },
  };
  const project = { services: { db }, volumes: { data: {}, dumps: {} } };
  await writeFile(join(edge.directory, 'compose.yaml'), JSON.stringify(project));
  await tendril('apply -f compose.yaml -p shop --per-site --wait');
  await edge.addNode('empty', 'ulm');
}, SLOW.timeout);

afterAll(async () => {
  await edge?.close();
  await engine?.stop();
});

test('each site dumps its own database, also offline and across a restart', SLOW, async () => {
  for (const [site, node] of [
    ['ulm', 'empty'],
    ['jena', 'jena'],
  ]) {
    const script = `psql ${LOGIN} -c "create table sales as select 'sold in ${site}'"`;
    await tendril(await writeTask('sell', script, { uses: USES, select: `node=${node}` }));
    await tendril('task submit sell --follow');
  }
  const script = `cd /dumps; echo 1 >>began; until [ -e go ]; do sleep 0.2; done; pg_dump ${LOGIN} >new; mv new sql`;
  await tendril(
    await writeTask('dump', script, { uses: USES, volumes: [DUMPS], parallel: 'per-site' }),
  );
  const run = (await tendril('task submit dump')).trim();
  await edge.until('the task begins', () => read('ulm', 'began'), BOUND_MS);
  edge.wire('ulm').refuse();
  await edge.node('ulm').kill();
  await edge.node('ulm').start();
  const isReady = async () => (await tendril('get instances', 'ulm')).includes('RUNNING');
  await edge.until('the site is back', isReady, BOUND_MS);
  for (const site of ['ulm', 'jena']) {
    await writeFile(join(dumpsAt(site), 'go'), '');
    expect(await edge.until('a dump', () => read(site, 'sql'), BOUND_MS)).toContain(
      `sold in ${site}`,
    );
  }
  await tendril(await writeTask('own', `pg_dump ${LOGIN}`, { uses: USES }), 'ulm');
  expect(await tendril('task submit own --follow', 'ulm')).toContain('sold in ulm');
  edge.wire('ulm').heal();
  await tendril(`task wait ${run}`);
  expect(await read('ulm', 'began')).toBe('1\n');
  const listeners = join(edge.node('ulm').directory, 'documents/used-services.json');
  await edge.until(
    'no listener is left',
    async () => !(await readFile(listeners, 'utf8')).includes('task'),
    BOUND_MS,
  );
});

test('a read-only volume stays unchanged, and a missing one is not created', SLOW, async () => {
  const fields = { volumes: [{ ...DUMPS, readOnly: true }], select: 'site=jena' };
  await tendril(await writeTask('look', 'cat /dumps/sql; rm /dumps/sql', fields));
  const output = await failureOf('task submit look --follow');
  for (const text of ['sold in jena', 'Read-only']) expect(output).toContain(text);
  await rename(dumpsAt('jena'), join(edge.directory, 'away'));
  expect(await failureOf('task submit look --follow')).toContain('does not have shop.1/dumps');
  expect(existsSync(dumpsAt('jena'))).toBe(false);
  await rename(join(edge.directory, 'away'), dumpsAt('jena'));
});

test('tasks/own-scope-volumes: another namespace reaches no volume or service', SLOW, async () => {
  await tendril(await writeManifest('Namespace', 'other', {}));
  for (const parallel of [1, 'per-site']) {
    await tendril(`${await writeTask('spy', 'true', { volumes: [DUMPS], parallel })} -n other`);
    expect(await failureOf('task submit spy --follow -n other')).toContain('no node');
  }
  const apply = await writeTask('spy', 'true', { uses: [{ service: 'shop-db.default' }] });
  expect(await failureOf(`${apply} -n other`)).toContain('sharedWith');
  await tendril(`${await writeTask('spy', `pg_dump ${LOGIN}`, { uses: USES })} -n other`);
  expect(await failureOf('task submit spy --follow -n other')).toContain('pg_dump: error');
});

test('a snapshot freezes a task that writes, and a restore restarts it', SLOW, async () => {
  const script = `cd /dumps; [ ! -e log ] || exec touch again
trap 'echo 1 >thawed' CONT; while :; do echo 1 >>log; sleep 0.1 || true; done`;
  await tendril(await writeTask('write', script, { volumes: [DUMPS], select: 'site=ulm' }));
  const run = (await tendril('task submit write')).trim();
  await edge.until('the task writes', () => read('ulm', 'log'), BOUND_MS);
  await tendril('volume snapshot shop --on ulm');
  expect(await read('ulm', 'thawed')).toBe('1\n');
  await tendril('volume restore shop --on ulm --yes --discard-current');
  await tendril(`task wait ${run}`);
  expect(['again', 'thawed'].filter((one) => existsSync(join(dumpsAt('ulm'), one)))).toEqual([
    'again',
  ]);
});

test('a task follows a volume that moves, and none of its writes is lost', SLOW, async () => {
  const script = `cd /dumps; [ ! -e began-move ] || exec cp last followed
trap 'echo stopped >last; exit' INT TERM; echo 1 >began-move; while :; do sleep 0.1; done`;
  const fields = { volumes: [DUMPS], select: 'site=ulm', stopGrace: '30s' };
  await tendril(await writeTask('follow', script, fields));
  const run = (await tendril('task submit follow')).trim();
  await edge.until('the task begins', () => read('ulm', 'began-move'), BOUND_MS);
  const instance = /^(shop-db-\d+) .*ulm/m.exec(await tendril('get instances'))?.[1];
  await tendril(`migrate ${instance} --to ulm/empty`);
  await tendril(`task wait ${run}`);
  expect(await read('empty', 'followed')).toBe('stopped\n');
});
