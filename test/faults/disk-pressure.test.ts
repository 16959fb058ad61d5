/** A site of one box with a small disk, on which a container and a task outgrow their limits. */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import { type DockerRig, startDockerRig } from '../rig/docker.ts';

const run = promisify(execFile);
const IMAGE = 'tendril-test/hog:1';
const WAIT_MS = 60_000;

let engine: DockerRig;
let site: Deployment;
let disk: string;

beforeAll(async () => {
  engine = await startDockerRig();
  await engine.makeBusyboxImage(IMAGE);
  site = await startDeployment({ env: { DOCKER_HOST: engine.dockerHost } });
  disk = join(site.directory, 'shop');
  await mkdir(disk, { mode: 0o700 });
  await run('mount', ['-t', 'tmpfs', '-o', 'size=100m,mode=700', 'tendril-test', disk]);
  await site.addOrchestrator('shop', 'root', true);
  // It declares no disk, and uses more than a tenth of it.
  const command = ['sh', '-c', 'head -c 20000000 /dev/zero >data; exec sleep 1000000'];
  await site.apply('root', 'db', { command });
  await site.running('root', 'db', 1, WAIT_MS);
});

afterAll(async () => {
  try {
    for (const name of ['hog', 'db']) await site.remove('root', name).catch(() => undefined);
    await site.processes.get('shop')?.kill();
    await run('umount', ['-l', disk]);
    await site.close();
  } finally {
    await engine?.stop();
  }
});

const cli = (...words: string[]) => site.cli('--context', 'root', ...words);
const untilHog = (state: string, reason: string) =>
  site.until(
    `hog is ${state}: ${reason}`,
    async () =>
      (await site.api('root').instances('hog')).find(
        (one) => one.state === state && one.reason.includes(reason),
      ),
    WAIT_MS,
  );

test('a container gets a warning, stops on a low disk, and returns with room', async () => {
  // It writes 2 MB to its own layer, and fills its volume when the file `go` appears there.
  const script =
    'head -c 2000000 /dev/zero >/layer; : >/data/sales; until rm /data/go; do sleep 0.2; done 2>&-; ' +
    'cat /dev/zero >/data/fill; sleep 1000000';
  const spec = {
    runtime: 'container',
    image: IMAGE,
    command: ['sh', '-c', script],
    stopGrace: '1s',
    resources: { disk: '1Mi' },
    volumes: [{ name: 'data', path: '/data' }],
  };
  const manifest = { apiVersion: 'tendril/v1', kind: 'Service', metadata: { name: 'hog' }, spec };
  await site.cliWithInput(JSON.stringify(manifest), '--context', 'root', 'apply', '-f', '-');
  await untilHog('RUNNING', 'disk use exceeds resources.disk (1Mi)');
  expect((await cli('events')).stdout).toMatch(/warning.*disk use exceeds/);

  const volume = join(disk, 'volumes/hog.1/data');
  await writeFile(join(volume, 'go'), '');
  await untilHog('FAILED', 'the disk is nearly full: it uses');
  await site.until(
    'the stop is on disk',
    async () => (await run('ls', [join(disk, 'documents')])).stdout.includes('disk-stop'),
    WAIT_MS,
  );
  await site.cluster('shop').kill();
  await site.cluster('shop').start();
  await untilHog('FAILED', 'the disk is nearly full; it can run again');
  expect(existsSync(join(volume, 'fill'))).toBe(true);

  await rm(join(volume, 'fill'));
  await untilHog('RUNNING', 'restarted');
  expect((await site.running('root', 'db', 1, WAIT_MS))[0]?.restarts).toBe(0);
});

test("a task above its namespace's quota at the root is stopped, and its files go", async () => {
  await cli('namespace', 'create', 'lab');
  await cli('quota', 'lab', 'disk=1Mi');
  const script = 'cat /dev/zero >fill; sleep 1000000';
  const { exitCode, stderr } = await cli('-n', 'lab', 'run', '--', 'sh', '-c', script);
  expect(stderr).toContain('above the disk quota of its namespace (1Mi)');
  expect(exitCode).not.toBe(0);
  const filled = () => run('find', [join(disk, 'tasks'), '-name', 'fill']).catch(() => null);
  await site.until('its files are gone', async () => (await filled())?.stdout === '', WAIT_MS);
  expect((await site.running('root', 'db', 1, WAIT_MS))[0]?.restarts).toBe(0);
});

test('a service without a limit stops when it fills the disk, and the database runs on', async () => {
  await site.remove('root', 'hog');
  // This disk fills in milliseconds, which could be before the node counts the start as complete.
  const script = 'sleep 5; cat /dev/zero >fill; sleep 1000000';
  const resources = { memory: '256Mi' }; // files on a tmpfs count as the writer's memory
  await site.apply('root', 'hog', { command: ['sh', '-c', script], resources });
  await untilHog('FAILED', 'and has no resources.disk');
  expect((await site.running('root', 'db', 1, WAIT_MS))[0]?.restarts).toBe(0);
});
