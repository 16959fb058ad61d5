/**
 * What 1,000 sites cost a real root: they join, get two versions, idle, and lose the root.
 *
 * A real root with 1,000 one-box sites, which share four processes. Each site is a real
 * orchestrator core with its own certificate and the real uplink over MQTT and TLS. Its log is in
 * memory, and its node is simulated as in scale, so no program starts. `--quick` runs 20 sites.
 *
 * The figures:
 *  - all sites join: each gets a token and joins, four at a time, until the root lists all as
 *    online.
 *  - a new service, an update: a `per-site` service with `maxParallel: 50` and `provenAfter: 1s`,
 *    until the root lists every site as healthy with that version.
 *  - idle root: as in footprint, for two minutes, after two minutes of rest.
 *  - restart of the root: after SIGKILL, from the start of the process until every site has a new
 *    session and is listed as healthy.
 *
 * The sites share the machine with the root, so each step also reports the root's CPU time. That
 * includes listing all sites once a second, which is also the resolution of the times.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { siteKind } from '../src/services/sites/core/kind.ts';
import type { SiteView } from '../src/services/sites/core/schema.ts';
import type { Deployment } from '../test/rig/deployment.ts';
import { type Bench, type BenchContext, type Figure, figure, timeOf } from './bench.ts';
import type { LinkedSiteStatus, SiteInvitation } from './load/linked-sites.ts';
import { measureIdle, readCpuMs, valuesOf } from './process-usage.ts';
import { Subprocess } from './subprocess/subprocess.ts';
import { withDeployment } from './with-deployment.ts';

const FULL_SIZE = { sites: 1_000, processes: 4, idleMinutes: 2 };
const QUICK_SIZE = { sites: 20, processes: 2, idleMinutes: 0.2 };
/** Listing 1,000 sites is work for the root, so more frequent polls would distort the figures. */
const POLL_MS = 1_000;
const TIMEOUT_MS = 900_000;
const NONE = { atMost: 0 };

export const siteSessions: Bench = {
  run: ({ isQuick, logProgress }) =>
    withDeployment({}, async (deployment) => {
      const { idleMinutes, processes, sites } = isQuick ? QUICK_SIZE : FULL_SIZE;
      const loads = Array.from({ length: processes }, () => new Subprocess('linked-sites'));
      try {
        return await measure(new LinkedFleet(deployment, loads, sites), idleMinutes, logProgress);
      } finally {
        for (const load of loads) await load.kill();
      }
    }),
};

async function measure(
  fleet: LinkedFleet,
  idleMinutes: number,
  logProgress: BenchContext['logProgress'],
): Promise<Figure[]> {
  const { deployment, size } = fleet;
  const { root } = deployment;
  const figures = [figure({ name: 'size of the fleet', unit: 'sites' }, [size])];
  const timeStep = async (name: string, step: () => Promise<void>) => {
    logProgress(name);
    const cpuBeforeMs = root.isRunning ? readCpuMs(root.pid) : 0;
    const tookMs = await timeOf(step);
    const cpuMs = readCpuMs(root.pid) - cpuBeforeMs;
    figures.push(
      figure({ name, unit: 's' }, [tookMs / 1_000]),
      figure({ name: `${name}, CPU time of the root`, unit: 's' }, [cpuMs / 1_000]),
    );
  };
  await timeStep('all sites join', () => fleet.join());
  await timeStep('a new service at every site', () => fleet.release(1));
  await timeStep('an update at every site', () => fleet.release(2));
  logProgress('idle');
  // The sites return to their idle heartbeat, and the root stores their last reports.
  await delay(idleMinutes * 60_000);
  const idle = await measureIdle([root.pid], idleMinutes);
  const before = await fleet.readTotals();
  await root.kill();
  await timeStep('restart of the root until all sites are back', async () => {
    await root.start();
    await fleet.untilReconnected(before.statuses);
    await fleet.untilRunning(2);
  });
  const { starts } = await fleet.readTotals();
  return [
    ...figures,
    figure({ name: 'instances started by the restart', unit: 'instances', goal: NONE }, [
      starts - before.starts,
    ]),
    figure({ name: 'sessions lost before the restart', unit: 'sessions', goal: NONE }, [
      before.sessions - size,
    ]),
    figure(
      { name: 'idle root, CPU', unit: '% of a core', goal: { atMost: 10 } },
      valuesOf(idle, 'cpuPercent'),
    ),
    figure(
      { name: 'idle root, written', unit: 'bytes', goal: NONE },
      valuesOf(idle, 'writtenBytes'),
    ),
    figure({ name: 'idle root, resident memory', unit: 'MB' }, valuesOf(idle, 'residentMb')),
  ];
}

class LinkedFleet {
  readonly deployment: Deployment;
  readonly size: number;
  readonly #loads: readonly Subprocess[];

  constructor(deployment: Deployment, loads: readonly Subprocess[], size: number) {
    this.deployment = deployment;
    this.size = size;
    this.#loads = loads;
  }

  async join(): Promise<void> {
    const url = `https://127.0.0.1:${this.deployment.root.port}`;
    await Promise.all(
      this.#loads.map(async (load, first) => {
        for (let number = first; number < this.size; number += this.#loads.length) {
          const name = `shop-${number}`;
          const token = await this.deployment.token('root', 'cluster', name);
          await load.call('join', { name, token, url } satisfies SiteInvitation);
        }
      }),
    );
    await this.#untilAll('are online', async () => {
      const sites = await this.#listOnline();
      return sites.filter(({ counts }) => counts.onlineNodes === 1);
    });
  }

  async release(version: number): Promise<void> {
    await this.deployment.apply('root', 'till', {
      replicas: 'per-site',
      env: { VERSION: String(version) },
      update: { maxParallel: 50, provenAfter: '1s' },
    });
    await this.untilRunning(version);
  }

  untilRunning(version: number): Promise<void> {
    const isRunning = ({ health, services: [till] }: SiteView) =>
      health === 'healthy' && till?.version === version && till.ready === 1;
    return this.#untilAll(`run version ${version}`, async () =>
      (await this.#listOnline()).filter(isRunning),
    );
  }

  /** Asks the sites, because a new root shows their stored reports before they are back. */
  untilReconnected(before: readonly LinkedSiteStatus[]): Promise<void> {
    return this.#untilAll('have reconnected', async () => {
      const { statuses } = await this.readTotals();
      return statuses.filter(({ sessions }, at) => sessions > (before[at]?.sessions ?? 0));
    });
  }

  async readTotals() {
    const calls = this.#loads.map((load) => load.call<LinkedSiteStatus[]>('status'));
    const statuses = (await Promise.all(calls)).flat();
    const sum = (key: keyof LinkedSiteStatus) => statuses.reduce((all, one) => all + one[key], 0);
    return { statuses, sessions: sum('sessions'), starts: sum('starts') };
  }

  async #listOnline(): Promise<readonly SiteView[]> {
    // The client has parsed them with the schema of the kind.
    const sites = (await this.deployment.api('root').resources(siteKind)) as readonly SiteView[];
    return sites.filter(({ state }) => state === 'online');
  }

  async #untilAll(what: string, list: () => Promise<readonly unknown[]>): Promise<void> {
    const endMs = performance.now() + TIMEOUT_MS;
    for (;;) {
      const { length } = await list();
      if (length === this.size) return;
      if (performance.now() > endMs)
        throw new Error(`only ${length} of ${this.size} sites ${what}`);
      await delay(POLL_MS);
    }
  }
}
