/** A process that survives SIGKILL, as it does in the freezer of cgroup v1. */
import { mkdtemp, readFile, rm, rmdir, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { createProcessRuntime } from '../../../src/adapters/native/process.ts';
import { systemClock } from '../../../src/adapters/system-clock/clock.ts';
import { serviceSpecSchema } from '../../../src/core/model/spec/service.ts';
import type { Clock } from '../../../src/ports/clock.ts';
import { until } from '../../rig/until.ts';

const FREEZER = '/sys/fs/cgroup/freezer';
const hurriedClock: Clock = {
  ...systemClock,
  elapsedMs: () => 100 * systemClock.elapsedMs(),
  startTimer: (delayMs, fire) => systemClock.startTimer(delayMs / 100, fire),
};

test('an instance neither starts nor counts as stopped while its stray process lives', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'tendril-strays-'));
  const open = async (clock: Clock) => {
    const opened = createProcessRuntime({ clock }, { directory, nodeUid: `strays-${process.pid}` });
    await opened.open({ exited: () => undefined });
    return opened;
  };
  const spec = serviceSpecSchema.parse({ runtime: 'process', command: ['sleep', '1000'] });
  const request = { assignment: { id: 'a-1', service: 'a', spec }, hostPorts: {}, address: '' };
  const group = await mkdtemp(join(FREEZER, 'tendril-'));
  const [state, record] = [join(group, 'freezer.state'), join(directory, 'a-1/instance.json')];
  let runtime = await open(systemClock);
  await runtime.start(request);
  await runtime.close();
  const { pid } = JSON.parse(await readFile(record, 'utf8'));
  onTestFinished(async () => {
    await writeFile(join(FREEZER, 'cgroup.procs'), `${pid}`);
    await runtime.close();
    runtime = await open(systemClock);
    await runtime.remove('a-1');
    await runtime.close();
    await Promise.all([rmdir(group), rm(directory, { recursive: true })]);
  });
  await writeFile(record, '');
  await writeFile(join(group, 'cgroup.procs'), `${pid}`);
  await writeFile(state, 'FROZEN');
  await until('it is frozen', async () => (await readFile(state, 'utf8')) === 'FROZEN\n', 30_000);
  runtime = await open(hurriedClock);
  await expect(runtime.start(request)).rejects.toThrow('did not exit');
  await expect(runtime.stop('a-1', 0)).rejects.toThrow('did not exit');
});
