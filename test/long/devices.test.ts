/** Devices of containers and tasks, across a restart of the node, and when they disappear. */
import { chmod, mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import { DeviceFiles } from '../rig/device-files.ts';
import { type DockerRig, startDockerRig } from '../rig/docker.ts';

const files = new DeviceFiles();
const resources = { devices: { lens: 1 } };
const READ = 'head -c 1 "$DEVICE_LENS" > /dev/null && echo "reads $DEVICE_LENS"';
let engine: DockerRig;
let site: Deployment;

beforeAll(async () => {
  engine = await startDockerRig();
  files.plug('gate-1');
  site = await startDeployment({
    clusters: { gate: 2 },
    env: { DOCKER_HOST: engine.dockerHost },
    flags: (name) => (name.startsWith('gate-') ? ['--device', `lens=${files.pathOf(name)}`] : []),
  });
});

afterAll(async () => {
  await site?.close();
  await engine?.stop();
  files.close();
});

async function apply(kind: string, spec: object): Promise<void> {
  const manifest = { apiVersion: 'tendril/v1', kind, metadata: { name: 'reader' }, spec };
  await writeFile(join(site.directory, 'reader.json'), JSON.stringify(manifest));
  const run = await site.cli('--context', 'root', 'apply', '-f', 'reader.json');
  expect(run.exitCode, run.stderr).toBe(0);
}

async function readsOn(node: string): Promise<void> {
  const hasRead = async () => {
    const [instance] = await site.api('root').instances('reader');
    if (instance?.state !== 'RUNNING' || instance.node !== `gate/${node}`) return false;
    const output = await site.output('root', instance.id).catch(() => '');
    return output.includes(`reads ${files.pathOf(node)}`);
  };
  await site.until(`reader has the device of ${node}`, hasRead, 60_000);
}

test('tasks take turns with the only device', async () => {
  const lock = join(site.directory, 'shared', 'lock');
  await mkdir(dirname(lock));
  await chmod(dirname(lock), 0o777);
  const script = `mkdir ${lock} && ${READ} && sleep 0.3 && rmdir ${lock}`;
  await apply('Task', { runtime: 'process', command: ['sh', '-c', script], resources });
  const runs = await Promise.all(
    [1, 2, 3].map(() => site.cli('--context', 'root', 'task', 'run', 'reader')),
  );
  for (const { exitCode, stderr } of runs) expect(exitCode, stderr).toBe(0);
  expect(files.accessOf('gate-1')).toBe('0:600');
});

test('a container without root keeps its device across a restart, and moves when it is unplugged', async () => {
  await engine.makeBusyboxImage('tendril-test/reader:1');
  await apply('Service', {
    ...{ runtime: 'container', image: 'tendril-test/reader:1', user: '1000', stopGrace: 0 },
    command: ['sh', '-c', `${READ}; sleep 9999`],
    resources,
  });
  await readsOn('gate-1');

  await site.node('gate-1').kill();
  await site.node('gate-1').start();
  files.plug('gate-2');
  files.unplug('gate-1');
  await readsOn('gate-2');
  const events = await site.api('gate').events();
  expect(events.map(({ message }) => message).join('\n')).toContain('has disappeared');

  await site.remove('root', 'reader');
  expect(files.accessOf('gate-2')).toBe('0:600');
});
