/** What only virtual machines have, and their bad input, with the real QEMU (ADR 0036). */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, renameSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { clock } from '../../../src/adapters/native/testing.ts';
import { diagnoseQemu } from '../../../src/adapters/native/vm/diagnose-qemu.ts';
import { withQmp } from '../../../src/adapters/native/vm/qmp.ts';
import type { GuestArchitecture } from '../../../src/adapters/native/vm/vm-runtime.ts';
import { RuntimeNode, until } from '../../conformance/runtime-node.ts';
import { GuestFiles, vmFixture } from '../../conformance/vm-fixture.ts';
import {
  armUnikernel,
  countingDisk,
  crash,
  exit,
  exitIfNetworkCard,
  powerOff,
  print,
  unikernel,
} from '../../rig/unikernels.ts';

let files: GuestFiles;
let node: RuntimeNode;

async function openNode(architecture?: GuestArchitecture): Promise<void> {
  const uid = `uid-${process.pid}-${Date.now()}`;
  node = new RuntimeNode(vmFixture(files, architecture), join(files.folder, uid), uid);
  await node.open();
}

beforeEach(() => {
  files = new GuestFiles();
  return openNode();
});
afterEach(async () => {
  vi.unstubAllEnvs();
  await node.dispose();
  files.remove();
});

type Spec = Parameters<RuntimeNode['start']>[1];

async function runToEnd(spec: Spec, id = 'guest-1') {
  const before = node.exitsOf(id).length;
  await node.start(id, spec);
  await until('it has ended', () => node.exitsOf(id).length > before, 60_000);
  return node.exitsOf(id).at(-1);
}

/** Returns the name of an artifact that `qemu-img` has written to `image`. */
function qemuImg(...words: readonly string[]): string {
  execFileSync('qemu-img', words, { cwd: files.folder });
  return files.add(readFileSync(join(files.folder, 'image')));
}

test.each(['raw', 'qcow2'])(
  'a %s disk boots, and each instance has its own changes',
  async (format) => {
    const disk = qemuImg('convert', '-O', format, files.add(countingDisk()), 'image');
    const image = readFileSync(files.pathOf(disk));
    for (const id of ['first-1', 'first-1', 'second-1'])
      expect(await runToEnd({ runtime: 'vm', disk }, id)).toMatchObject({ exitCode: 0 });
    expect([await node.lines('first-1'), await node.lines('second-1')]).toEqual([
      ['1', '2'],
      ['1'],
    ]);
    expect(readFileSync(files.pathOf(disk)).equals(image)).toBe(true);
  },
);

test('a disk boots although another team has locked the same image', async () => {
  const disk = files.add(countingDisk());
  const script = 'import fcntl, sys; f = open(sys.argv[1]); fcntl.lockf(f, 1); input(0)';
  const holder = spawn('python3', ['-uc', script, files.pathOf(disk)]);
  onTestFinished(() => void holder.kill());
  await once(holder.stdout, 'data');
  expect(await runToEnd({ runtime: 'vm', disk })).toMatchObject({ exitCode: 0 });
});

test('a disk of 100 GB takes almost no space, and Linux can write to its end', async () => {
  const disk = qemuImg('create', '-f', 'qcow2', 'image', '100G');
  const last = `bs=1M count=1 of=/dev/vda seek=${100 * 1024 - 1} conv=fsync`;
  await runToEnd({
    ...files.linux(`dd if=/dev/zero ${last} && blockdev --getsize64 /dev/vda; poweroff -f`),
    disk,
  });
  expect(await node.lines('guest-1')).toContain(String(100 * 2 ** 30));
  expect(statSync(join(node.directory, 'guest-1/overlay.qcow2')).size).toBeLessThan(4 * 2 ** 20);
});

test.each([
  ['a backing file', ['-b', '/etc/passwd', '-F', 'raw', 'image'], /refers to another file/],
  ['a data file', ['-o', 'data_file=data', 'image', '1M'], /refers to another file/],
  ['a size of 1 PiB', ['image', '1P'], /larger than 2 TiB/],
])('vm/untrusted-images: refuses an image with %s', async (_, words, message) => {
  const disk = qemuImg('create', '-f', 'qcow2', ...words);
  await expect(node.start('guest-1', { runtime: 'vm', disk })).rejects.toThrow(message);
  expect(await node.runtime.list()).toEqual([]);
});

test('vm/untrusted-images: another format that names a file is a raw disk, which does not boot', async () => {
  const secret = files.pathOf(files.add(countingDisk()));
  const disk = qemuImg('create', '-f', 'qed', '-b', secret, '-F', 'raw', 'image');
  expect(await runToEnd({ runtime: 'vm', disk })).toMatchObject({ exitCode: 1 });
  expect(await node.lines('guest-1')).toEqual([]);
});

test('a panic and a crash are failures, and do not count for the next run', async () => {
  const { initrd: _, ...withoutRoot } = files.linux('');
  expect(await runToEnd(withoutRoot)).toEqual({
    exitCode: 1,
    reason: expect.stringMatching(/^kernel panic: VFS: Unable to mount root fs/),
  });
  expect(await runToEnd(files.unikernel(crash))).toEqual({
    exitCode: 1,
    reason: 'the guest crashed, rebooted or cannot boot',
  });
  expect(await runToEnd(files.unikernel(powerOff))).toMatchObject({ exitCode: 0 });
});

test('with noNetwork, a guest has no network card', async () => {
  const spec = { runtime: 'vm', kernel: files.add(unikernel(exitIfNetworkCard)) } as const;
  expect(await runToEnd(spec)).toMatchObject({ reason: 'exited with code 1' });
  expect(await runToEnd({ ...spec, noNetwork: true })).toMatchObject({ exitCode: 0 });
});

test('a guest that causes events without end does not fill the disk', async () => {
  // mov dx, 0x505; mov al, 2; out dx, al; jmp back. So it tells `pvpanic` of a crash kernel.
  await node.start('guest-1', files.unikernel(Buffer.from('66ba0505b002eeebfd', 'hex')));
  await until('most of its events take no space', () => {
    const { blocks, size } = statSync(join(node.directory, 'guest-1/qemu-events.out'));
    return size > 2 ** 20 && blocks * 512 < size / 2;
  });
});

test('a damaged image fails with the problem that QEMU has found', async () => {
  const disk = files.add(Buffer.from('QFI\xfb'.padEnd(512, '\0'), 'latin1'));
  expect((await runToEnd({ runtime: 'vm', disk }))?.reason).toMatch(/spec.disk: .*qcow2 version/);
});

test('Linux with too little memory is refused', async () => {
  await expect(node.start('guest-1', { ...files.linux(''), resources: {} })).rejects.toThrow(
    /spec.resources.memory: this kernel needs more than \d+Mi/,
  );
});

test('a file that is no kernel is refused, or fails with the message of QEMU', async () => {
  const zeros = { runtime: 'vm', kernel: files.add(Buffer.alloc(100_000)) } as const;
  await expect(node.start('guest-1', zeros)).rejects.toThrow(/is not an x86-64 kernel/);
  expect(await runToEnd({ runtime: 'vm', kernel: files.add(readFileSync('/bin/sh')) })).toEqual({
    exitCode: 1,
    reason: expect.stringMatching(/^qemu.*kernel/),
  });
  expect(await runToEnd(files.unikernel(exit(63)))).toMatchObject({ exitCode: 63 });
});

test('vm/no-option-injection, vm/guest-only-environment: the command line and the environment reach only the guest', async () => {
  const hostile = `a=1,,b=2,initrd=/etc/passwd -drive file=/etc/passwd '$(reboot)'`;
  const env = { LD_PRELOAD: '/none.so', TEXT: `${hostile}\nEND\n\`id\` \\ ${'x'.repeat(9_000)}` };
  const linux = files.linux('unset LD_PRELOAD; cat /proc/cmdline; echo "$TEXT"; echo end');
  const commandLine = `${linux.commandLine} -- ${hostile}`;
  await node.start('guest-1', { ...linux, commandLine, env, ports: [{ containerPort: 80 }] });
  const lines = await node.linesUntil('guest-1', (line) => line === 'end');
  expect(lines.join('\n')).toBe(`console=ttyS0 panic=-1 ${commandLine}\n${env.TEXT}\nend`);

  const { pid } = (await node.runtime.listeningProcess('guest-1', [])) ?? {};
  const ofQemu = (name: string) => readFileSync(`/proc/${pid}/${name}`, 'utf8');
  expect(ofQemu('environ') + ofQemu('cmdline')).not.toContain('none.so');
  expect(ofQemu('status')).toMatch(/^Seccomp:\s+2$/m);
  expect(ofQemu('status')).not.toMatch(/^Uid:\s+0\s/m);
  // The guest has a network by now, and refuses connections.
  const port = { name: 'http', containerPort: 80, protocol: 'tcp', reach: 'network' } as const;
  expect(await node.runtime.closedPorts('guest-1', [port])).toEqual(['http (tcp/80 in the guest)']);
});

test('a guest can fill its memory, and a port is open although it closes each connection', async () => {
  const fill = 'mount -t tmpfs -o size=1G memory /tmp; dd if=/dev/zero of=/tmp/a bs=1M count=170';
  const { request } = await node.start('guest-1', {
    ...files.linux(`${fill} && { nc -ll -p 80 -e true & echo full; }`),
    resources: { memory: '256Mi' },
    ports: [{ containerPort: 80 }],
  });
  await node.linesUntil('guest-1', (line) => line === 'full');
  const { ports } = request.assignment.spec;
  await until(
    'it listens',
    async () => (await node.runtime.closedPorts('guest-1', ports)).length === 0,
  );
  expect(node.exits).toEqual([]);
});

test('an instance cannot lead commands to the socket of another one', async () => {
  for (const id of ['victim-1', 'hostile-1']) {
    await node.start(id, files.unikernel(print('ready\n')));
    await node.linesUntil(id, (line) => line === 'ready');
  }
  const [victim, own] = ['victim-1', 'hostile-1'].map((id) => join(node.directory, id, 'work/qmp'));
  const ask = (path = '') => withQmp(clock, path, (qmp) => qmp.execute('query-status'));
  expect(await ask(own)).toMatchObject({ running: true });
  rmSync(own ?? '');
  symlinkSync(victim ?? '', own ?? '');
  await expect(ask(own)).rejects.toThrow('QEMU has no control socket');
  renameSync(victim ?? '', own ?? '');
  await expect(ask(own)).rejects.toThrow('QEMU has no control socket');
});

test('no command runs beside a guest', async () => {
  const { request } = await node.start('guest-1', files.unikernel());
  await expect(node.execute(request, 'id')).rejects.toThrow(/runtime vm cannot run commands/);
});

test('an arm64 guest boots', async () => {
  await node.dispose();
  await openNode('aarch64');
  const kernel = files.add(armUnikernel('hello from arm64\n'));
  expect(await runToEnd({ runtime: 'vm', kernel })).toMatchObject({ exitCode: 0 });
  expect(await node.lines('guest-1')).toEqual(['hello from arm64']);
});

test('without QEMU, or with an old one, the node and doctor say what to install', async () => {
  vi.stubEnv('PATH', files.folder);
  const missing = 'QEMU is not installed (package qemu-system-x86)';
  expect(await node.runtime.detect()).toEqual({ available: false, detail: missing });
  const advice = 'For virtual machines, install QEMU 7.2 or newer.';
  expect(await diagnoseQemu()).toEqual({ finding: missing, advice });
  const old = '#!/bin/sh\necho QEMU emulator version 6.2.0';
  writeFileSync(join(files.folder, 'qemu-system-x86_64'), old, { mode: 0o755 });
  expect(await diagnoseQemu()).toEqual({ finding: 'QEMU 6.2.0 is too old', advice });
});
