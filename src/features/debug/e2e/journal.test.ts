/** `logs --node` against a real journald, which runs in its own mount namespace. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, readFile, rmdir } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../../../../test/rig/deployment.ts';
import { RunningCli } from '../../../../test/rig/running-cli.ts';
import { PROGRAM } from '../../../../test/rig/tendril-process.ts';

const JOURNALD = `
mount -t tmpfs none /run && mount -t tmpfs none /var/log && mkdir -p /run/systemd/journal
if [ -e /etc/machine-id ]; then
  tr -d - < /proc/sys/kernel/random/uuid > /run/machine-id
  mount --bind /run/machine-id /etc/machine-id
fi
exec /lib/systemd/systemd-journald`;
/** Does what systemd does for a unit: joins its control group, and connects the output. */
const UNIT = `
for group in $GROUPS_OF_UNIT; do echo $$ > "$group/cgroup.procs"; done
exec systemd-cat sh -c 'JOURNAL_STREAM=$(stat -L -c %d:%i /proc/$$/fd/2) exec "$@"' sh "$@"`;

let site: Deployment;
let journald: ChildProcess;
let node: ChildProcess | undefined;
let groups: string[];

beforeAll(async () => {
  site = await startDeployment();
  journald = spawn('unshare', ['--mount', 'sh', '-ec', JOURNALD], { stdio: 'ignore' });
  const mounts = (await readFile('/proc/mounts', 'utf8')).split('\n').map((one) => one.split(' '));
  groups = mounts
    .filter(([, , type, options]) => type === 'cgroup2' || options?.includes('name=systemd'))
    .map(([, path = '']) => join(path, `tendril-test-${process.pid}.service`));
  for (const group of groups) await mkdir(group);
  const sockets = () => readFile(`/proc/${journald.pid}/root/run/systemd/journal/kernel-seqnum`);
  await site.until('journald runs', sockets, 20_000);
});
afterAll(async () => {
  await kill(node);
  await kill(journald);
  await site?.close();
  for (const group of groups)
    await site.until('the group is empty', () => rmdir(group).then(() => true), 10_000);
});

async function kill(child: ChildProcess | undefined): Promise<void> {
  if (child?.kill('SIGKILL')) await once(child, 'exit');
}

async function startNode(): Promise<void> {
  const up = [PROGRAM, 'up', '--name', 'box', '--data-dir', join(site.directory, 'box')];
  const joining = ['--join', (await site.target('root')).server];
  const words = [
    process.execPath,
    ...up,
    ...joining,
    '--token',
    await site.token('root', 'worker'),
  ];
  node = spawn('nsenter', ['-m', '-t', `${journald.pid}`, 'sh', '-ec', UNIT, 'sh', ...words], {
    env: { ...site.env, GROUPS_OF_UNIT: groups.join(' ') },
    stdio: 'ignore',
  });
}

test('logs --node shows the lines from before a crash, and follows across the restart', async () => {
  const starts = async () => {
    const { stdout } = await site.cli('--context', 'root', 'logs', '--node', 'box');
    return stdout.match(/^\S+Z info {2}up name=box$/gm)?.length;
  };
  await startNode();
  await site.until('the node is up', async () => (await starts()) === 1, 60_000);
  const followed = RunningCli.start(site, 'logs', '--node', 'box', '-f');
  await followed.shows(/up name=box/);
  await kill(node);
  await startNode();
  await site.until('the log has both runs', async () => (await starts()) === 2, 60_000);
  const { input } = await followed.shows(/up name=box.*retrying.*up name=box/s);
  followed.child.kill();
  expect(input.match(/up name=box/g)).toHaveLength(2);
}, 180_000);
