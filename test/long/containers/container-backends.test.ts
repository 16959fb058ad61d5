/** The choice of a container backend (backend/chosen-once, backend/refusal-never-fatal). */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { startDockerRig } from '../../rig/docker.ts';
import { inOwnNetwork } from '../../rig/own-network.ts';
import { until } from '../../rig/until.ts';

const BOUND_MS = 300_000;
/** Affects only the mount namespace of this test. */
const UNINSTALL = `mount -t tmpfs tmpfs /run && mkdir /run/upper /run/work
mount -t overlay -o lowerdir=/usr,upperdir=/run/upper,workdir=/run/work overlay /usr
rm -f /usr/*bin/dockerd /usr/*bin/podman /usr/local/*bin/dockerd /usr/local/*bin/podman`;

const shell = (script: string) => execFileSync('sh', ['-ec', script], { encoding: 'utf8' });

async function cli(site: Deployment, line: string): Promise<string> {
  const { exitCode, stderr, stdout } = await site.cli(...line.split(' '));
  expect(exitCode, `${line}\n${stdout}${stderr}${site.root.tail()}`).toBe(0);
  return stdout;
}

function apply(site: Deployment, kind: string, name: string, fields: object) {
  const spec = { runtime: 'container', image: 'db:1', ...fields };
  writeFileSync(
    join(site.directory, 'a.yaml'),
    JSON.stringify({ apiVersion: 'tendril/v1', kind, metadata: { name }, spec }),
  );
  return cli(site, `apply -f a.yaml${kind === 'Service' ? ' --wait' : ''}`);
}

async function expectBackend(site: Deployment, backend: string): Promise<void> {
  const isShown = async () =>
    new RegExp(`Containers:? +${backend}`).test(await cli(site, 'describe node root'));
  await site.until(`the backend is ${backend}`, isShown, 30_000);
}

/** Restarts the node, and returns why it refused the backend, if it did. */
async function request({ root }: Deployment, backend?: string): Promise<unknown> {
  await root.stop();
  root.log.length = 0;
  await root.start(backend ? ['--containers', backend] : []);
  return root.log.find(({ msg }) => msg === 'keeping the container backend')?.problem;
}

inOwnNetwork('nodes choose their container backend', fileURLToPath(import.meta.url), () => {
  test('an installed engine counts while it is down, and a later one does not', {
    timeout: BOUND_MS,
  }, async () => {
    const withEngine = await startDeployment({ rootWorks: true, env: { DOCKER_HOST: '' } });
    onTestFinished(() => withEngine.close());
    const profile = join(withEngine.root.directory, 'documents/node.json');
    expect(JSON.parse(readFileSync(profile, 'utf8')).containers).toBe('engine');
    expect(await request(withEngine, 'builtin')).toContain('docker.sock');
    shell(UNINSTALL);
    const site = await startDeployment({ rootWorks: true, env: { DOCKER_HOST: '' } });
    onTestFinished(() => site.close());
    expect(await request(withEngine, 'builtin')).toBeUndefined();
    shell('umount --lazy /usr');
    expect(await request(site)).toBeUndefined();
    expect(await request(site, 'engine')).toContain('engine is not available');
    await expectBackend(site, 'builtin');
    const { stdout } = await site.cli('doctor', '--local', '--data-dir', site.root.directory);
    expect(stdout).toContain('builtin: ');
    await apply(site, 'Task', 'job', { directPull: true });
    const [run] = /job-\w+/.exec(await cli(site, 'task submit job')) ?? [];
    expect(await cli(site, `describe run ${run}`)).toMatch(
      /no connected node has Docker or Podman/,
    );
  });

  test('a change waits until no container runs, and keeps the data', {
    timeout: BOUND_MS,
  }, async () => {
    const engine = await startDockerRig({ place: { command: [] } });
    onTestFinished(() => engine.stop());
    const site = await startDeployment({
      rootWorks: true,
      env: { DOCKER_HOST: engine.dockerHost },
    });
    onTestFinished(() => site.close());
    const db = {
      command: ['sh', '-c', 'echo start >>/data/log; exec httpd -f -p 80 -h /data'],
      ports: [{ containerPort: 80, hostPort: 8080 }],
      volumes: [{ name: 'data', path: '/data' }],
      stopGrace: '100ms',
      networks: [{ name: 'back' }],
    };
    await engine.makeBusyboxImage('db:1');
    await cli(site, 'image push db:1');
    await apply(site, 'Service', 'db', { ...db, directPull: true });
    expect(await cli(site, 'describe service db')).toMatch(/Needs engine:? +an image/);
    expect(await request(site, 'builtin')).toContain('db needs Docker or Podman');
    await apply(site, 'Service', 'db', db);
    await apply(site, 'Task', 'dump', {
      command: ['wget', '-qO-', 'http://db/log'],
      networks: db.networks,
    });
    for (const backend of ['builtin', 'engine']) {
      expect(await request(site, backend)).toContain('still running: db-');
      if (backend === 'engine') {
        const path = join(site.root.directory, 'documents/node.json');
        const restored = { ...JSON.parse(readFileSync(path, 'utf8')), containers: undefined };
        writeFileSync(path, JSON.stringify(restored));
        expect(await request(site, backend)).toContain('still running');
      }
      await cli(site, 'stop db');
      expect(await request(site, backend)).toBeUndefined();
      await expectBackend(site, backend);
      await cli(site, 'start db --wait');
      expect(await (await fetch('http://127.0.0.1:8080/log')).text()).toContain('start');
      expect(await cli(site, 'task submit dump --follow')).toMatch(/start\n.*start\n/);
      expect((await engine.docker('ps', '-q')) !== '').toBe(backend === 'engine');
    }
    expect(await cli(site, 'exec db -- cat /data/log')).toBe('start\n'.repeat(4));

    await cli(site, 'stop db');
    await apply(site, 'Task', 'job', { command: ['sleep', '1000'] });
    await cli(site, 'task submit job');
    await site.until('the task runs', async () => (await engine.docker('ps', '-q')) !== '', 60_000);
    expect(await request(site, 'builtin')).toMatch(/still running: .*job/);
  });

  test('the demo runs its container without an engine, and leaves nothing', {
    timeout: BOUND_MS,
  }, async () => {
    const list = () => shell('ip -o link | cut -d: -f2; nft list tables; ls -A /run/tendril-roots');
    shell('mount -t tmpfs tmpfs /run; mkdir /run/tendril-roots');
    const before = list();
    const env = { ...process.env, DOCKER_HOST: '' };
    const demo = spawn(process.execPath, ['scripts/run-program.mjs', 'demo'], { env });
    let output = '';
    for (const stream of [demo.stdout, demo.stderr])
      stream.on('data', (chunk) => {
        output += chunk;
      });
    const closed = once(demo, 'close');
    try {
      const find = () => /hello-container-\d+ RUNNING on \S+ at (\S+)/.exec(output)?.[1];
      const address = await until('the container runs', find, BOUND_MS / 2, () => output);
      expect(await (await fetch(`http://${address}/`)).text()).toContain('Hello from a container');
    } finally {
      demo.kill('SIGTERM');
      await closed;
    }
    expect(demo.exitCode, output).toBe(0);
    expect(list()).toBe(before);
  });
});
