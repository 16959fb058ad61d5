/** One service as a container on one node and as a virtual machine on another (ADR 0035). */
import { createHash } from 'node:crypto';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { type DockerRig, startDockerRig } from '../../rig/docker.ts';
import { LINUX_COMMAND_LINE, LINUX_MEMORY, linuxGuest } from '../../rig/guests.ts';

let engine: DockerRig;
let site: Deployment;

beforeAll(async () => {
  engine = await startDockerRig();
  site = await startDeployment({ clusters: { gate: 0 }, env: { DOCKER_HOST: engine.dockerHost } });
  await site.addNode('docker', 'gate');
  site.env.DOCKER_HOST = `unix://${join(site.directory, 'no-engine')}`;
  await site.addNode('qemu', 'gate');
});

afterAll(async () => {
  await site?.close();
  await engine?.stop();
});

const MANIFEST = `
apiVersion: tendril/v1
kind: Service
metadata: { name: web }
spec:
  replicas: 2
  env: { GREETING: hello }
  ports: [{ containerPort: 80 }]
  resources: { cpu: 1.5, memory: ${LINUX_MEMORY} }
  stopGrace: 0
  variants:
    - runtime: container
      image: tendril-test/web:1
      command: [sh, -c, 'echo $GREETING container > index.html; exec httpd -f']
    - { runtime: vm, kernel: kernel, initrd: initrd, commandLine: ${LINUX_COMMAND_LINE} }
`;

async function tendril(...words: readonly string[]): Promise<string> {
  const run = await site.cli('--context', 'root', ...words);
  expect(run.exitCode, run.stderr).toBe(0);
  return run.stdout;
}

async function hasBlob(node: string, file: string): Promise<boolean> {
  const hash = createHash('sha256').update(await readFile(file));
  const suffix = hash.digest('hex').slice(-32);
  const names = await readdir(site.node(node).directory, { recursive: true });
  return names.some((name) => name.endsWith(suffix));
}

test('each node runs the variant that it can, and fetches only its artifacts', async () => {
  await engine.makeBusyboxImage('tendril-test/web:1');
  const serve = 'echo $GREETING guest > /www/index.html; httpd -p 80 -h /www';
  const guest = linuxGuest(join(site.directory, 'initrd'), serve);
  for (const [name, file] of Object.entries(guest)) await tendril('artifact', 'put', name, file);
  await writeFile(join(site.directory, 'web.yaml'), MANIFEST);
  await tendril('apply', '-f', 'web.yaml');

  const answers = (await site.running('root', 'web', 2, 90_000)).map(async (instance) => {
    const page = await fetch(`http://127.0.0.1:${instance.endpoints[0]?.port}`);
    return `${instance.node} ${instance.variant}: ${await page.text()}`;
  });
  expect((await Promise.all(answers)).sort()).toEqual([
    'gate/docker container: hello container\n',
    'gate/qemu vm: hello guest\n',
  ]);
  expect(await hasBlob('qemu', guest.kernel)).toBe(true);
  expect(await hasBlob('docker', guest.kernel)).toBe(false);
  expect(await tendril('describe', 'service', 'web')).toMatch(/web-\d +RUNNING +gate +qemu .* vm /);
  expect(await tendril('--site', 'gate', 'get', 'services')).toContain('container,vm');
});
