/** Backups of a per-site Compose project, whose Postgres has its data in the image's `VOLUME`. */
import { execFileSync } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { loadImage } from '../../rig/debian-image.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { type DockerRig, startDockerRig } from '../../rig/docker.ts';
import { buildPostgresImage, POSTGRES_DATA } from '../../rig/postgres-image.ts';

const BOUND_MS = 150_000;
let engine: DockerRig;
let edge: Deployment;
let image: string;

beforeAll(async () => {
  engine = await startDockerRig({ own: true });
  image = await loadImage(engine, await buildPostgresImage());
  edge = await startDeployment({ wires: true, env: { DOCKER_HOST: engine.dockerHost } });
  await edge.addOrchestrator('ulm', 'root', true);
});

afterAll(async () => {
  await edge?.close();
  await engine?.stop();
});

async function tendril(words: string): Promise<string> {
  const { exitCode, stderr, stdout } = await edge.cli('--context', 'root', ...words.split(' '));
  expect(exitCode, stderr).toBe(0);
  return stdout + stderr;
}

async function apply(release: string, backup: object, ...flags: string[]): Promise<void> {
  const command = ['sh', '-c', `psql -U postgres -Atc 'table sales' >${POSTGRES_DATA}/dump`];
  const environment = { POSTGRES_HOST_AUTH_METHOD: 'trust', RELEASE: release };
  const own = { backup: { command }, update: { provenAfter: '1s' } };
  const services = { db: { image, environment, restart: 'always', 'x-tendril': own } };
  const project = { services, 'x-tendril': { backup } };
  await writeFile(join(edge.directory, 'compose.yaml'), JSON.stringify(project));
  await tendril(['apply -f compose.yaml -p shop --per-site --wait', ...flags].join(' '));
}

function query(sql: string): Promise<string> {
  const ask = async () => {
    const id = await engine.docker('ps', '-q', '--filter', 'label=tendril.service=shop-db');
    return engine.docker('exec', id, 'psql', '-U', 'postgres', '-qAtc', sql);
  };
  return edge.until('Postgres responds', ask, 60_000);
}

test('an offline site follows its schedule, and snapshots undo an update and outlast damage', async () => {
  const folder = join(edge.node('ulm').directory, 'backups/shop.1');
  await apply('1', { schedule: '* * * * *' });
  edge.wire('ulm').refuse();
  await query('create table sales as select 1 as id; select 1');
  const isTaken = async () =>
    (await readFile(join(folder, 'index.json'), 'utf8')).includes('"trigger":"schedule"');
  await edge.until('the offline site takes a snapshot', isTaken, BOUND_MS);
  edge.wire('ulm').heal();
  const isCopied = async () => (await edge.api('root').volumes())[0]?.backup?.copiedAtMs;
  await edge.until('the root has a copy', isCopied, BOUND_MS);
  expect(await query("select trim(pg_read_file('dump'), E'\\n')")).toBe('1');
  const findSnapshot = async (pattern: string) =>
    new RegExp(`^(\\w+) .*${pattern}`, 'm').exec(await tendril('volume snapshots shop'))?.[1];
  const copied = await findSnapshot('local,store');

  await query('insert into sales values (2) returning id');
  await apply('2', { beforeUpdate: true }); // the schedule returns to the default
  await query('drop table sales; select 1');
  await tendril(`volume restore shop ${await findSnapshot('before-update')} --yes`);
  expect(await query('select count(*) from sales')).toBe('2');
  await tendril(`volume verify shop ${copied}`);

  execFileSync('sh', ['-c', 'truncate -s 100 */data/*/*'], { cwd: folder });
  expect(await tendril(`volume restore shop ${copied} --yes`)).toContain('a copy is used');
  expect(await query('select count(*) from sales')).toBe('1');
}, 600_000);

test('a site restores its own snapshots while its uplink drops packets', async () => {
  await apply('2', {});
  await query('create table orders as select 7 as id; select 1');
  await tendril('volume snapshot shop');
  edge.wire('ulm').stall();
  onTestFinished(() => edge.wire('ulm').heal());
  const restore = async () => {
    await query('drop table orders; select 1');
    const run = await edge.cli('--context', 'ulm', 'volume', 'restore', 'shop', '--yes');
    expect(run.exitCode, run.stderr).toBe(0);
    expect(run.stderr).toMatch(/may be incomplete: backup store: .*no\s+response\s+in\s+time/s);
    expect(await query('table orders')).toBe('7');
    const unlisted = await edge.cli(...'--context ulm volume restore shop 0badc0de'.split(' '));
    expect(unlisted.stderr).toContain('a place that did not respond');
  };
  const untilConnected = (wanted: boolean) =>
    edge.until(
      `the uplink is ${wanted ? 'up' : 'down'}`,
      async () => (await edge.api('ulm').status()).parent?.connected === wanted,
      BOUND_MS,
    );
  // The site may not have noticed the outage yet.
  const [list] = await Promise.all([edge.cli('--context', 'ulm', 'backup', 'list'), restore()]);
  expect(list.stderr).toMatch(/backup store: .*no\s+response\s+in\s+time/s);
  await untilConnected(false);
  await restore();
  edge.wire('ulm').heal();
  await untilConnected(true);
}, 600_000);

test('a snapshot has single host files and read-only volumes', async () => {
  const sh = (script: string) =>
    execFileSync('sh', ['-ec', script], { cwd: edge.directory, encoding: 'utf8' });
  const [file, prices] = ['srv/till.db', 'ulm/volumes/kiosk.1/prices/list'];
  sh(`mkdir srv; echo sold >${file}; chown 17 ${file}; chmod 640 ${file}`);
  const till = {
    image,
    entrypoint: ['sleep', '9999'],
    stop_signal: 'SIGKILL',
    restart: 'always',
    volumes: [`${edge.directory}/${file}:/till.db`, 'prices:/prices:ro'],
  };
  const settings = { backup: { hostFolders: true } };
  const project = { services: { till }, volumes: { prices: {} }, 'x-tendril': settings };
  await writeFile(join(edge.directory, 'compose.yaml'), JSON.stringify(project));
  await tendril('apply -f compose.yaml -p kiosk --per-site --wait --yes');
  sh(`echo cheap >${prices}`);
  await tendril('volume snapshot kiosk');
  for (const damage of [`echo overwritten | tee ${file} ${prices}`, `rm -r srv ${prices}`]) {
    sh(damage);
    expect(await tendril('volume restore kiosk --yes')).not.toContain('warning');
    expect(sh(`cat ${file} ${prices}; stat -c %u:%a ${file}`)).toBe('sold\ncheap\n17:640\n');
  }

  sh(`echo private >other; ln -sf ../other ${file}`);
  for (const [words, problem] of [
    ['snapshot kiosk', 'A volume is missing'],
    ['restore kiosk --yes --discard-current', 'is a file only in the new data'],
  ] as const) {
    const { exitCode, stderr } = await edge.cli('--context', 'root', 'volume', ...words.split(' '));
    expect(exitCode).not.toBe(0);
    expect(stderr).toContain(problem);
  }
  expect(sh('cat other')).toBe('private\n');
}, 600_000);
