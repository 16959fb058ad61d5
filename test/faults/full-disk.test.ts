/**
 * A disk that fills up under load, and one that can only be read: real processes on a small file
 * system.
 */
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { hasFullDisk } from '../../src/core/model/conditions.ts';
import { serviceSchema } from '../../src/core/model/spec/service.ts';
import { Deployment } from '../rig/deployment.ts';
import { ensureBuilt } from '../rig/tendril-process.ts';

const run = promisify(execFile);
let disk: string;
let site: Deployment;

beforeEach(async () => {
  await ensureBuilt();
  disk = await mkdtemp(join(tmpdir(), 'tendril-disk-'));
  await run('mount', ['-t', 'tmpfs', '-o', 'size=12m', 'tendril-test', disk]);
  site = new Deployment(join(disk, 'site'), { rootWorks: true });
});

afterEach(async () => {
  try {
    await site.close();
  } finally {
    await run('umount', [disk]);
    await rm(disk, { recursive: true });
  }
});

test('full under load: it says so, refuses changes, and has all that it acknowledged once there is room', async () => {
  await site.open();
  await site.apply('root', 'steady');
  const [before] = await site.running('root', 'steady', 1);

  const acknowledged = ['steady'];
  let refusal: unknown = null;
  for (let number = 0; refusal === null; number++) {
    const name = `big-${number}`;
    // Random, so that the log cannot compress it.
    const env = Object.fromEntries(
      Array.from({ length: 10 }, (_, i) => [`V${i}`, randomBytes(22_000).toString('base64')]),
    );
    const spec = { runtime: 'process', command: ['sleep', '1'], replicas: 0, env } as const;
    const resource = serviceSchema.parse({
      apiVersion: 'tendril/v1',
      kind: 'Service',
      metadata: { name },
      spec,
    });
    try {
      const [result] = await site.api('root').apply([resource], { dryRun: false });
      if (result?.effect === 'created') acknowledged.push(name);
      else refusal = result;
    } catch (error) {
      refusal = error;
    }
  }
  expect(acknowledged.length).toBeGreaterThan(5);
  expect(refusal instanceof Error ? refusal.message : JSON.stringify(refusal)).toContain(
    'The disk is full',
  );
  expect(site.instanceProcesses().map(({ instance }) => instance)).toEqual([before?.id]);
  await site.root.kill();

  await run('mount', ['-o', 'remount,size=64m', disk]);
  await site.root.start();
  const names = (await site.api('root').services()).map(({ name }) => name);
  expect(names).toEqual(expect.arrayContaining(acknowledged));
  const [after] = await site.running('root', 'steady', 1);
  expect([after?.id, after?.restarts]).toEqual([before?.id, 0]);
});

test('filled by another program: it starts, accepts deletions, and gets its reserve back (disk/release-minimum, disk/reserve-regrows)', async () => {
  await run('mount', ['-o', 'remount,size=96m', disk]);
  await site.open();
  for (const name of ['steady', 'first', 'second']) await site.apply('root', name);
  const [before] = await site.running('root', 'steady', 1);
  const pieces = async () => (await readdir(join(site.root.directory, 'reserve'))).length;
  const whole = await pieces();
  const fill = () => run('sh', ['-c', 'cat /dev/zero >>"$0" 2>&-; true', join(disk, 'ballast')]);

  await fill();
  await site.remove('root', 'first');
  expect(await pieces()).toBeGreaterThan(whole * 0.75);
  await site.root.kill();
  await fill();
  await site.root.start();
  await fill();
  const refused = await site.until(
    'it keeps the rest for deletions',
    async () => {
      await fill();
      const env = { VALUE: randomBytes(4_000).toString('hex') };
      return site.apply('root', 'new', { replicas: 0, env }).then(() => null, String);
    },
    20_000,
  );
  expect(refused).toContain('accepts only deletions');
  await fill();
  await site.remove('root', 'second');

  await rm(join(disk, 'ballast'));
  await site.apply('root', 'new');
  await site.until('the reserve is back', async () => (await pieces()) >= whole, 20_000);
  const [after] = await site.running('root', 'steady', 1);
  expect([after?.id, after?.restarts]).toEqual([before?.id, 0]);
});

test('full before the first start: nothing is half made, and the same command works once there is room', async () => {
  await run('mount', ['-o', 'remount,size=128k', disk]);
  await writeFile(join(disk, 'ballast'), Buffer.alloc(120 * 1024));
  const refused = await site.open().then(
    () => 'up',
    (error: Error) => error.message,
  );
  expect(refused).toContain('The disk is full');
  await run('mount', ['-o', 'remount,size=64m', disk]);
  await site.open();
  expect((await site.api('root').status()).name).toBe('root');
});

test('of a worker: it is shown, and the program that fills it can be stopped, also by a worker that has started again', async () => {
  await run('mount', ['-o', 'remount,size=64m', disk]);
  await site.open();
  const small = join(site.directory, 'small');
  await mkdir(small, { mode: 0o700 });
  await run('mount', ['-t', 'tmpfs', '-o', 'size=8m,mode=700', 'tendril-test', small]);
  try {
    const worker = await site.addNode('small', 'root');
    const placement = { node: 'small' };
    await site.apply('root', 'steady', { placement });
    await site.running('root', 'steady', 1);
    const fill = 'while :; do cat /dev/zero >>fill 2>/dev/null; sleep 0.1; done';
    await site.apply('root', 'filler', { command: ['sh', '-c', fill], placement });
    const view = () => site.api('root').child('node', 'small');
    await site.until(
      'its disk is shown as full',
      async () => hasFullDisk((await view()).summary),
      30_000,
    );
    expect((await view()).summary?.free.diskBytes).toBeLessThan(2 ** 20);
    expect((await site.cli('--context', 'root', 'get', 'nodes')).stdout).toMatch(
      /small +ready, disk full/,
    );
    const described = await site.cli('--context', 'root', 'describe', 'node', 'small');
    expect(described.stdout).toMatch(
      /Conditions: +the disk is full[\s\S]*Events:[\s\S]*the disk is full/,
    );

    // conditions/attempt-anyway: the node gets the instance, but cannot save its assignment.
    await site.apply('root', 'new', { placement });
    await site.until(
      'it says why it does not start',
      async () => (await site.api('root').instances('new'))[0]?.reason.includes('the disk is full'),
      10_000,
    );

    await worker.kill();
    await worker.start();
    await site.until(
      'it is back, still full',
      async () => (await view()).state === 'ready' && hasFullDisk((await view()).summary),
      20_000,
    );
    await site.remove('root', 'filler');
    expect(worker.instances().filter(({ instance }) => instance.startsWith('filler'))).toEqual([]);
    await site.running('root', 'new', 1, 20_000);
    expect(hasFullDisk((await view()).summary)).toBe(false);
    expect((await site.running('root', 'steady', 1))[0]?.restarts).toBe(0);
    for (const name of ['steady', 'new']) await site.remove('root', name);
    await worker.stop();
  } finally {
    await site.processes.get('small')?.kill();
    await run('umount', ['-l', small]);
  }
});

test('read-only: it refuses to start, and says why', async () => {
  await site.open();
  await site.root.stop();
  await run('mount', ['-o', 'remount,ro', disk]);
  const refused = await site.cli('up', '--data-dir', site.root.directory);
  expect(refused.exitCode).not.toBe(0);
  expect(refused.stderr).toMatch(/^error: The data directory is not writable.*\n.*hint: /);
  const fresh = await site.cli('up', '--data-dir', join(disk, 'fresh'));
  expect(fresh.stderr).toMatch(/^error: The data directory is not writable/);
  await run('mount', ['-o', 'remount,rw', disk]);
  await site.root.start();
  expect((await site.api('root').status()).nodes.known).toBe(1);
});

test('settings that cannot be stored: the node stops again, and releases its directory', async () => {
  await site.open();
  await site.root.stop();
  const settings = join(site.root.directory, 'documents/node.json');
  await run('mount', ['--bind', settings, settings]); // a mounted file cannot be replaced
  try {
    const refused = await site.cli('up', '--data-dir', site.root.directory, '--label', 'x=y');
    expect(refused.exitCode).not.toBe(0);
  } finally {
    await run('umount', [settings]);
  }
  await site.root.start();
});
