/** Restoring the files of a service at one of two one-box sites, with a container and a process. */
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import { type DockerRig, startDockerRig } from '../rig/docker.ts';

const IMAGE = 'tendril-test/stopped:1';
/** Like a database, it reads its file at the start and overwrites it when it exits. */
const SCRIPT = `echo "read $(cat data/state 2> /dev/null)"
trap 'echo live > data/state; exit' TERM; sleep 600 & wait`;
const PROGRAMS = {
  db: { runtime: 'container', image: IMAGE, volumes: [{ name: 'data', path: '/data' }] },
  queue: { runtime: 'process', volumes: [{ name: 'data', path: 'data' }] },
};

let engine: DockerRig;
let site: Deployment;

async function succeed(...words: string[]): Promise<string> {
  const { exitCode, stderr, stdout } = await site.cli('--context', 'root', ...words);
  expect(exitCode, stderr).toBe(0);
  return stdout;
}

beforeAll(async () => {
  engine = await startDockerRig();
  await engine.makeBusyboxImage(IMAGE);
  site = await startDeployment({ env: { DOCKER_HOST: engine.dockerHost } });
  for (const name of ['graz', 'ulm']) await site.addOrchestrator(name, 'root', true);
  const common = { command: ['sh', '-c', SCRIPT], replicas: 'per-site' };
  const manifests = Object.entries(PROGRAMS).map(([name, program]) => {
    const spec = { ...common, ...program };
    return JSON.stringify({ apiVersion: 'tendril/v1', kind: 'Service', metadata: { name }, spec });
  });
  await writeFile(join(site.directory, 'shop.yaml'), manifests.join('\n---\n'));
  await mkdir(join(site.directory, 'backup'));
  await writeFile(join(site.directory, 'backup/state'), 'restored');
  await succeed('apply', '-f', 'shop.yaml');
  for (const name of Object.keys(PROGRAMS)) await site.running('root', name, 2);
}, 240_000);
afterAll(async () => {
  await site?.close();
  await engine?.stop();
});

test('files that are copied into a stopped service are there when it starts', async () => {
  const names = Object.keys(PROGRAMS);
  const each = (...words: string[]) =>
    Promise.all(names.map((name) => succeed(...words.map((word) => word.replace('NAME', name)))));
  const ambiguous = await site.cli('--context', 'root', 'exec', 'db', '--', 'true');
  expect(ambiguous.stderr).toContain('choose one with --site: graz, ulm');
  await each('stop', 'NAME', '--site', 'ulm');
  const haveStopped = async () =>
    (await site.api('ulm').instances()).every(({ state }) => state === 'STOPPED');
  await site.until('the services have stopped', haveStopped, 60_000);
  await each('cp', '--site', 'ulm', 'NAME:data', 'NAME-copy');

  await site.cluster('ulm').powerCut();
  await site.cluster('ulm').start();
  const isStopped = async () => {
    const atSite = await site.api('ulm').instances();
    const atRoot = (await site.api('root').instances()).filter(({ child }) => child === 'ulm');
    const { state } = await site.api('root').child('cluster', 'ulm');
    return state === 'ready' && [...atSite, ...atRoot].every((one) => one.state === 'STOPPED');
  };
  await site.until('ulm is back, and its services are still stopped', isStopped, 60_000);
  expect(await succeed('get', 'services')).toMatch(/^db +RUNNING +1\/2 .*ulm: stopped by token/m);

  await each('cp', '--site', 'ulm', 'backup/.', 'NAME:data');
  await each('start', 'NAME', '--site', 'ulm', '--wait');
  for (const logs of await each('logs', 'NAME', '--tail', '1')) {
    expect(logs).toMatch(/^graz\/\S+ +\| read $/m);
    expect(logs).toMatch(/^ulm\/\S+ +\| read restored$/m);
  }
  expect(await succeed('--site', 'ulm', 'audit', 'list')).toMatch(/stop.*db.*start.*db/s);
  expect(await succeed('audit', 'list')).toMatch(/stop.*db.*site: ulm.*start.*db.*site: ulm/s);
  expect(await succeed('logs', '--node', 'ulm/ulm')).toMatch(/Z info {2}up name=ulm/);
}, 240_000);
