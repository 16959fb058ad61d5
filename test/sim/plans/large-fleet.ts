/** Measures a plan over many sites. They share this process, but not a processor in real life. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { systemClock } from '../../../src/adapters/system-clock/clock.ts';
import { LimitedQueue } from '../../../src/async/limited-queue.ts';
import type { FleetPlan } from '../../../src/features/plans/core/schema.ts';
import { PlannedFleet, shopRequest } from './planned-fleet.ts';

export interface PlanFigures {
  readonly plan: FleetPlan;
  readonly calls: number;
  /** With all sites computing one after another. */
  readonly wallMs: number;
  readonly rootCpuMs: number;
  readonly sitesCpuMs: number;
  /** The most CPU time in one turn of the event loop, for which a heartbeat would have to wait. */
  readonly longestSliceMs: number;
}

const WAVES = {
  waves: [
    { name: 'pilot', share: '1%', soak: '1h' },
    { name: 'rest', maxFailed: '10%' },
  ],
};

/** Updates an application of two services. With waves, every fiftieth site is too small. */
export async function measurePlan(count: number, hasWaves: boolean): Promise<PlanFigures> {
  const sites = Array.from({ length: count }, (_, at) => ({
    path: `s${String(at).padStart(4, '0')}`,
    nodes: [hasWaves && at % 50 === 49 ? 512 : 4_096],
  }));
  const release = (memory: string) => {
    const db = { replicas: 'per-site', volumes: [{ name: 'data', path: 'data' }] };
    const till = { replicas: 'per-site', resources: { memory } };
    return shopRequest({ db, till }, hasWaves ? WAVES : undefined);
  };
  const fleet = await PlannedFleet.start(sites);
  await fleet.apply(release('100Mi'));
  await fleet.world.run(12_000);
  let [calls, sitesCpuMs, longestSliceMs, isDone] = [0, 0, 0, false];
  // Slices and timeouts follow the CPU time, so that a busy machine does not change the plan.
  fleet.timers = { ...systemClock, elapsedMs: () => cpuMs() - sitesCpuMs };
  const processor = new LimitedQueue(1);
  fleet.wire = (_site, body, serve) =>
    processor.run(async () => {
      await nextTurn();
      const beforeMs = cpuMs();
      const response = await serve(body);
      sitesCpuMs += cpuMs() - beforeMs;
      calls += 1;
      return response;
    });
  const watchTurns = (lastMs: number) => {
    longestSliceMs = Math.max(longestSliceMs, cpuMs() - lastMs);
    if (!isDone) setImmediate(watchTurns, cpuMs());
  };
  const [startMs, startCpuMs] = [performance.now(), cpuMs()];
  watchTurns(startCpuMs);
  const plan = await fleet.plan([release('600Mi')]).finally(() => {
    isDone = true;
  });
  await nextTurn();
  const rootCpuMs = cpuMs() - startCpuMs - sitesCpuMs;
  return { plan, calls, wallMs: performance.now() - startMs, rootCpuMs, sitesCpuMs, longestSliceMs };
}

function cpuMs(): number {
  const { system, user } = process.cpuUsage();
  return (system + user) / 1_000;
}
