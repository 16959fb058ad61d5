/**
 * The packages for arm64, built on amd64 and run by QEMU. Needs Linux 6.7, where a user namespace
 * can register an emulator without changing the machine.
 */
import { execFile, spawn } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { freePort } from '../../rig/free-port.ts';
import { killed } from '../../rig/killed.ts';
import { buildPackage, changePackage } from '../../rig/packages.ts';

vi.setConfig({ testTimeout: 1_200_000 });

const WAIT_MS = 300_000;
const EMULATE = `mount -t binfmt_misc none /proc/sys/fs/binfmt_misc
cat /usr/lib/binfmt.d/qemu-aarch64.conf >/proc/sys/fs/binfmt_misc/register
QEMU_LD_PREFIX=/usr/aarch64-linux-gnu exec "$@"`;
const ON_ARM = ['--map-root-user', '--mount', 'sh', '-ec', EMULATE, 'sh'];
let edge: Deployment;

beforeAll(async () => {
  edge = await startDeployment({});
});

afterAll(() => edge?.abandon());

const run = async (program: string, ...words: string[]) =>
  (await promisify(execFile)(program, words, { cwd: edge.directory })).stdout.trim();

test('the image starts with its own libraries', async () => {
  const image = await buildPackage('image', edge.directory, 'arm64');
  await run('sh', '-ec', `mkdir image; tar -xzOf ${image} layer.tar | tar -xC image`);
  expect(
    await run('unshare', ...ON_ARM, 'chroot', 'image', '/usr/bin/tendril', 'version'),
  ).toContain('arm64');
});

test('a site from the .deb runs Redis, and one upgrade serves both architectures', async () => {
  const deb = await buildPackage('deb', edge.directory, 'arm64');
  expect(await run('dpkg-deb', '--field', deb, 'Architecture')).toBe('arm64');
  await run('dpkg-deb', '--extract', deb, 'deb');
  const up = `deb/usr/lib/tendril/node/bin/node deb/usr/bin/tendril up --name pi --data-dir pi
    --no-save-context --log-level error --listen 127.0.0.1:${await freePort()} --isolation optional
    --parent https://127.0.0.1:${edge.root.port} --token ${await edge.token('root', 'cluster', 'pi')}`;
  const site = spawn('unshare', [...ON_ARM, ...up.split(/\s+/)], {
    cwd: edge.directory,
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  const port = String(await freePort());
  const redis = (...words: string[]) => run('redis-cli', '-p', port, ...words);
  onTestFinished(async () => {
    await killed(site);
    await redis('shutdown', 'nosave').catch(() => undefined);
  });
  await edge.apply('root', 'cache', {
    command: ['redis-server', '--bind', '127.0.0.1', '--port', port, '--save', ''],
    isolation: 'none', // the namespace has only one user
    placement: { architecture: ['arm64'] },
  });
  await edge.until('Redis responds', () => redis('set', 'sales', '17'), WAIT_MS);

  const files: string[] = [];
  for (const cpu of ['x64', 'arm64'])
    files.push(
      await changePackage(await buildPackage('npm', edge.directory, cpu), {
        version: '9.0.0',
        cpu,
      }),
    );
  const { stderr, stdout } = await edge.cli('--context', 'root', 'upgrade', '--file', ...files);
  expect(stdout, stderr).toContain('\n2 upgraded\n');
  expect(await readFile(join(edge.directory, 'pi/versions/9.0.0/package.json'), 'utf8')).toContain(
    'arm64',
  );
  expect(await redis('get', 'sales')).toBe('17');
});
