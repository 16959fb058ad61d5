/** Two real QEMUs, and the moments of a live migration that a deployment cannot time (ADR 0032). */

import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import { afterAll, expect, test } from 'vitest';
import { QMP_SOCKET, qemuArguments } from '../../../src/adapters/native/vm/qemu-arguments.ts';
import { openQemuMachine, type QemuMachine } from '../../../src/adapters/native/vm/qemu-machine.ts';
import { withQmp } from '../../../src/adapters/native/vm/qmp.ts';
import { EVENTS_FILES } from '../../../src/adapters/native/vm/vm-exit.ts';
import { join as joinStreams } from '../../../src/adapters/streams/join.ts';
import { systemClock } from '../../../src/adapters/system-clock/clock.ts';
import { must } from '../../../src/core/base/assert.ts';
import { unikernel } from '../../rig/unikernels.ts';
import { until } from '../../rig/until.ts';

const directory = mkdtempSync(join(tmpdir(), 'tendril-qemu-'));
const processes: ChildProcess[] = [];
afterAll(() => {
  for (const qemu of processes) qemu.kill('SIGKILL');
  rmSync(directory, { recursive: true, force: true });
});

/** `inc dword [address]` on 16 pages from 0x200000, and a jump back. */
const COUNT_FOR_EVER = Buffer.from(
  `${[...'0123456789abcdef'].map((page) => `ff05 00${page}0 2000`).join('')} eb9e`.replaceAll(
    ' ',
    '',
  ),
  'hex',
);

const { signal } = new AbortController();

async function startMachine(awaitsGuest: boolean): Promise<QemuMachine> {
  const own = join(directory, String(processes.length));
  const work = join(own, 'work');
  mkdirSync(work, { recursive: true });
  writeFileSync(join(work, 'kernel'), unikernel(COUNT_FOR_EVER));
  writeFileSync(join(work, 'disk'), Buffer.alloc(2 ** 20));
  execFileSync('qemu-img', ['create', '-q', '-f', 'qcow2', join(own, 'overlay.qcow2'), '1M']);
  execFileSync('mkfifo', [join(own, `${EVENTS_FILES}.in`)]);
  writeFileSync(join(own, `${EVENTS_FILES}.out`), '');
  const words = qemuArguments({
    architecture: 'x86_64',
    hasKvm: false,
    memoryBytes: 32 * 2 ** 20,
    processors: 1,
    kernel: { isLinux: false, hasInitrd: false, commandLine: '' },
    disk: 'raw',
    firmware: null,
    hasNetwork: true,
    ports: [],
    awaitsGuest,
  });
  const environment = openSync(join(work, 'kernel'), 'r');
  const qemu = spawn('qemu-system-x86_64', words, {
    cwd: work,
    stdio: [...Array<'ignore'>(6).fill('ignore'), environment],
  });
  processes.push(qemu);
  const isRunning = async () => qemu.exitCode === null;
  const machine = must(await openQemuMachine(systemClock, { own, work }, isRunning), 'QEMU');
  if (awaitsGuest) await machine.listen();
  return machine;
}

/** Copies to a new target, until the guest is paused. */
async function copyUntilPause(source: QemuMachine): Promise<QemuMachine> {
  const target = await startMachine(true);
  const request = (name: 'disk' | 'memory') => ({
    signal,
    onProgress: () => undefined,
    connect: async () => {
      // On a slow link, QEMU needs several passes over the memory.
      await execute(0, 'migrate-set-parameters', { 'max-bandwidth': 500_000 });
      const stream = await target.connect(name);
      return (own: Duplex) => joinStreams(own, stream);
    },
  });
  await source.copyDisk(request('disk'));
  await source.copyMemory(request('memory'));
  expect([await source.state(), await target.state()]).toEqual(['paused', 'empty']);
  return target;
}

/** `number`: of the machine, in the order of their starts. */
function execute(number: number, command: string, parameters: object): Promise<unknown> {
  const path = join(directory, String(number), 'work', QMP_SOCKET);
  return withQmp(systemClock, path, (qmp) => qmp.execute(command, parameters));
}

function readCounter(number: number): Promise<unknown> {
  return execute(number, 'human-monitor-command', { 'command-line': 'xp /1wx 0x200000' });
}

test('migration/failure-keeps-source: a paused guest can be taken back at each step, and arrives with all its writes', async () => {
  const source = await startMachine(false);
  await until(
    'the guest counts',
    async () => !/0x00000000/.test(`${await readCounter(0)}`),
    30_000,
  );
  await copyUntilPause(source);
  await source.resume();
  expect(await source.state()).toBe('running');

  const dying = await copyUntilPause(source);
  processes.at(-1)?.kill('SIGKILL');
  await dying.closed;
  await expect(source.copyRest(signal)).rejects.toThrow('QEMU');
  await source.resume();
  expect(await source.state()).toBe('running');

  for (const isTakenBack of [true, false]) {
    const target = await copyUntilPause(source);
    await Promise.all([source.copyRest(signal), target.received(signal)]);
    // migration/source-exits-first
    expect([await source.state(), await target.state()]).toEqual(['paused', 'paused']);
    expect(await readCounter(processes.length - 1)).toBe(await readCounter(0));
    await (isTakenBack ? source : target).resume();
    const states = [await source.state(), await target.state()];
    expect(states).toEqual(isTakenBack ? ['running', 'paused'] : ['paused', 'running']);
  }
});
