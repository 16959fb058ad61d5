/**
 * Takes the place of `tendril up` in the guest of test/long/containers/oci-guest.test.ts. It runs
 * three times: at boot, after a restart of its unit, and after a power cut. It prints what it
 * observes.
 */
import { execSync } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { createOciRuntime } from '../../src/adapters/oci/oci-runtime.ts';
import { systemClock as clock } from '../../src/adapters/system-clock/clock.ts';
import { serviceSpecSchema } from '../../src/core/model/spec/service.ts';
import type { TerminalSpec } from '../../src/ports/runtime.ts';
import { createLocalImage } from './local-image.ts';

const LIMITS = 'cd /sys/fs/cgroup; cat memory.max memory.swap.max cpu.max pids.max /proc/1/cgroup';

const image = await createLocalImage('/image.json', ['/busybox.tar']);
const runtime = createOciRuntime(
  { clock, listeningPorts: async () => null },
  { node: 'guest', directory: '/var/lib/tendril/container', layers: '/var/lib/tendril/layers' },
);
const exits = new EventEmitter();
const report = (name: string, value: unknown) =>
  writeFileSync(1, `\nfound ${JSON.stringify([name, value])}\n`);
const list = async () =>
  (await runtime.list()).map(({ exitCode, id, running }) => `${id} ${running} ${exitCode}`).sort();

function assignmentOf(id: string, script = '') {
  const spec = serviceSpecSchema.parse({
    runtime: 'container',
    image: 'busybox',
    imageDigest: `sha256:${image.config.sha256}`,
    command: ['sh', '-c', script],
    capabilities: { add: ['MKNOD'] },
    resources: { cpu: 0.9, memory: '16Mi', limits: { pids: 50 } },
  });
  return { id, service: id, spec };
}

function start(id: string, script: string) {
  return runtime.start({ assignment: assignmentOf(id, script), image, hostPorts: {}, address: '' });
}

async function run(script: string, terminal?: TerminalSpec): Promise<string> {
  const { output } = await runtime.execute(assignmentOf('db'), {
    command: ['sh', '-c', script],
    signal: new AbortController().signal,
    streams: terminal && { terminal, input: new PassThrough(), writeErrors: async () => {} },
  });
  return (await text(output)).trim().replace(/\s+/g, ' ');
}

async function boot(): Promise<void> {
  report('detail', (await runtime.detect()).detail);
  await start('db', 'exec sleep 9999');
  report('limits', await run(LIMITS));
  report('device', await run('mknod /dev/a c 1 11; true </dev/a'));
  report('unshare', await run('unshare -U true'));
  report('terminal', await run('stty size', { type: 'vt100', rows: 30, columns: 90 }));
  report('use', await runtime.measure('db'));
  const [[exit]] = await Promise.all([
    once(exits, 'greedy'),
    start('greedy', 'exec tail /dev/zero'),
  ]);
  report('greedy', exit.reason);
  await start('task', 'trap "exit 3" USR1; sleep 9999 & wait');
  execSync('systemctl daemon-reload; systemctl restart tendril');
}

async function restart(): Promise<void> {
  report('adopted', await list());
  report('adoptedLimits', await run(LIMITS));
  const task = await runtime.listeningProcess('task', []);
  if (task) process.kill(task.pid, 'SIGUSR1');
  await once(exits, 'task');
  await run('echo rows >/kept; sync');
  await start('unsynced', 'exec sleep 9999');
  writeFileSync('/proc/sysrq-trigger', 'b');
}

async function recover(): Promise<void> {
  report('recovered', (await list()).slice(0, 3));
  for (const id of ['db', 'unsynced']) await start(id, 'exec sleep 9999');
  report('kept', await run('cat /kept'));
  for (const { id } of await runtime.list()) await runtime.remove(id);
  await runtime.close();
  report('left', `${execSync('ls /sys/fs/cgroup; cat /proc/mounts')}`.match(/tendril/g));
}

setInterval(() => undefined, 1_000); // monitors do not keep a process alive
try {
  appendFileSync('/runs', '.');
  await runtime.open({ exited: (id, exit) => exits.emit(id, exit) });
  await [boot, restart, recover][readFileSync('/runs').length - 1]?.();
} catch (error) {
  report('error', String(error));
}
execSync('busybox poweroff -f');
