/** Debug sessions in containers, and sessions that have to end after a long silence (ADR 0043). */
import { readFileSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { type DockerRig, startDockerRig } from '../../rig/docker.ts';
import { RunningCli } from '../../rig/running-cli.ts';

const IMAGE = 'tendril-debugging:1';
let docker: DockerRig;
let site: Deployment;
beforeAll(async () => {
  docker = await startDockerRig();
  await docker.makeBusyboxImage(IMAGE);
  const env = { DOCKER_HOST: docker.dockerHost, TENDRIL_CONTEXT: 'root' };
  site = await startDeployment({ clusters: { garching: 2 }, wires: true, env });
  for (const node of ['garching-1', 'garching-2']) {
    await site.apply('root', `on-${node}`, { placement: { node } });
    await site.running('root', `on-${node}`, 1);
  }
});
afterAll(async () => {
  await site?.close();
  await docker?.stop();
});

test('all four commands work in a container', async () => {
  const spec = {
    runtime: 'container',
    image: IMAGE,
    ports: [{ containerPort: 80 }],
    command: ['httpd', '-f', '-h', '/tmp'],
    tmpfs: [{ path: '/small', size: '1Mi' }],
  };
  const web = { apiVersion: 'tendril/v1', kind: 'Service', metadata: { name: 'web' }, spec };
  await site.api('root').apply([web as never], { dryRun: false });
  await site.running('root', 'web', 1);
  await writeFile(join(site.directory, 'index.html'), 'copied');
  await writeFile(join(site.directory, 'large'), Buffer.alloc(5_000_000));
  expect((await site.cli('cp', 'large', 'web:/small')).stderr).toMatch(/The disk is full/);
  const script = 'cat; rm $(which tar); echo no >&2; exit 3';
  const run = await site.cliWithInput('in', 'exec', 'web', '-i', '--', 'sh', '-c', script);
  expect(run).toEqual({
    exitCode: 3,
    stdout: 'in',
    stderr: expect.stringMatching(/^Using .*\nno\n$/),
  });
  expect((await site.cli('exec', 'web', '-t', '--', 'tty')).stdout).toMatch(
    /^\/dev\/pts\/\d+\r\n$/,
  );

  expect((await site.cli('cp', 'index.html', 'web:/tmp')).exitCode).toBe(0);
  await site.cli('cp', 'web:/tmp', 'back');
  expect(await readFile(join(site.directory, 'back/index.html'), 'utf8')).toBe('copied');
  const forward = RunningCli.start(site, 'port-forward', 'web', ':80');
  const [address] = await forward.shows(/127\.0\.0\.1:\d+/);
  const readWarning = async () => (await forward.shows(/warning: .*/))[0];
  const page = await fetch(`http://${address}/`).then((response) => response.text(), readWarning);
  expect(page).toBe('copied');
  forward.child.kill();
  expect((await site.cli('top', 'web')).stdout).toMatch(/^web-\d+ +garching\/\S+ +\d+m +\S+i$/m);

  const waiting = RunningCli.start(site, 'exec', 'web', '--', 'sh', '-c', 'echo on; sleep 99');
  await waiting.shows(/on/);
  await site.remove('root', 'web');
  await waiting.shows(/The instance has exited/);
});

test('a container that has never been ready can be debugged', async () => {
  const spec = {
    runtime: 'container',
    image: IMAGE,
    ports: [{ containerPort: 80 }],
    command: ['httpd', '-f', '-h', '/tmp'],
    health: { readiness: { http: { path: '/ready' } } },
  };
  const sick = { apiVersion: 'tendril/v1', kind: 'Service', metadata: { name: 'sick' }, spec };
  await site.api('root').apply([sick as never], { dryRun: false });
  await site.until(
    'the check has failed',
    async () =>
      (await site.api('root').instances('sick')).some(
        ({ reason, state }) => state === 'STARTING' && reason.includes('404'),
      ),
    60_000,
  );
  expect((await site.cli('exec', 'sick', '--', 'echo', 'inside')).stdout).toBe('inside\n');
  const forward = RunningCli.start(site, 'port-forward', 'sick', ':80');
  const [address] = await forward.shows(/127\.0\.0\.1:\d+/);
  expect((await fetch(`http://${address}/ready`)).status).toBe(404);
  forward.child.kill();
  await writeFile(join(site.directory, 'ready'), '');
  expect((await site.cli('cp', 'ready', 'sick:/tmp')).exitCode).toBe(0);
  await site.running('root', 'sick', 1);
  await site.remove('root', 'sick');
});

test('commands end after a silent client, a cut link or a revoked token, and others go on', async () => {
  const { token, id } = await site.api('root').createToken({ role: 'admin' });
  const begin = async (node: string, seconds: number, ...flags: string[]) => {
    const words = ['sh', '-c', `echo on; exec sleep ${seconds}`];
    const cli = RunningCli.start(site, 'exec', `on-${node}`, ...flags, '--', ...words);
    await cli.shows(/on/);
    return cli;
  };
  const idle = await begin('garching-1', 9_000);
  const frozen = await begin('garching-1', 9_001);
  const revoked = await begin('garching-1', 9_002, '--token', token);
  const flooding = await begin('garching-1', 9_003, '-i');
  const cut = await begin('garching-2', 9_004);
  // Its input fills all buffers on the way, so no level reads from it.
  flooding.child.stdin.on('error', () => undefined).write(Buffer.alloc(200_000_000));
  frozen.child.kill('SIGSTOP');
  await site.api('root').revokeToken(id);
  site.wire('garching-2').silence();
  await revoked.shows(/the connection to on-garching-1-\d+ was lost/);
  flooding.child.kill('SIGKILL');
  await cut.shows(/error: Connection failed/);
  const left = () =>
    site
      .instanceProcesses()
      .flatMap(
        ({ pid }) =>
          /^sleep\0(900\d)\0/.exec(readFileSync(`/proc/${pid}/cmdline`, 'utf8'))?.[1] ?? [],
      )
      .join() === '9000';
  await site.until('only the idle command is left', left, 45_000);
  expect(idle.child.exitCode).toBeNull();
  for (const { child } of [idle, frozen]) child.kill('SIGKILL');
}, 120_000);

test('with leadership on demand, each replica reaches the instances of all nodes', async () => {
  const flags = (name: string) => (name === 'root' ? ['--leadership', 'on-demand'] : []);
  const group = await startDeployment({ rootWorks: true, flags });
  try {
    const names = ['root', 'n2', 'n3'];
    for (const name of names.slice(1)) await group.addReplica(name, 'root', 'voter');
    const apply = () => group.apply('root', 'web', { replicas: 'per-node' }).then(() => true);
    await group.until('all replicas have reported their release', apply, 30_000);
    const instances = await group.running('root', 'web', names.length);
    await group.until(
      'no replica leads',
      async () => !(await group.api('root').group()).leader,
      30_000,
    );
    for (const name of names) {
      for (const { id } of instances) {
        const run = await group.cli(
          '--context',
          name,
          'exec',
          id,
          '--',
          'printenv',
          'TENDRIL_INSTANCE',
        );
        expect(run).toEqual({ exitCode: 0, stdout: `${id}\n`, stderr: '' });
      }
      expect(
        JSON.parse((await group.cli('--context', name, 'top', '-o', 'json')).stdout),
      ).toHaveLength(3);
    }
  } finally {
    await group.close();
  }
}, 120_000);
