/**
 * Maintenance and updates at a site, with Docker and a registry: the running container stays until
 * its successor's image is on the node. test/sim/staging.test.ts has the combinations.
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import { type DockerRig, startDockerRig } from '../rig/docker.ts';
import { type RegistryRig, startRegistryRig } from '../rig/registry.ts';

const FIRST = 'tendril-test/first:1';
let engine: DockerRig;
let registry: RegistryRig;
let site: Deployment;
let firstContainer = '';

const cli = (...words: string[]) => site.cli('--context', 'root', ...words);
const containers = async () => (await engine.docker('ps', '--format', '{{.ID}} {{.Image}}')).trim();

async function apply(image: string, directPull = false): Promise<void> {
  const spec = {
    runtime: 'container',
    image,
    directPull,
    command: ['sh', '-c', 'echo start >> /data/starts; exec sleep 600'],
    replicas: 'per-site',
    volumes: [{ name: 'data', path: '/data' }],
    stopGrace: '100ms',
    restart: { backoff: '50ms', maxBackoff: '200ms' },
    update: { provenAfter: '0s' },
  };
  const manifest = { apiVersion: 'tendril/v1', kind: 'Service', metadata: { name: 'db' }, spec };
  await writeFile(join(site.directory, 'db.yaml'), JSON.stringify(manifest));
  const { exitCode, stderr } = await cli('apply', '-f', 'db.yaml');
  expect(exitCode, stderr).toBe(0);
}

function untilShown(words: readonly string[], pattern: RegExp): Promise<unknown> {
  const isShown = async () => pattern.test((await cli(...words)).stdout);
  return site.until(`${words.join(' ')} shows ${pattern}`, isShown, 60_000);
}

beforeAll(async () => {
  [engine, registry] = await Promise.all([startDockerRig({ own: true }), startRegistryRig()]);
  site = await startDeployment({ clusters: { ulm: 1 }, env: { DOCKER_HOST: engine.dockerHost } });
  await engine.makeBusyboxImage(FIRST, 'first');
  await apply(FIRST);
  await untilShown(['get', 'services'], /db +RUNNING/);
  firstContainer = await containers();
  expect(firstContainer).toContain(FIRST);
});

afterAll(async () => {
  await site?.close();
  await registry?.stop();
  await engine?.stop();
});

test('an image that a node cannot pull is rolled back without stopping the container', async () => {
  await apply(`${registry.repository}:typo`, true);
  await untilShown(['history', 'db'], /^2 +failed/m);
  await untilShown(['get', 'services'], /db +RUNNING/);
  expect(await containers()).toBe(firstContainer);
});

test('a cordon defers an update, and the container serves until the image has arrived', async () => {
  expect((await cli('node', 'cordon', 'ulm/ulm-1')).exitCode).toBe(0);
  registry.holdLayers(true);
  await apply(`${registry.repository}:1`);
  await untilShown(['get', 'services', '-o', 'json'], /ulm-1 is cordoned/);
  expect(await containers()).toBe(firstContainer);

  expect((await cli('node', 'uncordon', 'ulm/ulm-1')).exitCode).toBe(0);
  await site.until('the pull begins', () => registry.layerRequests() > 0, 60_000);
  await untilShown(['get', 'services', '-o', 'json'], /pulling/);
  expect(await containers()).toBe(firstContainer);

  registry.holdLayers(false);
  await untilShown(['get', 'services'], /db +RUNNING/);
  expect(await containers()).toMatch(/^\w+ \S+$/);
  expect((await cli('exec', 'db', '--', 'cat', '/etc/release')).stdout).toBe('from the registry\n');
  expect((await cli('exec', 'db', '--', 'cat', '/data/starts')).stdout).toBe('start\nstart\n');
});
