/** Short WebAssembly tasks on two nodes, beside processes that do the same (ADR 0037). */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { assert } from '../../src/core/base/assert.ts';
import type { Deployment } from '../../test/rig/deployment.ts';
import { type Bench, figure } from '../bench.ts';
import { readCpuMs } from '../process-usage.ts';
import { REPOSITORY } from '../repository.ts';
import { withDeployment } from '../with-deployment.ts';

const RUNS = 5;
const MODULES = 1_000;
const PROCESSES = 200;
const ROUND_TRIPS = 30;

/** Both print one line. With the default resources, each node takes 20 at a time. */
const TASKS = {
  module: { runtime: 'wasm', moduleFile: join(REPOSITORY, 'examples/hello-wasm/hello.wasm') },
  process: { runtime: 'process', command: ['echo', 'Hello from a process'] },
};

interface BatchTimes {
  /** From the request until the last result is recorded. */
  readonly elapsedMs: number;
  /** Of the root and the nodes, without the processes that they start. */
  readonly cpuMs: number;
}

export const wasm: Bench = {
  run: ({ logProgress }) =>
    withDeployment({ nodes: 2 }, async (deployment) => {
      await declareTasks(deployment);
      const run = (task: keyof typeof TASKS, batch: string, count: number) =>
        runBatch(deployment, task, `${task}-${batch}`, count);
      const singlesMs: number[] = [];
      for (let at = 0; at < ROUND_TRIPS; at += 1)
        singlesMs.push((await run('module', `single-${at}`, 1)).elapsedMs);
      const modules: BatchTimes[] = [];
      const processes: BatchTimes[] = [];
      for (let at = 1; at <= RUNS; at += 1) {
        logProgress(`run ${at} of ${RUNS}`);
        modules.push(await run('module', `${at}`, MODULES));
        processes.push(await run('process', `${at}`, PROCESSES));
      }
      return [
        figure(
          { name: '1,000 short wasm tasks on two nodes', unit: '1/s', goal: { atLeast: 500 } },
          modules.map(({ elapsedMs }) => (MODULES * 1_000) / elapsedMs),
        ),
        figure(
          { name: 'the same tasks as processes', unit: '1/s' },
          processes.map(({ elapsedMs }) => (PROCESSES * 1_000) / elapsedMs),
        ),
        figure(
          { name: 'CPU time of root and nodes for one wasm task', unit: 'ms' },
          modules.map(({ cpuMs }) => cpuMs / MODULES),
        ),
        figure({ name: 'submit to result of one wasm task, warm', unit: 'ms' }, singlesMs.slice(2)),
        figure({ name: 'the first one, with the start of its process', unit: 'ms' }, [
          singlesMs[0] ?? Number.NaN,
        ]),
      ];
    }),
};

async function declareTasks(deployment: Deployment): Promise<void> {
  const file = join(deployment.directory, 'tasks.yaml');
  const documents = Object.entries(TASKS).map(([name, spec]) =>
    JSON.stringify({ apiVersion: 'tendril/v1', kind: 'Task', metadata: { name }, spec }),
  );
  await writeFile(file, documents.join('\n---\n'));
  const { exitCode, stderr } = await deployment.cli('--context', 'root', 'apply', '-f', file);
  assert(exitCode === 0, stderr);
}

async function runBatch(
  deployment: Deployment,
  name: string,
  batch: string,
  count: number,
): Promise<BatchTimes> {
  const { runs } = deployment.api('root');
  const readAllCpuMs = () =>
    [...deployment.processes.values()].reduce((sum, { pid }) => sum + readCpuMs(pid), 0);
  const ids = Array.from({ length: count }, (_, index) => `${batch}-${index}`);
  const [startMs, startCpuMs] = [Date.now(), readAllCpuMs()];
  await runs.submit(ids.map((id) => ({ id, name })));
  let cpuMs: number | undefined;
  let endMs = startMs;
  // The last comes first, so that these requests do not compete with the tasks.
  for (const id of ids.toReversed()) {
    let run = await runs.get(id, 30_000);
    while (run.endedAtMs === null) run = await runs.get(id, 30_000);
    assert(run.state === 'SUCCEEDED', `${id} is ${run.state}`);
    cpuMs ??= readAllCpuMs() - startCpuMs;
    endMs = Math.max(endMs, count === 1 ? Date.now() : run.endedAtMs);
  }
  return { elapsedMs: endMs - startMs, cpuMs: cpuMs ?? 0 };
}
