/** `tendril node shell`, through a root and a site (ADR 0043). */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { RunningCli } from '../../rig/running-cli.ts';

const NODE = 'ulm/ulm-1';
let site: Deployment;
beforeAll(async () => {
  site = await startDeployment({ clusters: { ulm: 1 } });
});
afterAll(() => site?.close());

const cli = (...words: string[]) => site.cli('--context', 'root', ...words);
const shell = (...words: string[]) => cli('node', 'shell', ...words);

test('a command has output, errors and an exit code, and is audited without arguments', async () => {
  const run = await shell(
    NODE,
    '--',
    'sh',
    '-c',
    'id -u; env | grep TENDRIL; echo hunter2 >&2; exit 3',
  );
  expect(run).toMatchObject({ exitCode: 3, stdout: '0\n', stderr: 'hunter2\n' });
  const readTrail = async () =>
    (await cli('audit', 'list', '--site', 'ulm', '--action', 'shell')).stdout || null;
  const stdout = await site.until('the record is committed', readTrail, 10_000);
  expect(stdout).toMatch(/shell +node\/ulm-1/);
  expect(stdout).not.toContain('hunter2');
  expect((await shell(NODE, '--', 'no-such-program')).exitCode).toBe(127);
  expect((await shell('ulm', '--', 'true')).stderr).toContain('ulm/NODE');
});

test.each([
  [[], 'not a tty'],
  [['-t'], '/dev/pts/'],
])('a login shell with %j reads its input', async (flags, output) => {
  const run = await site.cliWithInput(
    'tty; exit 4\n',
    '--context',
    'root',
    'node',
    'shell',
    NODE,
    ...flags,
  );
  expect(run).toMatchObject({ exitCode: 4, stdout: expect.stringContaining(output) });
});

test.each(['-i', '-t'])('a command with %s exits when its client is killed', async (flag) => {
  const client = RunningCli.start(
    site,
    'node',
    'shell',
    NODE,
    flag,
    '--',
    'sh',
    '-c',
    'echo pid $$; exec sleep 300',
  );
  const [, pid] = await client.shows(/pid (\d+)\s/);
  expect(existsSync(`/proc/${pid}/cwd`)).toBe(true);
  client.child.kill('SIGKILL');
  await site.until('the command has exited', async () => !existsSync(`/proc/${pid}/cwd`), 20_000);
});

test('the admin of one namespace gets no shell', async () => {
  const granted = await cli('user', 'create', 'ada', '--role', 'admin', '-n', 'default');
  expect(granted).toMatchObject({ exitCode: 0 });
  const token = (await cli('token', 'create', '--user', 'ada')).stdout.trim();
  const run = await shell('--token', token, NODE, '--', 'id');
  expect(run).toMatchObject({ stdout: '', stderr: expect.stringContaining('nodes.shell') });
});

test('debug/node-may-forbid-shell', async () => {
  const created = await site.cli('upgrade-key', 'create', join(site.directory, 'upgrade.key'));
  const pinned = ['--upgrade-key', created.stdout.trim()];
  for (const [name, flags, output] of [
    ['closed', ['--no-shell'], /^error.*--no-shell/s],
    ['pinned', pinned, /^error.*--upgrade-key/s],
    ['open', [...pinned, '--shell'], /^entered/],
  ] as const) {
    await site.addNode(name, 'root', flags);
    const isReady = async () => (await site.api('root').child('node', name)).state === 'ready';
    await site.until(`${name} is ready`, isReady, 30_000);
    const { stderr, stdout } = await shell(name, '--', 'echo', 'entered');
    expect(stdout + stderr).toMatch(output);
  }
});
