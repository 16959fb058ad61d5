/** A node that stays connected while its disk or its Docker fails (ADR 0082). */
import { execFile } from 'node:child_process';
import { mkdir, rmdir, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { startDeployment } from '../rig/deployment.ts';
import { startDockerRig } from '../rig/docker.ts';

const run = promisify(execFile);

test('instances leave a node whose ext4 has turned read-only after an error', async () => {
  const site = await startDeployment({ rootWorks: true });
  onTestFinished(() => site.abandon());
  const [card, folder] = [join(site.directory, 'card'), join(site.directory, 'pi')];
  await mkdir(folder);
  await run('mkfs.ext4', ['-q', card, '100M']);
  await run('mount', ['-o', 'loop,errors=remount-ro', card, folder]);
  onTestFinished(async () => void (await run('umount', ['--lazy', folder])));
  await rmdir(join(folder, 'lost+found'));
  await site.addNode('pi', 'root');
  const device = basename((await run('findmnt', ['-no', 'SOURCE', folder])).stdout.trim());
  await writeFile(`/sys/fs/ext4/${device}/trigger_fs_error`, '1');

  await site.apply('root', 'web', { replicas: 2 });
  const runsOnRoot = async () => {
    const all = await site.api('root').instances('web');
    return all.filter(({ child, state }) => child === 'root' && state === 'RUNNING').length === 2;
  };
  await site.until('both instances run on the healthy node', runsOnRoot, 90_000);
  expect((await site.cli('get', 'nodes')).stdout).toMatch(/^pi +ready, disk not writable/m);
  const doctor = await site.cli('doctor', 'pi');
  expect(doctor.stdout).toMatch(/fail +disk .*\n.*dmesg/);
  expect(doctor.exitCode).toBe(1);
}, 240_000);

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
  await docker.resume();
  await untilShown('events', /resolved on node ulm: engine down/);
  await untilShown('get sites', /ulm +healthy/);
}, 400_000);
