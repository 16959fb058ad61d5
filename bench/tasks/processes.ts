/**
 * Tasks that start real processes. The best possible value is a loop that starts the same program
 * with the same isolation, and without an orchestrator.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createProcessRuntime } from '../../src/adapters/native/process.ts';
import { systemClock } from '../../src/adapters/system-clock/clock.ts';
import { serviceSpecSchema } from '../../src/core/model/spec/service.ts';
import type { Deployment } from '../../test/rig/deployment.ts';
import { timeOf } from '../bench.ts';

const COMMAND = ['true'];
/** Processes that run at the same time. */
const WIDTH = 16;

/** From the request until the client has the result. */
export function measureRoundTripMs(deployment: Deployment, id: string): Promise<number> {
  const { runs } = deployment.api('root');
  return timeOf(async () => {
    await runs.submit([runOf(id)]);
    await runs.get(id, 10_000);
  });
}

/** From the first request until the last result is recorded, as tasks per second. */
export async function measureTaskRate(
  deployment: Deployment,
  name: string,
  tasks: number,
): Promise<number> {
  const { runs } = deployment.api('root');
  const ids = Array.from({ length: tasks }, (_, index) => `${name}-${index}`);
  const elapsedMs = await timeOf(async () => {
    await runs.submit(ids.map(runOf));
    for (const id of ids) await runs.get(id, 30_000);
  });
  return (tasks * 1_000) / elapsedMs;
}

export async function measureLoopRate(processes: number): Promise<number> {
  const directory = mkdtempSync(join(tmpdir(), 'tendril-bench-'));
  const exitCallbacks = new Map<string, () => void>();
  const runtime = createProcessRuntime(
    { clock: systemClock },
    { directory, nodeUid: `bench-${process.pid}`, isIsolationOptional: true },
  );
  await runtime.open({ exited: (id) => exitCallbacks.get(id)?.() });
  const spec = serviceSpecSchema.parse({ runtime: 'process', command: COMMAND });
  let started = 0;
  const startNext = async (): Promise<void> => {
    while (started < processes) {
      const id = `loop-${started++}`;
      const exited = new Promise<void>((resolve) => exitCallbacks.set(id, resolve));
      const assignment = { id, service: 'loop', spec };
      await runtime.start({ assignment, hostPorts: {}, address: '127.0.0.1' });
      await exited;
      await runtime.remove(id);
    }
  };
  try {
    const elapsedMs = await timeOf(() => Promise.all(Array.from({ length: WIDTH }, startNext)));
    return (processes * 1_000) / elapsedMs;
  } finally {
    await runtime.close();
    rmSync(directory, { recursive: true });
  }
}

function runOf(id: string) {
  const resources = { cpu: (2 * CPUS) / WIDTH, memory: '16Mi' };
  return { id, name: 'no-op', spec: { runtime: 'process' as const, command: COMMAND, resources } };
}
/** Of each of the two nodes. */
export const CPUS = 8;
