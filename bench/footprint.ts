/**
 * Memory, CPU time and disk writes of idle processes on loopback.
 *
 * Three workers of one root, and three nodes that are root, cluster and worker at once. All are
 * idle. The measurement begins one minute after their start.
 *
 * The figures:
 *  - resident memory: `VmRSS` at the end, 1 MB = 10⁶ bytes. It includes all pages of Node's own
 *    program file, for every process.
 *  - proportional memory (PSS): `smaps_rollup`: shared pages are divided among the processes.
 *  - CPU: user and system time, as a share of one core.
 *  - written to disk: `write_bytes` of `/proc/PID/io`, for all processes together.
 *  - empty Node.js process: `node -e 'setInterval(() => {}, 1e9)'` at the same time, as the lower
 *    bound.
 *
 * The workers have joined since their start. This is the larger case, because a restarted worker
 * does not load the code for joining. One client keeps a connection to the measured root.
 *
 * The second part repeats the experiment of RODS: 1, 5, 10, 20 and 30 workers join an orchestrator
 * one after the other, and each step is measured for a tenth of the time. With `--replicas 3`, the
 * orchestrator has three replicas that are also workers, first with a standing leader and then with
 * leadership on demand. The result should not depend on the number of workers, and nothing should
 * be written.
 *
 * `--minutes 2` measures for 2 minutes instead of 10.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { setTimeout as delay } from 'node:timers/promises';
import { type Bench, type BenchContext, type Figure, figure } from './bench.ts';
import { measureGrowth } from './footprint-growth.ts';
import { type IdleUsage, measureIdle, valuesOf } from './process-usage.ts';
import { withDeployment } from './with-deployment.ts';

const SETTLE_MS = 60_000;
/** Number of processes of each kind. */
const COPIES = 3;

export const footprint: Bench = {
  run: async (context) => [...(await measureKinds(context)), ...(await measureGrowth(context))],
};

function measureKinds(context: BenchContext): Promise<readonly Figure[]> {
  return withDeployment({ nodes: COPIES }, (tree) =>
    withResources(
      Array.from(
        { length: COPIES },
        () => (use: (pid: number) => Promise<readonly Figure[]>) =>
          withDeployment({ rootWorks: true }, (allInOne) => use(allInOne.root.pid)),
      ),
      async (allInOnes) => {
        const workers = [...tree.processes.values()]
          .filter(({ port }) => port === null)
          .map(({ pid }) => pid);
        return withEmptyNode((emptyNode) =>
          measureAll(context, {
            workers,
            allInOnes,
            root: [tree.root.pid],
            emptyNode: [emptyNode],
          }),
        );
      },
    ),
  );
}

/** The idle processes, by their kind. */
interface ByKind<T> {
  readonly workers: readonly T[];
  readonly allInOnes: readonly T[];
  readonly root: readonly T[];
  readonly emptyNode: readonly T[];
}

async function measureAll(
  { logProgress, idleMinutes }: BenchContext,
  { workers, allInOnes, root, emptyNode }: ByKind<number>,
): Promise<readonly Figure[]> {
  logProgress(`waiting for ${SETTLE_MS / 1_000} s`);
  await delay(SETTLE_MS);
  const pids = [...workers, ...allInOnes, ...root, ...emptyNode];
  logProgress(`measuring ${pids.length} idle processes for ${idleMinutes} min`);
  const measured = await measureIdle(pids, idleMinutes);
  const usageOf = (some: readonly number[]): readonly IdleUsage[] =>
    measured.filter((_, at) => some.includes(pids[at] ?? 0));
  const usage: ByKind<IdleUsage> = {
    workers: usageOf(workers),
    allInOnes: usageOf(allInOnes),
    root: usageOf(root),
    emptyNode: usageOf(emptyNode),
  };
  return [...memoryFigures(usage), ...activityFigures(usage, `${idleMinutes} min`)];
}

function memoryFigures({
  workers,
  allInOnes,
  root,
  emptyNode,
}: ByKind<IdleUsage>): readonly Figure[] {
  return [
    figure(
      {
        name: 'worker idle, resident memory',
        unit: 'MB',
      },
      valuesOf(workers, 'residentMb'),
    ),
    figure(
      { name: 'worker idle, proportional memory (PSS)', unit: 'MB' },
      valuesOf(workers, 'proportionalMb'),
    ),
    figure(
      {
        name: 'all-in-one idle, resident memory',
        unit: 'MB',
      },
      valuesOf(allInOnes, 'residentMb'),
    ),
    figure(
      { name: 'all-in-one idle, proportional memory (PSS)', unit: 'MB' },
      valuesOf(allInOnes, 'proportionalMb'),
    ),
    figure(
      { name: `root of ${COPIES} nodes idle, resident memory`, unit: 'MB' },
      valuesOf(root, 'residentMb'),
    ),
    figure(
      { name: 'for comparison: empty Node.js process, resident memory', unit: 'MB' },
      valuesOf(emptyNode, 'residentMb'),
    ),
  ];
}

function activityFigures(
  { workers, allInOnes, root }: ByKind<IdleUsage>,
  duration: string,
): readonly Figure[] {
  const written = valuesOf([...workers, ...allInOnes, ...root], 'writtenBytes');
  return [
    figure(
      {
        name: `worker idle, CPU over ${duration}`,
        unit: '% of a core',
        goal: { atMost: 0.3 },
      },
      valuesOf(workers, 'cpuPercent'),
    ),
    figure(
      { name: `all-in-one idle, CPU over ${duration}`, unit: '% of a core', goal: { atMost: 0.3 } },
      valuesOf(allInOnes, 'cpuPercent'),
    ),
    figure(
      { name: `root of ${COPIES} nodes idle, CPU over ${duration}`, unit: '% of a core' },
      valuesOf(root, 'cpuPercent'),
    ),
    figure(
      {
        name: `written to disk in ${duration}, all Tendril processes together`,
        unit: 'bytes',
        goal: { atMost: 0 },
      },
      [written.reduce((sum, bytes) => sum + bytes, 0)],
    ),
  ];
}

async function withEmptyNode<T>(use: (pid: number) => Promise<T>): Promise<T> {
  const child: ChildProcess = spawn(process.execPath, ['-e', 'setInterval(() => {}, 1e9)'], {
    env: {},
    stdio: 'ignore',
  });
  try {
    return await use(child.pid ?? 0);
  } finally {
    child.kill('SIGKILL');
  }
}

type ResourceScope<T, R> = (use: (value: T) => Promise<R>) => Promise<R>;

/** Acquires the resources one after the other, and releases them in reverse order. */
function withResources<T, R>(
  resources: readonly ResourceScope<T, R>[],
  use: (values: readonly T[]) => Promise<R>,
): Promise<R> {
  const [first, ...others] = resources;
  if (!first) return use([]);
  return first((value) => withResources(others, (values) => use([value, ...values])));
}
