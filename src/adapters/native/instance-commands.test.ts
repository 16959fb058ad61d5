/** What ends with a command. These tests need control groups. */

import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { until } from '../../../test/conformance/runtime-node.ts';
import { serviceSpecSchema } from '../../core/model/spec/service.ts';
import type { RunningCommand, Runtime } from '../../ports/runtime.ts';
import { Cgroups } from '../shared/linux/cgroup.ts';
import { isEnded, readStat } from '../shared/linux/proc.ts';
import { createProcessRuntime } from './process.ts';
import { clock, leftovers } from './testing.ts';

const NODE_UID = `uid-commands-${process.pid}`;
const ASSIGNMENT = {
  id: 'a-1',
  service: 'sample',
  spec: serviceSpecSchema.parse({ runtime: 'process', command: ['sleep', '1000'] }),
};
/** Has left the session of the command, and its parent has ended. */
const DETACH = '(setsid sh -c "echo \\$\\$; exec sleep 1000" &)';

let directory: string;
let runtimes: Runtime[];

async function open(cgroups?: Cgroups): Promise<Runtime> {
  const runtime = createProcessRuntime({ clock, cgroups }, { directory, nodeUid: NODE_UID });
  runtimes.push(runtime);
  await runtime.open({ exited: () => undefined });
  return runtime;
}

function run(runtime: Runtime, script: string, mayBeStopped = false): Promise<RunningCommand> {
  const { signal } = new AbortController();
  return runtime.execute(ASSIGNMENT, { command: ['sh', '-c', script], signal, mayBeStopped });
}

/** The process id that the command prints. */
async function printedPid({ output }: RunningCommand): Promise<number> {
  let text = '';
  for await (const chunk of output) {
    text += Buffer.from(chunk).toString();
    if (text.includes('\n')) break;
  }
  return Number(text);
}

const runs = (pid: number) => !isEnded(readStat(pid));

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'tendril-commands-'));
  runtimes = [];
  const runtime = await open();
  await runtime.start({ assignment: ASSIGNMENT, hostPorts: {}, address: '127.0.0.1' });
});

afterEach(async () => {
  await runtimes.at(-1)?.remove('a-1');
  for (const runtime of runtimes) await runtime.close();
  expect(await leftovers('process', directory, NODE_UID, 'a-1')).toEqual([]);
  await rm(directory, { recursive: true });
});

test('a process that has detached itself ends with its command', async () => {
  const [runtime] = runtimes;
  if (!runtime) throw new Error('no runtime');
  const running = await run(runtime, `${DETACH}; sleep 0.2; exit 3`);
  const pid = await printedPid(running);
  expect(await running.exit).toMatchObject({ exitCode: 3 });
  await until('it has ended', () => !runs(pid));
});

test.each(['stops', 'crashes'])(
  'a command ends when tendril %s, and the instance runs on',
  async (how) => {
    const [runtime] = runtimes;
    if (!runtime) throw new Error('no runtime');
    const pid = await printedPid(await run(runtime, `${DETACH}; sleep 1000`));
    expect(runs(pid)).toBe(true);
    if (how === 'stops') await runtime.close();
    const next = await open();
    await until('it has ended', () => !runs(pid));
    expect(await next.list()).toMatchObject([{ id: 'a-1', running: true }]);
    const after = await run(next, 'exit 0');
    after.output[Symbol.asyncIterator]()
      .next()
      .catch(() => undefined);
    expect(await after.exit).toMatchObject({ exitCode: 0 });
  },
);

test('a command in a stopped instance has its limits, and leaves no process behind', async () => {
  const [runtime] = runtimes;
  if (!runtime) throw new Error('no runtime');
  await runtime.stop('a-1', 0);
  const pid = await printedPid(await run(runtime, `${DETACH}; sleep 2`, true));
  expect(await readFile(`/proc/${pid}/cgroup`, 'utf8')).toContain(`${NODE_UID}-process/a-1`);
  await until('it has ended', () => !runs(pid));
});

test.each([
  ['with', undefined],
  ['without', Cgroups.none()],
])('a command ends with its stopped instance, %s control groups', async (_, cgroups) => {
  await runtimes[0]?.stop('a-1', 0);
  await runtimes[0]?.close();
  const runtime = await open(cgroups);
  const pid = await printedPid(await run(runtime, `${DETACH}; sleep 1000`, true));
  await runtime.remove('a-1');
  expect(runs(pid)).toBe(false);
});
