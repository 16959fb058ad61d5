/**
 * Shells, `exec`, reboots and upgrades while the log accepts nothing. No node can reboot the host:
 * each has a mount namespace in which a script replaces `/sbin/reboot`, and a file the boot id.
 */
import { execFile } from 'node:child_process';
import { randomBytes, randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { AuditRecord } from '../../../src/core/model/views/audit.ts';
import { Deployment } from '../../rig/deployment.ts';
import { buildPackage, changePackage } from '../../rig/packages.ts';
import { ensureBuilt } from '../../rig/tendril-process.ts';

vi.setConfig({ testTimeout: 300_000 });

const run = promisify(execFile);
const WAIT_MS = 60_000;
const MASK = `mount --bind "$0/reboot" /sbin/reboot
mount --bind "$0/boot-id" /proc/sys/kernel/random/boot_id
exec "$@"`;

let folder: string;
let site: Deployment;

beforeEach(async () => {
  await ensureBuilt();
  folder = await mkdtemp(join(tmpdir(), 'tendril-without-log-'));
  await run('chmod', ['755', folder]);
  await mkdir(join(folder, 'disk'));
  await run('mount', ['-t', 'tmpfs', '-o', 'size=2g', 'tendril-test', join(folder, 'disk')]);
});

afterEach(async () => {
  await site.abandon();
  await run('umount', [join(folder, 'disk')]);
  await rm(folder, { recursive: true });
});

async function addMachine(name: string) {
  const own = join(folder, name);
  await mkdir(own);
  await writeFile(join(own, 'reboot'), `#!/bin/sh\ntouch ${own}/rebooted\n`, { mode: 0o755 });
  await writeFile(join(own, 'boot-id'), randomUUID());
  const command = ['unshare', '--mount', 'sh', '-ec', MASK, own];
  return { command, address: '127.0.0.1', entrance: async (port: number) => port };
}

const cli = (line: string) => site.cli('--context', 'root', ...line.split(' '));

/** Starts a root that runs `web`, whose program can take an update lock. */
async function startRoot(leadership = 'standing'): Promise<void> {
  site = new Deployment(join(folder, 'disk/site'), {
    rootWorks: true,
    network: { add: addMachine },
    env: { TENDRIL_CONFIG: join(folder, 'config.yaml') },
    flags: (name) => (name === 'root' ? ['--leadership', leadership] : []),
  });
  await site.open();
  expect((await cli('node shell root -- cat /sbin/reboot')).stdout).toContain('/root/rebooted');
  await site.apply('root', 'web', { update: { provenAfter: '1s', maxLock: '10m' } });
  await site.running('root', 'web', 1);
}

/** Adds a second voter, and kills it. */
async function loseQuorum(): Promise<void> {
  const second = await site.addReplica('second', 'root', 'voter');
  const readGroup = () => site.api('root').group();
  const areVoters = async () =>
    (await readGroup()).replicas.filter(({ role }) => role === 'voter').length === 2;
  await site.until('both replicas vote', areVoters, WAIT_MS);
  await second.kill();
  const isLeaderless = async () => !(await readGroup()).replicas.some(({ leads }) => leads);
  await site.until('there is no leader', isLeaderless, WAIT_MS);
}

async function expectSessions(): Promise<void> {
  expect(await cli('node shell root -- echo shell')).toMatchObject({
    exitCode: 0,
    stdout: 'shell\n',
  });
  expect(await cli('exec web -- echo exec')).toMatchObject({ exitCode: 0, stdout: 'exec\n' });
}

async function expectReboot(flags = ''): Promise<void> {
  const command = cli(`node reboot root --timeout 2m ${flags}`.trim());
  await site.until('the reboot', () => existsSync(join(folder, 'root/rebooted')), WAIT_MS);
  expect(site.root.instances()).toEqual([]);
  await site.root.powerCut();
  await writeFile(join(folder, 'root/boot-id'), randomUUID());
  await site.root.start();
  expect(await command).toMatchObject({
    exitCode: 0,
    stdout: expect.stringMatching(/rebooted\n$/),
  });
  expect(site.root.instances()).not.toEqual([]);
}

async function expectAudited(...actions: string[]): Promise<void> {
  const hasAll = async () => {
    const { items = [] } = JSON.parse((await cli('audit list -o json')).stdout || '{}');
    return actions.every((one) => items.some(({ action }: AuditRecord) => action === one));
  };
  await site.until(`the trail has ${actions}`, hasAll, WAIT_MS);
}

test('a root with a full disk opens sessions and reboots', async () => {
  await run('mount', ['-o', 'remount,size=12m', join(folder, 'disk')]);
  await startRoot();
  const isRefused = async () => {
    await run('sh', ['-c', 'cat /dev/zero >>"$0" 2>&-; true', join(folder, 'disk/ballast')]);
    const env = { VALUE: randomBytes(4_000).toString('hex') };
    return site.apply('root', 'new', { replicas: 0, env }).then(() => null, String);
  };
  expect(await site.until('changes are refused', isRefused, WAIT_MS)).toContain('disk is full');
  await expectSessions();
  await expectReboot();
  await rm(join(folder, 'disk/ballast'));
  await expectAudited('exec', 'reboot');
});

test.each(['standing', 'on-demand'])(
  'reboot/forced-without-quorum: with %s leadership, a replica maintains its own node',
  async (leadership) => {
    await startRoot(leadership);
    const viewer = await site.token('root', 'viewer');
    const { stdout: socket } = await cli('exec web -- printenv TENDRIL_SOCKET');
    await loseQuorum();
    await expectSessions();
    for (const line of ['node shell root -- true', 'exec web -- true', 'node reboot root --force'])
      expect(await cli(`--token ${viewer} ${line}`), line).toMatchObject({ exitCode: 4 });
    const [unforced, other] = await Promise.all([
      cli('node reboot root'),
      cli('node reboot second --force'),
    ]);
    expect(unforced.stderr).toMatch(/No quorum.*add\s+--force/s);
    expect(other.stderr).toMatch(/does\s+not\s+reach\s+second/);

    const lock = (method: string) =>
      run('curl', ['-f', '--unix-socket', socket.trim(), '-X', method, 'http://node/lock?ttl=10m']);
    await lock('PUT');
    expect((await cli('node reboot root --force')).stderr).toContain('an update lock covers root');
    await lock('DELETE');

    await expectReboot('--force');
    expect((await cli('node reboot root --force')).stderr).toMatch(
      /not\s+heard\s+from\s+a\s+leader/,
    );
    await site.node('second').start();
    await expectAudited('exec', 'announce-reboot', 'reboot');
  },
);

test('with on-demand leadership, a replica without a quorum upgrades its workers, but not itself', async () => {
  const file = await changePackage(await buildPackage('npm', folder), { version: '9.0.0' });
  await startRoot('on-demand');
  await site.addNode('box', 'root');
  await loseQuorum();
  const { stdout } = await cli(`upgrade --file ${file}`);
  expect(stdout).toMatch(/^box: upgraded from \S+ to 9.0.0$/m);
  expect(stdout).toMatch(/^root: skipped: .*joins its group/m);
  await site.node('second').start();
  await expectAudited('upgrade');
});
