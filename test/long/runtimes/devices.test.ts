/** Devices of tasks, containers and guests, across a restart, and when they disappear. */

import { spawn } from 'node:child_process';
import { chmod, mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { DeviceFiles } from '../../rig/device-files.ts';
import { type DockerRig, startDockerRig } from '../../rig/docker.ts';
import { LINUX_COMMAND_LINE, LINUX_MEMORY, linuxGuest } from '../../rig/guests.ts';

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
    [1, 2, 3].map(() => site.cli('--context', 'root', 'task', 'submit', 'reader', '--follow')),
  );
  for (const { exitCode, stderr } of runs) expect(exitCode, stderr).toBe(0);
  expect(files.accessOf('gate-1')).toBe('0:600');
});

test('a container without root keeps its device across a restart, and moves when it is unplugged', async () => {
  await engine.makeBusyboxImage('tendril-test/reader:1');
  await apply('Service', {
    runtime: 'container',
    image: 'tendril-test/reader:1',
    user: '1000',
    stopGrace: 0,
    command: ['sh', '-c', `${READ}; sleep 9999`],
    resources,
    disconnect: { lostAfter: '5m' },
  });
  await readsOn('gate-1');

  await site.node('gate-1').kill();
  await site.node('gate-1').start();
  const knowsUser = async () => {
    const { state, summary } = await site.api('gate').child('node', 'gate-1');
    return state === 'ready' && summary?.devices?.[0]?.user?.startsWith('reader-');
  };
  await site.until('the node knows the user of its device', knowsUser, 30_000);
  files.plug('gate-2');
  files.unplug('gate-1');
  await readsOn('gate-2');
  const events = await site.api('gate').events();
  expect(events.map(({ message }) => message).join('\n')).toContain('has disappeared');

  await site.remove('root', 'reader');
  expect(files.accessOf('gate-2')).toBe('0:600');
});

test('a guest writes to a serial port of its node', async () => {
  const port = files.pathOf('gate-1');
  // script(1) holds the other end of a terminal, and prints what arrives there.
  const wire = spawn('script', ['-qc', `ln -s $(tty) ${port}; sleep 9999`, '/dev/null']);
  onTestFinished(() => void wire.kill());
  let received = '';
  wire.stdout.on('data', (bytes) => {
    received += bytes;
  });
  const guest = linuxGuest(join(site.directory, 'initrd'), 'echo from the guest > /dev/ttyS1');
  for (const [name, file] of Object.entries(guest))
    await site.cli('--context', 'root', 'artifact', 'put', name, file);
  await apply('Service', {
    runtime: 'vm',
    kernel: 'kernel',
    initrd: 'initrd',
    commandLine: LINUX_COMMAND_LINE,
    resources: { ...resources, cpu: 1, memory: LINUX_MEMORY },
    placement: { node: 'gate-1' },
    stopGrace: 0,
  });
  await site.until('the guest has written', () => received.includes('from the guest'), 90_000);
});
