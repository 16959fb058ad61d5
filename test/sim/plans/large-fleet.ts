/** Measures a plan over many sites. They share this process, but not a processor in real life. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { systemClock } from '../../../src/adapters/system-clock/clock.ts';
import { FairQueue } from '../../../src/async/fair-queue.ts';
import { assert, must } from '../../../src/core/base/assert.ts';
import { summaryOfNode } from '../../../src/core/capacity/summaries.ts';
import type { ClientRequest } from '../../../src/core/model/requests.ts';
import { TestOrchestrator } from '../../../src/core/orchestrator/testing/site.ts';
import type { FleetPlan } from '../../../src/features/plans/core/schema.ts';
import { PlannerTree, shopRequest } from './planned-fleet.ts';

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

/** Real cores with one box each, but no agents or networks, which would take minutes to start. */
class LargeFleet extends PlannerTree {
  readonly #root = new TestOrchestrator({ name: 'root', entriesPerSnapshot: Infinity });
  readonly #sites = new Map<string, TestOrchestrator>();

  constructor(count: number, isSmall: (at: number) => boolean, first: ClientRequest) {
    super();
    this.#root.isChecked = false;
    for (let at = 0; at < count; at++) {
      const name = `s${String(at).padStart(4, '0')}`;
      const site = new TestOrchestrator({ name });
      const total = { cpuMilli: 4_000, memoryBytes: isSmall(at) ? 2 ** 29 : 2 ** 32, diskBytes: 0 };
      const box = {
        name: 'box',
        architecture: 'amd64',
        runtimes: ['process'],
        labels: {},
        load: 0,
      };
      site.node('box');
      site.report('box', [], [], { summary: summaryOfNode({ ...box, total, free: total }) });
      site.step({ type: 'uplinkOpened', session: name });
      this.#root.cluster(name, []);
      this.#root.request({ type: 'revokeToken', id: name }); // their number is limited
      this.#sites.set(name, site);
    }
    this.#exchange();
    this.#root.request(first);
    for (let round = 0; round < 4; round++) this.#exchange();
  }

  get nowMs(): number {
    return this.#root.nowMs;
  }

  coreOf(name: string) {
    return (name === 'root' ? this.#root : must(this.#sites.get(name), name)).core;
  }

  #exchange(): void {
    for (const message of this.#root.saidToChildren.splice(0))
      this.#sites.get(message.session)?.step({ type: 'uplinkMessageReceived', message });
    for (const [child, site] of this.#sites) {
      site.converge('box');
      site.pass(500);
      for (const message of site.saidToParent.splice(0))
        this.#root.step({ type: 'childMessageReceived', child, message });
    }
    this.#root.pass(500);
  }
}

/** Updates an application of two services. With waves, every fiftieth site is too small. */
export async function measurePlan(count: number, hasWaves: boolean): Promise<PlanFigures> {
  const release = (memory: string) => {
    const db = { replicas: 'per-site', volumes: [{ name: 'data', path: 'data' }] };
    const till = { replicas: 'per-site', resources: { memory } };
    return shopRequest({ db, till }, hasWaves ? WAVES : undefined);
  };
  const fleet = new LargeFleet(count, (at) => hasWaves && at % 50 === 49, release('100Mi'));
  let [calls, sitesCpuMs, longestSliceMs, isDone] = [0, 0, 0, false];
  // Slices and timeouts follow the CPU time, so that a busy machine does not change the plan.
  fleet.timers = { ...systemClock, elapsedMs: () => cpuMs() - sitesCpuMs };
  const processor = new FairQueue({ limit: 1 });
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
  assert(plan.sites.some(({ wave }) => wave) === hasWaves, 'the plan has the requested waves');
  await nextTurn();
  const rootCpuMs = cpuMs() - startCpuMs - sitesCpuMs;
  return {
    plan,
    calls,
    wallMs: performance.now() - startMs,
    rootCpuMs,
    sitesCpuMs,
    longestSliceMs,
  };
}

function cpuMs(): number {
  const { system, user } = process.cpuUsage();
  return (system + user) / 1_000;
}
