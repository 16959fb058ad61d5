/** A per-site container whose host folder is on a second disk, with Docker (ADR 0030). */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import { type DockerRig, startDockerRig } from '../rig/docker.ts';

const IMAGE = 'tendril-test/folders:1';
const BOUND_MS = 60_000;
let engine: DockerRig;
let site: Deployment;
let ulm: Awaited<ReturnType<Deployment['addOrchestrator']>>;
let isMounted = false;

const pathOf = (name: string) => join(site.directory, name);
const cli = (...words: string[]) => site.cli('--context', 'root', ...words);
const containers = async () => (await engine.docker('ps', '-q')).trim();

function setMounted(wanted: boolean): void {
  if (wanted) execFileSync('mount', ['--bind', pathOf('disk'), pathOf('my ssd')]);
  else execFileSync('umount', ['--lazy', pathOf('my ssd')]);
  isMounted = wanted;
}

async function apply(more: object = {}, ...flags: string[]): Promise<void> {
  const spec = {
    runtime: 'container',
    image: IMAGE,
    command: ['sh', '-c', 'printf x >> /data/starts; exec sleep 600'],
    replicas: 'per-site',
    mounts: [{ source: pathOf('my ssd/db'), target: '/data' }],
    stopGrace: '100ms',
    restart: { backoff: '50ms', maxBackoff: '200ms' },
    update: { provenAfter: '0s', deadline: '20s' },
    ...more,
  };
  const manifest = { apiVersion: 'tendril/v1', kind: 'Service', metadata: { name: 'db' }, spec };
  writeFileSync(pathOf('db.yaml'), JSON.stringify(manifest));
  const { exitCode, stderr } = await cli('apply', '-f', 'db.yaml', ...flags);
  expect(exitCode, stderr).toBe(0);
}

function untilStarted(count: number): Promise<unknown> {
  const hasStarted = () => readFileSync(pathOf('my ssd/db/starts'), 'utf8') === 'x'.repeat(count);
  return site.until(`the folder has seen ${count} starts`, hasStarted, BOUND_MS);
}

function untilShown(words: readonly string[], pattern: RegExp): Promise<unknown> {
  const isShown = async () => pattern.test((await cli(...words)).stdout);
  return site.until(`${words.join(' ')} shows ${pattern}`, isShown, BOUND_MS);
}

async function rebootWithoutDisk(strayFiles: readonly string[] = []): Promise<void> {
  await ulm.powerCut();
  await engine.docker('kill', await containers());
  setMounted(false);
  for (const name of strayFiles) writeFileSync(pathOf(`my ssd/db/${name}`), '');
  await ulm.start();
  const saysWhy = async () =>
    (await site.api('ulm').instances()).some(({ reason }) => reason.includes('nothing is mounted'));
  await site.until('the site says why db waits', saysWhy, BOUND_MS);
  expect(readdirSync(pathOf('my ssd/db'))).toEqual(strayFiles);
}

beforeAll(async () => {
  engine = await startDockerRig({ own: true });
  await engine.makeBusyboxImage(IMAGE);
  site = await startDeployment({ wires: true, env: { DOCKER_HOST: engine.dockerHost } });
  ulm = await site.addOrchestrator('ulm', 'root', true);
  for (const folder of ['disk/db', 'my ssd/db']) mkdirSync(pathOf(folder), { recursive: true });
  setMounted(true);
  await apply();
  await untilStarted(1);
});

afterAll(async () => {
  if (isMounted) setMounted(false);
  await site?.close();
  await engine?.stop();
});

test('an update with a misspelt folder or device does not stop the container', async () => {
  await untilShown(['get', 'services'], /db +RUNNING/);
  const first = await containers();
  await apply({ mounts: [{ source: pathOf('my ssd/bd'), target: '/data' }] }, '--yes');
  await untilShown(['--site', 'ulm', 'get', 'instances', '-o', 'wide'], /volume accept-loss/);
  await apply({ devices: [{ source: '/dev/ttyUSB77' }] });
  await untilShown(['history', 'db'], /^3 +failed/m);
  await untilShown(['get', 'services'], /db +RUNNING/);
  expect(await containers()).toBe(first);
});

test('an offline site waits for its disk, and starts when the disk is mounted', async () => {
  const record = join(ulm.directory, 'documents/volumes.json');
  const hasSeenFiles = () => readFileSync(record, 'utf8').includes('filesAt');
  await site.until('the node has seen the files', hasSeenFiles, BOUND_MS);
  site.wire('ulm').refuse();
  await rebootWithoutDisk();
  setMounted(true);
  await untilStarted(2);
  site.wire('ulm').heal();
});

test('the root shows the missing folder despite stray files, and an operator can accept its loss', async () => {
  await rebootWithoutDisk(['stray']);
  await untilShown(['get', 'volumes'], /db\/host-folders .*missing/);
  expect(await cli('volume', 'accept-loss', 'db/host-folders')).toMatchObject({ exitCode: 0 });
  await untilStarted(1);
  await untilShown(['get', 'volumes'], /db\/host-folders .*ok/);
  expect(readdirSync(pathOf('my ssd/db'))).toEqual(['starts', 'stray']);
});
