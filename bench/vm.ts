/**
 * The time from the start of a guest to the first line of its console (ADR 0037): through the
 * runtime `vm`, and with QEMU alone, which gets the same arguments.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { must } from '../src/core/base/assert.ts';
import { bootArtifactsOf } from '../src/core/model/spec/vm.ts';
import { RuntimeNode } from '../test/conformance/runtime-node.ts';
import { GuestFiles, vmFixture } from '../test/conformance/vm-fixture.ts';
import { print } from '../test/rig/unikernels.ts';
import { type Bench, type Figure, figure, timeOf } from './bench.ts';

const RUNS = 15;

type GuestSpec = Extract<Parameters<RuntimeNode['start']>[1], { runtime: 'vm' }>;

export const vm: Bench = {
  run: async ({ logProgress }) => {
    const files = new GuestFiles();
    const uid = `bench-${process.pid}`;
    const node = new RuntimeNode(vmFixture(files), join(files.folder, uid), uid);
    try {
      await node.open();
      logProgress('Linux');
      const linux = await compare('Linux', { ...files.linux(''), commandLine: '' }, node, files);
      logProgress('unikernel');
      const unikernel = await compare('unikernel', files.unikernel(print('up\n')), node, files);
      return [...linux, ...unikernel];
    } finally {
      await node.dispose();
      files.remove();
    }
  },
};

async function compare(
  name: string,
  spec: GuestSpec,
  node: RuntimeNode,
  files: GuestFiles,
): Promise<readonly Figure[]> {
  const start = async () => {
    await node.start('guest-1', spec);
    await node.linesUntil('guest-1', () => true);
  };
  // The first start also loads the code, and tries KVM.
  await start();
  const { pid } = must(await node.runtime.listeningProcess('guest-1', []), 'the process of QEMU');
  const command = readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0').slice(0, -1);
  const folder = mkdtempSync(join(files.folder, 'bare-'));
  for (const { name: artifact, path } of bootArtifactsOf(spec))
    symlinkSync(files.pathOf(artifact), join(folder, path));

  const pairs: (readonly [number, number])[] = [];
  while (pairs.length < RUNS) {
    await node.runtime.remove('guest-1');
    const bareMs = await timeBareStart(command, folder);
    pairs.push([await timeOf(start), bareMs]);
  }
  await node.runtime.remove('guest-1');
  const guest = `${name}, ${command.includes('kvm') ? 'KVM' : 'emulated'}`;
  return [
    figure(
      { name: `${guest}: start → first line, to QEMU alone`, unit: '×', goal: { atMost: 1.1 } },
      pairs.map(([ownMs, bareMs]) => ownMs / bareMs),
    ),
    figure(
      { name: `${guest}: start → first line`, unit: 'ms' },
      pairs.map(([ownMs]) => ownMs),
    ),
    figure(
      { name: `${guest}: QEMU alone`, unit: 'ms' },
      pairs.map(([, bareMs]) => bareMs),
    ),
  ];
}

async function timeBareStart([program = '', ...words]: readonly string[], cwd: string) {
  // Only the runtime provides the environment of the guest, and the files for events.
  const args = words.map((word) =>
    word.replace(/\/proc\/self\/fd\/\d+/, '/dev/null').replace(/^pipe,(id=\w+),.*/, 'null,$1'),
  );
  const startMs = performance.now();
  const qemu = spawn(program, args, { cwd, stdio: ['ignore', 'pipe', 'inherit'] });
  const ended = once(qemu, 'exit');
  let tookMs: number | undefined;
  for await (const bytes of qemu.stdout) {
    if (tookMs !== undefined || !bytes.includes('\n')) continue;
    tookMs = performance.now() - startMs;
    qemu.kill('SIGKILL');
  }
  await ended;
  return must(tookMs, 'a line of QEMU');
}
