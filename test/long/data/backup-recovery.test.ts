/** What operators see of backups, and how data returns after a rollback or the loss of a box. */
import { execFileSync } from 'node:child_process';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { findAccessibilityProblems, TestBrowser } from '../../rig/browser.ts';
import { loadImage } from '../../rig/debian-image.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { type DockerRig, startDockerRig } from '../../rig/docker.ts';
import { buildPostgresImage, POSTGRES_DATA } from '../../rig/postgres-image.ts';
import { RunningCli } from '../../rig/running-cli.ts';

const BOUND_MS = 180_000;
const PROJECTS = ['host', 'relative', 'image', 'stale'];
let engine: DockerRig;
let edge: Deployment;
let image: string;

beforeAll(async () => {
  engine = await startDockerRig({ own: true });
  image = await loadImage(engine, await buildPostgresImage());
  edge = await startDeployment({ env: { DOCKER_HOST: engine.dockerHost } });
  await edge.addOrchestrator('ulm', 'root', true);
}, 600_000);

afterAll(async () => {
  await edge?.close();
  await engine?.stop();
});

async function tendril(words: string, succeeds = true): Promise<string> {
  const { exitCode, stderr, stdout } = await edge.cli('--context', 'root', ...words.split(' '));
  expect(exitCode === 0, stderr).toBe(succeeds);
  return stdout + stderr;
}

const untilShown = (words: string, pattern: RegExp) =>
  edge.until(`${words} shows ${pattern}`, async () => pattern.test(await tendril(words)), BOUND_MS);
const shell = (script: string, cwd = edge.directory) =>
  execFileSync('sh', ['-ec', script], { cwd });
const findContainer = (project: string) =>
  engine.docker('ps', '-q', '--filter', `label=tendril.service=${project}-db`);

/** Each project keeps its data in one kind of folder, and logs there which releases have run. */
async function apply(project: string, release: string): Promise<string> {
  const source = { host: join(edge.directory, 'srv'), relative: './data' }[project];
  const script = `echo ${release} >>${POSTGRES_DATA}/log; [ ${release} != bad ] && exec sleep 9999`;
  const db = {
    image,
    user: '0',
    entrypoint: ['sh', '-c', script],
    volumes: source ? [`${source}:${POSTGRES_DATA}`] : [],
    restart: 'always',
    stop_grace_period: '1s',
    'x-tendril': { update: { provenAfter: '5s' } },
  };
  const helper = {
    ...db,
    entrypoint: ['sleep', '9999'],
    environment: { release },
    volumes: [],
    tmpfs: [POSTGRES_DATA],
  };
  const services = {
    db,
    ...(project === 'relative' && { web: helper }),
    ...(release !== '1' && { added: helper }),
  };
  const restoreIfMissing = { maxAge: project === 'stale' ? '1s' : '1h' };
  const backup = { beforeUpdate: true, hostFolders: true, keep: 1, restoreIfMissing };
  await writeFile(
    join(edge.directory, 'compose.yaml'),
    JSON.stringify({ services, 'x-tendril': { backup } }),
  );
  return tendril(`apply -f compose.yaml -p ${project} --per-site --wait --yes`, release !== 'bad');
}

async function readLog(project: string): Promise<string> {
  const read = async () =>
    engine.docker('exec', await findContainer(project), 'cat', `${POSTGRES_DATA}/log`);
  return (await edge.until(`${project} runs`, read, BOUND_MS)).replaceAll('\n', ' ');
}

test('each kind of folder has a size and a last copy, also in the dashboard', async () => {
  await mkdir(join(edge.directory, 'srv'));
  for (const project of PROJECTS) await apply(project, '1');
  await untilShown('get volumes', /(.* \d+Ki +pending\n){4}/);
  for (const project of PROJECTS) await tendril(`volume snapshot ${project}`);
  await untilShown('get volumes', /(.* \d+Ki +\d\w+\n){4}/);
  expect(await tendril('get volumes')).not.toMatch(/.{81}/);

  const browser = await TestBrowser.start();
  const proxy = RunningCli.start(edge, '--context', 'root', 'dashboard');
  onTestFinished(() => {
    proxy.child.kill();
    return browser.close();
  });
  const page = await browser.newPage();
  await page.goto((await proxy.shows(/http:\S+#code=\S+(?=\n)/))[0]);
  await page.getByRole('link', { name: 'Volumes' }).click();
  await page
    .getByRole('row', { name: /host-folders ulm backed up \d+Ki/ })
    .getByRole('link')
    .click();
  await page.getByRole('row', { name: /manual local, store/ }).waitFor();
  expect(await findAccessibilityProblems(page)).toEqual([]);
}, 600_000);

test('a rollback offers the snapshot from before the update, and does not restore it', async () => {
  const findOffer = (output: string) => /tendril (.*volume restore .*?) +#/.exec(output)?.[1];
  const automatic = findOffer(await apply('relative', 'bad'));
  await edge.until(
    'release 1 is back',
    async () => /bad 1$/.test(await readLog('relative')),
    BOUND_MS,
  );
  for (const target of ['relative', 'service relative-db'])
    expect(await tendril(`describe ${target}`)).toContain(`tendril ${automatic}`);
  await tendril(`${findOffer(await tendril('--site ulm describe relative'))} --yes`);
  expect(await readLog('relative')).toBe('1 1');

  await apply('relative', '2');
  await untilShown('history relative --site ulm', /^3 +current/m);
  expect(findOffer(await tendril('describe relative'))).toBeUndefined();
  const manual = findOffer(await tendril('rollback relative --wait'));
  expect(await readLog('relative')).toBe('1 1 2 1');
  await tendril(`${manual} --yes`);
  expect(await readLog('relative')).toBe('1 1 1');
}, 600_000);

test('backups/no-silent-fallback: a replacement box restores recent backups into empty folders', async () => {
  const { directory } = edge.node('ulm');
  await edge.node('ulm').powerCut();
  for (const id of (await engine.docker('ps', '-aq')).split('\n').filter(Boolean))
    await engine.docker('rm', '-f', id);
  await rm(directory, { recursive: true });
  shell('rm srv/log; touch srv/stray');
  await tendril('site replace ulm --yes');
  await edge.addOrchestrator('ulm', 'root', true);

  for (const project of ['relative', 'image']) expect(await readLog(project)).toBe('1 1');
  await untilShown('events --site ulm', /the node has data in \S+srv/);
  await untilShown('events --site ulm', /the latest backup is older than 1s/);
  expect(await findContainer('host')).toBe('');
  shell('rm srv/stray');
  expect(await readLog('host')).toBe('1 1');
  await untilShown('get volumes', /host-folders .* ok /);
  expect(await findContainer('stale')).toBe('');
}, 600_000);

test('a version that was applied while its data was missing is the target of a rollback', async () => {
  const applied = apply('stale', '2');
  await untilShown('--site ulm get services', /stale-added/);
  await Promise.all([applied, tendril('volume restore stale --on ulm --yes')]);
  await untilShown('history stale', /^2 +current/m);
  await apply('stale', 'bad');
  await edge.until(
    'release 2 is back',
    async () => /bad 2$/.test(await readLog('stale')),
    BOUND_MS,
  );
}, 600_000);

test('a snapshot that fails its verification raises an alert, and is no good copy', async () => {
  for (const node of ['root', 'ulm'])
    shell(
      "find . -type f -path '*backup*/image*/data/*' -exec truncate -s 50 {} +",
      edge.node(node).directory,
    );
  await tendril('volume verify image', false);
  await untilShown('get volumes', /image-db.* none, unprotected/);
  await untilShown('status', /application image failed a backup verification at ulm/);
}, 600_000);
