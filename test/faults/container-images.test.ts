/**
 * Images from a private registry and from a push, and what containers use of their node:
 * through root, cluster and node. test/conformance/container-engine.ts has the single cases.
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import { type DockerRig, startDockerRig } from '../rig/docker.ts';
import { type RegistryRig, startRegistryRig } from '../rig/registry.ts';

const SAVED = 'tendril-test/saved:1';
let engine: DockerRig;
let registry: RegistryRig;
let site: Deployment;

beforeAll(async () => {
  [engine, registry] = await Promise.all([startDockerRig({ own: true }), startRegistryRig()]);
  site = await startDeployment({ clusters: { ulm: 1 }, env: { DOCKER_HOST: engine.dockerHost } });
});

afterAll(async () => {
  await site?.close();
  await registry?.stop();
  await engine?.stop();
});

const cli = (...words: string[]) => site.cli('--context', 'root', ...words);

function resource(kind: string, name: string, spec: object): string {
  return JSON.stringify({ apiVersion: 'tendril/v1', kind, metadata: { name }, spec });
}

function service(name: string, script: string, fields: object): string {
  const spec = { runtime: 'container', command: ['sh', '-c', script], stopGrace: '100ms' };
  return resource('Service', name, { ...spec, ...fields });
}

async function apply(...resources: string[]): Promise<void> {
  await writeFile(join(site.directory, 'all.yaml'), resources.join('\n---\n'));
  const { exitCode, stderr } = await cli('apply', '-f', 'all.yaml');
  expect(exitCode, stderr).toBe(0);
}

function untilReason(name: string, reason: RegExp): Promise<unknown> {
  const hasReason = async () =>
    (await site.api('root').instances(name)).some((one) => reason.test(one.reason ?? ''));
  return site.until(`${name} says ${reason}`, hasReason, 30_000);
}

test('containers come from a private registry and a push, while others say what they lack', async () => {
  await engine.makeBusyboxImage(SAVED, 'from the push');
  expect((await cli('image', 'push', SAVED)).exitCode).toBe(0);
  await engine.docker('rmi', SAVED);
  registry.requireLogin('ada:tiger');
  registry.holdLayers(true);
  const login = (password: string) =>
    resource('Secret', 'login', { data: { username: 'ada', password } });
  const saved = { image: SAVED };
  const report = [
    ...['cat /etc/release', 'wget -q -O - http://store/release', 'head -c 1 /dev/meter | wc -c'],
    ...['grep -c "tmpfs /scratch" /proc/mounts', 'grep CapEff /proc/self/status'],
  ];
  await apply(
    login('lion'),
    service('store', 'exec httpd -f -p $PORT -h /etc', {
      image: `${registry.repository}:1`,
      imageLogin: 'login',
      directPull: true,
      hostNetwork: true,
      ports: [{ reach: 'services' }],
      health: { readiness: { http: { path: '/release' } } },
    }),
    service('meter', `while sleep 0.2; do echo $(${report.join('; ')}); done`, {
      ...saved,
      hostNetwork: true,
      uses: [{ service: 'store' }],
      devices: [{ source: '/dev/zero', target: '/dev/meter' }],
      tmpfs: [{ path: '/scratch' }],
      capabilities: { drop: ['ALL'] },
    }),
    service('serial', 'true', { ...saved, devices: [{ source: '/dev/ttyUSB77' }] }),
  );
  await untilReason('store', /The registry denied access to the image: .*check its imageLogin/);
  await untilReason('serial', /device \/dev\/ttyUSB77: no such file/);
  await site.running('root', 'meter', 1);
  expect((await cli('image', 'delete', SAVED)).stderr).toContain('meter');

  const slow = { image: `${registry.repository}:1`, imageLogin: 'login' };
  await apply(login('tiger'), service('slow', 'sleep 1000000', slow));
  await untilReason('slow', /^pulling image/);
  registry.holdLayers(false);
  const expected = 'from the push from the registry 1 1 CapEff: 0000000000000000\n';
  const hasRead = async () => (await cli('logs', 'meter')).stdout.includes(expected);
  await site.until('meter has read from store', hasRead, 30_000);
  await site.running('root', 'slow', 1, 30_000);
});
