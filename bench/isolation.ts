/**
 * The cost of a separate user id for each instance of the process runtime: time until the program
 * runs, processor time and memory.
 */
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { createProcessRuntime } from '../src/adapters/native/process.ts';
import { readRecord } from '../src/adapters/shared/supervisor/record.ts';
import { systemClock } from '../src/adapters/system-clock/clock.ts';
import { assert } from '../src/core/base/assert.ts';
import { serviceSpecSchema } from '../src/core/model/spec/service.ts';
import type { Runtime } from '../src/ports/runtime.ts';
import { type Bench, type Figure, figure, median } from './bench.ts';

const RUNS = 7;
const STARTS = 50;
const INSTANCES = 100;
const MODES = ['isolated', 'not isolated'] as const;
type Mode = (typeof MODES)[number];

export const isolation: Bench = {
  async run({ logProgress }) {
    const directory = mkdtempSync(join(tmpdir(), 'tendril-bench-'));
    const runtime = createProcessRuntime(
      { clock: systemClock },
      { directory, nodeUid: `bench-${process.pid}`, isIsolationOptional: true },
    );
    const exitCallbacks = new Map<string, () => void>();
    await runtime.open({ exited: (id) => exitCallbacks.get(id)?.() });
    try {
      const startMs = { isolated: [] as number[], 'not isolated': [] as number[] };
      const cpuMs = { isolated: [] as number[], 'not isolated': [] as number[] };
      const kilobytes = { isolated: [] as number[], 'not isolated': [] as number[] };
      for (let run = 1; run <= RUNS; run += 1) {
        logProgress(`run ${run} of ${RUNS}`);
        for (const mode of run % 2 === 0 ? MODES : MODES.toReversed()) {
          const beforeMs = readChildrenCpuMs();
          startMs[mode].push(median(await measureStartsMs(runtime, mode, exitCallbacks)));
          cpuMs[mode].push((readChildrenCpuMs() - beforeMs) / STARTS);
          kilobytes[mode].push(await measureMemoryKb(runtime, mode, directory));
        }
      }
      return figuresOf(startMs, cpuMs, kilobytes);
    } finally {
      await runtime.close();
      rmSync(directory, { recursive: true });
    }
  },
};

type Samples = Readonly<Record<Mode, number[]>>;

function figuresOf(startMs: Samples, cpuMs: Samples, kilobytes: Samples): Figure[] {
  const addedBy = (samples: Samples) =>
    samples.isolated.map((value, run) => value - (samples['not isolated'][run] ?? 0));
  return [
    ...MODES.map((mode) =>
      figure({ name: `start of a program, ${mode}`, unit: 'ms' }, startMs[mode]),
    ),
    ...MODES.map((mode) =>
      figure({ name: `processor time of a start, ${mode}`, unit: 'ms' }, cpuMs[mode]),
    ),
    // Isolation does not wait for anything. So on an idle machine, a start takes this much longer.
    figure(
      { name: 'processor time that isolation adds to a start', unit: 'ms', goal: { atMost: 5 } },
      addedBy(cpuMs),
    ),
    ...MODES.map((mode) =>
      figure({ name: `memory of a sleeping instance, ${mode}`, unit: 'kB' }, kilobytes[mode]),
    ),
    figure(
      { name: 'memory that isolation adds to an instance', unit: 'kB', goal: { atMost: 1000 } },
      addedBy(kilobytes),
    ),
  ];
}

/** Times from the call until the program has read the clock. */
async function measureStartsMs(
  runtime: Runtime,
  mode: Mode,
  exitCallbacks: Map<string, () => void>,
): Promise<number[]> {
  const times: number[] = [];
  for (let start = 0; start < STARTS; start += 1) {
    const exited = new Promise<void>((resolve) => exitCallbacks.set('clock-1', resolve));
    const startMs = performance.timeOrigin + performance.now();
    await startInstance(runtime, 'clock-1', mode, ['date', '+%s%N']);
    await exited;
    let printed = '';
    for await (const chunk of runtime.logs('clock-1', {
      follow: false,
      signal: new AbortController().signal,
    }))
      printed += Buffer.from(chunk).toString();
    times.push(Number(printed) / 1e6 - startMs);
    await runtime.remove('clock-1');
  }
  return times;
}

/**
 * Mean memory that the kernel charges to the control group of an instance: pages, kernel stacks,
 * credentials.
 */
async function measureMemoryKb(runtime: Runtime, mode: Mode, directory: string): Promise<number> {
  const ids = Array.from({ length: INSTANCES }, (_, index) => `sleep-${index}`);
  for (const id of ids) await startInstance(runtime, id, mode, ['sleep', '1000']);
  const kilobytes: number[] = [];
  for (const id of ids) {
    const record = readRecord(join(directory, id));
    assert(typeof record === 'object', 'a started instance has a record');
    while (readFileSync(`/proc/${record.pid}/comm`, 'utf8') !== 'sleep\n') await delay(1);
    kilobytes.push(readChargedBytes(record.cgroups) / 1e3);
  }
  for (const id of ids) await runtime.remove(id);
  return kilobytes.reduce((sum, each) => sum + each, 0) / INSTANCES;
}

async function startInstance(
  runtime: Runtime,
  id: string,
  mode: Mode,
  command: readonly string[],
): Promise<void> {
  const spec = serviceSpecSchema.parse({
    runtime: 'process',
    command,
    ...(mode === 'isolated' ? {} : { isolation: 'none' }),
  });
  await runtime.start({
    assignment: { id, service: 'bench', spec },
    hostPorts: {},
    address: '127.0.0.1',
  });
}

function readChargedBytes(groups: readonly string[]): number {
  for (const file of groups.flatMap((group) => [
    join(group, 'memory.current'),
    join(group, 'memory.usage_in_bytes'),
  ]))
    if (existsSync(file)) return Number(readFileSync(file, 'utf8'));
  throw new Error('this benchmark needs the memory controller of control groups');
}

/**
 * Processor time of all children that have ended, which Linux reports in hundredths of a second.
 */
function readChildrenCpuMs(): number {
  const fields = readFileSync('/proc/self/stat', 'utf8').split(') ')[1]?.split(' ') ?? [];
  return (Number(fields[13]) + Number(fields[14])) * 10;
}
