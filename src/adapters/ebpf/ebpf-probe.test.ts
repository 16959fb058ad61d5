import { closeSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { describeLatencyProbe } from '../../../test/conformance/latency-probe.ts';
import { buildProgram, runProgram } from '../../../test/rig/child-program.ts';
import { until } from '../../../test/rig/until.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { EbpfLatencyProbe } from './ebpf-probe.ts';
import { bpf, bpfAttributes, openCgroupRoot } from './kernel.ts';

const VICTIM = join(import.meta.dirname, '../../../test/conformance/latency-probe-victim.ts');
const PROG_QUERY = 16;
const CGROUP_SOCK_OPS = 3;

describeLatencyProbe('eBPF', async () => EbpfLatencyProbe.open());

test('leaves nothing in the kernel when its process is killed', async () => {
  const before = attachedPrograms();
  const victim = runProgram([process.execPath, await buildProgram(VICTIM), 'eBPF']);
  await until('it watches', () => victim.lines.length > 0, 10_000);
  const added = attachedPrograms().filter((id) => !before.includes(id));
  expect(added).not.toEqual([]);
  victim.process.kill('SIGKILL');
  // Other tests may add programs at the same time. They end, too.
  await until('it is gone', () => !attachedPrograms().some((id) => added.includes(id)), 10_000);
});

test('refuses more ports than it can hold, and frees those that it has taken', async () => {
  const probe = EbpfLatencyProbe.open();
  const ports = Array.from({ length: limits.watchedPorts + 1 }, (_, at) => at + 1);
  const watch = (some: readonly number[]) =>
    probe.watch({ id: 'web', pid: process.pid, ports: some });
  await expect(watch(ports)).rejects.toMatchObject({ code: 'users_unmeasurable' });
  await watch([1]);
  await probe.close();
});

function attachedPrograms(): readonly number[] {
  const group = openCgroupRoot();
  const ids = Buffer.alloc(64 * 4);
  const query = bpfAttributes({ 0: group, 4: CGROUP_SOCK_OPS, 24: 64 }, { 16: ids });
  bpf('listing the programs', PROG_QUERY, query);
  closeSync(group);
  return Array.from({ length: query.bytes.readUInt32LE(24) }, (_, at) => ids.readUInt32LE(at * 4));
}
