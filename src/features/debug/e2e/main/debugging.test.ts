/** `exec`, `cp`, `port-forward` and `top`, through a root and a cluster to a node (ADR 0043). */
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { chmod, mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../../../../../test/rig/deployment.ts';
import { RunningCli } from '../../../../../test/rig/running-cli.ts';
import { PROGRAM } from '../../../../../test/rig/tendril-process.ts';

const ECHO = `
import os, socket
listener = socket.create_server(('127.0.0.1', int(os.environ['PORT'])))
while True:
  user, _ = listener.accept()
  user.sendall(user.makefile('rb').read()); user.close()
`;

let site: Deployment;
/** A file system of 1 MB that each user can write to. */
let small: string;
beforeAll(async () => {
  site = await startDeployment({ clusters: { garching: 1 } });
  small = join(site.directory, 'small');
  await mkdir(small);
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=1m', 'none', small]);
  const placement = { cluster: 'garching' };
  await site.apply('root', 'web', { env: { GREETING: 'hello' }, placement });
  const spec = { runtime: 'python', script: ECHO, ports: [{ name: 'echo' }], placement };
  const echo = { apiVersion: 'tendril/v1', kind: 'Service', metadata: { name: 'echo' }, spec };
  await site.api('root').apply([echo as never], { dryRun: false });
  await site.addReplica('follower', 'root', 'learner');
  await site.running('root', 'web', 1);
  await site.running('root', 'echo', 1);
});
afterAll(async () => {
  execFileSync('umount', ['--lazy', small]);
  await site?.close();
});

const cli = (...words: string[]) => site.cli('--context', 'root', ...words);

const beginCli = (...words: string[]) => RunningCli.start(site, ...words);

test.each([
  ['the leader', ['--context', 'root']],
  ['a follower', ['--context', 'follower']],
  ['a follower and the API of the cluster', ['--context', 'follower', '--site', 'garching']],
])('exec has input, output, errors and an exit code through %s', async (_way, flags) => {
  const script = 'cat; echo $GREETING >&2; exit 3';
  const input = randomBytes(500_000).toString('hex');
  const run = await site.cliWithInput(
    input,
    ...flags,
    'exec',
    'web',
    '-i',
    '--',
    'sh',
    '-c',
    script,
  );
  expect([run.exitCode, run.stdout === input]).toEqual([3, true]);
  expect(run.stderr).toMatch(/^Using web-\S+ on garching\/garching-1\.\nhello\n$/);
});

test('events name the token and the program, but no arguments', async () => {
  const id = (await site.target('root')).token.split('.')[2];
  const messagesAt = async (orchestrator: string) =>
    (await site.api(orchestrator).events()).map(({ message }) => message);
  expect(await messagesAt('root')).toContain(`exec sh, by token ${id}`);
  const below = (await messagesAt('garching')).filter((message) => message.startsWith('exec'));
  expect(below).toEqual(Array(3).fill(`exec sh, by token ${id} of the parent`));
});

test('a viewer can use only top', async () => {
  const token = await site.token('root', 'viewer');
  await writeFile(join(site.directory, 'note.txt'), 'note');
  const runs = await Promise.all(
    [
      ['exec', 'web', '--', 'true'],
      ['--site', 'garching', 'exec', 'web', '--', 'true'],
      ['cp', 'web:/etc/passwd', 'stolen'],
      ['cp', 'note.txt', 'web:'],
      ['port-forward', 'echo', ':echo'],
      ['top', 'nodes'],
    ].map((words) => cli('--token', token, ...words)),
  );
  expect(runs.map(({ exitCode }) => exitCode)).toEqual([4, 4, 4, 4, 4, 0]);
  expect(runs[5]?.stdout).toMatch(/^garching\/garching-1 +\S+ +\d+% +\S+i +\d+%$/m);
});

test('a terminal follows the size of the local one, and gets Ctrl-C', async () => {
  const line = `tty; stty rows 31 cols 97; exec ${process.execPath} ${PROGRAM} exec web -it -- sh`;
  const terminal = new RunningCli(site, 'script', ['-qec', line, '/dev/null']);
  const { child, exitCode } = terminal;
  const [, device = ''] = await terminal.shows(/(\/dev\/pts\/\d+)[\s\S]*\$ /);
  // One job, because Ctrl-C is lost if it hits a short job that is just exiting.
  child.stdin.write('sh -c "while :; do stty size; sleep 0.05; done"\n');
  await terminal.shows(/31 97/);
  execFileSync('stty', ['-F', device, 'rows', '40', 'cols', '120']);
  await terminal.shows(/40 120/);
  child.stdin.write('\x03');
  await terminal.shows(/\^C[\s\S]*\$ /);
  child.stdin.write('exit 5\n');
  expect(await exitCode).toBe(5);
});

test('top shows a busy command, which ends when its client is killed', async () => {
  const before = site.instanceProcesses().length;
  const busy = beginCli('exec', 'web', '--', 'sh', '-c', 'sleep 99 & echo on; while :; do :; done');
  await busy.shows(/on/);
  const [first, second] = JSON.parse((await cli('top', '-o', 'json')).stdout);
  busy.child.kill('SIGKILL');
  expect(first).toMatchObject({ id: 'web-1', service: 'web', node: 'garching/garching-1' });
  expect(first.cpuMilli).toBeGreaterThan(second.cpuMilli);
  expect(second.memoryBytes).toBeGreaterThan(2 ** 20);
  await site.until(
    'the command has ended',
    () => site.instanceProcesses().length === before,
    5_000,
  );
});

test('exec and cp accept the name that any level gives an instance', async () => {
  const id = (await site.api('garching').instances('web'))[0]?.id ?? '';
  const runs = await Promise.all([
    cli('exec', id, '--', 'printenv', 'GREETING'),
    cli('exec', 'garching/web-1', '--', 'printenv', 'GREETING'),
    cli('exec', 'web-1', '--site', 'garching', '--', 'printenv', 'GREETING'),
  ]);
  expect(runs.map(({ stderr, stdout }) => stdout || stderr)).toEqual(Array(3).fill('hello\n'));
  expect(await cli('cp', `garching/${id}:/etc/passwd`, 'users')).toMatchObject({ exitCode: 0 });
});

test('cp copies folders and files in both directions, as the user of the instance', async () => {
  const local = (path: string) => join(site.directory, path);
  const bytes = randomBytes(3_000_000);
  await mkdir(local('site/deep'), { recursive: true });
  await writeFile(local('site/deep/large'), bytes);
  await writeFile(local('private'), 'key');
  await chmod(local('private'), 0o600);
  expect(await cli('cp', 'site', 'web:')).toEqual({
    exitCode: 0,
    stdout: '',
    stderr: 'Using web-1 on garching/garching-1.\n',
  });
  const [, , denied, fullThere] = await Promise.all([
    cli('cp', 'web-1:site', 'back'),
    cli('cp', 'web:site/deep/large', '.'),
    cli('cp', `web:${local('private')}`, 'stolen'),
    cli('cp', 'site/deep/large', `web:${small}/renamed`),
  ]);
  for (const path of ['back/deep/large', 'large'])
    expect((await readFile(local(path))).equals(bytes)).toBe(true);
  expect(denied.stderr).toMatch(/The copy failed: .*Permission denied/);
  expect(fullThere.stderr).toMatch(/The disk is full: .*renamed in the instance is incomplete/);
  const fullHere = await cli('cp', 'web:site/deep/large', small);
  expect(fullHere.stderr).toMatch(/The disk is full: .*large was not copied/);
  expect(await readdir(small)).toEqual(['renamed']);
});

test('port-forward passes connections to a declared port', async () => {
  const forward = beginCli('port-forward', 'echo', ':echo');
  const [, port] = await forward.shows(/127\.0\.0\.1:(\d+) to port echo of echo/);
  for (const bytes of [randomBytes(2_000_000), Buffer.from('again')]) {
    const answer = await buffer(connect(Number(port), '127.0.0.1').end(bytes));
    expect(answer.equals(bytes)).toBe(true);
  }
  forward.child.kill('SIGINT');
  expect(await forward.exitCode).toBe(130);
  expect((await cli('port-forward', 'echo', ':22')).stderr).toMatch(
    /port 22; its ports: echo \(\d+\)/,
  );
  const events = await site.api('root').events();
  expect(events.filter(({ message }) => message.includes('to port echo'))).toHaveLength(1);
});

test('exec says so if the program is missing, or the instance ends', async () => {
  expect(await cli('exec', 'web', '--', 'none')).toMatchObject({ exitCode: 127 });
  const waiting = beginCli('exec', 'web', '--', 'sh', '-c', 'echo on; sleep 99');
  await waiting.shows(/on/);
  await cli('scale', 'web', '0');
  await waiting.shows(/The instance has exited: web-1/);
  expect(await waiting.exitCode).toBe(1);
  expect((await cli('exec', 'web', '--', 'true')).stderr).toMatch(/service web is not running/);
});
