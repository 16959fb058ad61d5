/** A node that stays connected while its disk or its Docker fails (ADR 0039). */
import { execFile } from 'node:child_process';
import { mkdir, rmdir, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { serviceSchema } from '../../../src/core/model/spec/service.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { startDockerRig } from '../../rig/docker.ts';
import { PROGRAM } from '../../rig/tendril-process.ts';

const run = promisify(execFile);

/** A root that works, and the node `pi` with its data directory on an ext4 of its own. */
async function startWithCard() {
  const site = await startDeployment({ rootWorks: true });
  onTestFinished(() => site.abandon());
  const [card, folder] = [join(site.directory, 'card'), join(site.directory, 'pi')];
  await mkdir(folder);
  await run('mkfs.ext4', ['-q', card, '100M']);
  await run('mount', ['-o', 'loop,errors=remount-ro', card, folder]);
  onTestFinished(async () => void (await run('umount', ['--lazy', folder])));
  await rmdir(join(folder, 'lost+found'));
  await site.addNode('pi', 'root');
  return { folder, site };
}

/** Waits until both instances of `web` run on the healthy node, and prints how long that took. */
async function untilMoved(site: Deployment, fault: string): Promise<void> {
  const startMs = performance.now();
  const runsOnRoot = async () => {
    const all = await site.api('root').instances('web');
    return all.filter(({ child, state }) => child === 'root' && state === 'RUNNING').length === 2;
  };
  await site.until('both instances run on the healthy node', runsOnRoot, 90_000);
  process.stdout.write(`${fault}: moved after ${Math.round(performance.now() - startMs)} ms\n`);
}

test('instances leave a node whose ext4 has turned read-only after an error', async () => {
  const { folder, site } = await startWithCard();
  const device = basename((await run('findmnt', ['-no', 'SOURCE', folder])).stdout.trim());
  await writeFile(`/sys/fs/ext4/${device}/trigger_fs_error`, '1');

  await Promise.all([site.apply('root', 'web', { replicas: 2 }), untilMoved(site, 'read-only')]);
  expect((await site.cli('get', 'nodes')).stdout).toMatch(/^pi +ready, disk not writable/m);
  const doctor = await site.cli('doctor', 'pi');
  expect(doctor.stdout).toMatch(/fail +disk .*\n.*dmesg/);
  expect(doctor.exitCode).toBe(1);
}, 240_000);

test('instances leave a node whose writes hang, and the fault ends with the hang', async () => {
  const { folder, site } = await startWithCard();
  await run('fsfreeze', ['--freeze', folder]);
  try {
    await Promise.all([site.apply('root', 'web', { replicas: 2 }), untilMoved(site, 'hung disk')]);
    expect((await site.cli('doctor', 'pi')).stdout).toMatch(/fail +disk +a write .* not finishing/);
  } finally {
    await run('fsfreeze', ['--unfreeze', folder]);
  }
  const isHealthy = async () => /^pi +ready /m.test((await site.cli('get', 'nodes')).stdout);
  await site.until('the fault has ended', isHealthy, 60_000);
}, 240_000);

test('containers leave a node whose Docker has stopped', async () => {
  const image = 'tendril-conditions:1';
  const docker = await startDockerRig({ own: true });
  onTestFinished(() => docker.stop());
  const broken = await startDockerRig({ own: true });
  onTestFinished(() => broken.stop());
  for (const one of [docker, broken]) await one.makeBusyboxImage(image);
  const program = join(dirname(broken.socketPath), 'tendril.mjs');
  await writeFile(
    program,
    `process.env.DOCKER_HOST = '${broken.dockerHost}'; await import('${PROGRAM}');`,
  );
  const site = await startDeployment({
    rootWorks: true,
    env: { DOCKER_HOST: docker.dockerHost },
    program: (name) => (name === 'pi' ? program : undefined),
  });
  onTestFinished(() => site.abandon());
  await site.addNode('pi', 'root');
  const spec = {
    runtime: 'container',
    image,
    command: ['sleep', '1000000'],
    replicas: 2,
    stopGrace: '1s',
  };
  const manifest = { apiVersion: 'tendril/v1', kind: 'Service', metadata: { name: 'web' }, spec };
  await site.api('root').apply([serviceSchema.parse(manifest)], { dryRun: false });
  await site.running('root', 'web', 2, 60_000);
  expect(await broken.docker('ps', '-q')).not.toBe('');

  await Promise.all([broken.halt(), untilMoved(site, 'stopped engine')]);
}, 300_000);

test('the root shows that Docker is down at a one-box site, until it is back', async () => {
  const docker = await startDockerRig({ own: true });
  onTestFinished(() => docker.stop());
  const fleet = await startDeployment({ env: { DOCKER_HOST: docker.dockerHost } });
  onTestFinished(() => fleet.close());
  await fleet.addOrchestrator('ulm', 'root', true);
  const untilShown = (words: string, pattern: RegExp) => {
    const read = () => fleet.cli('--context', 'root', ...words.split(' '));
    const isShown = async () => pattern.test((await read()).stdout);
    return fleet.until(`${words} shows ${pattern}`, isShown, 120_000);
  };

  await docker.halt();
  await untilShown('get sites', /ulm +degraded .*node ulm: engine down/);
  await untilShown('doctor ulm/ulm', /fail +containers +the container engine is not responding/);
  await untilShown('status', /node ulm\/ulm has a fault/);
  for (const command of ['status', 'events']) {
    const line = `stty cols 80; ${process.execPath} ${PROGRAM} --context root ${command}`;
    const { stdout } = await run('script', ['-qec', line, '/dev/null'], { env: fleet.env });
    expect(stdout).toContain('responding');
    expect(stdout).not.toMatch(/.{81}/);
  }
  await docker.resume();
  await untilShown('events', /resolved on node ulm: engine down/);
  await untilShown('get sites', /ulm +healthy/);
}, 400_000);
