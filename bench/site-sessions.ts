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
import { type Bench, type BenchContext, type Figure, figure, timeOf } from './bench.ts';
import { type LinkedFleet, withLinkedFleet } from './load/linked-fleet.ts';
import { measureIdle, readCpuMs, valuesOf } from './process-usage.ts';

const FULL_SIZE = { sites: 1_000, idleMinutes: 2 };
const QUICK_SIZE = { sites: 20, idleMinutes: 0.2 };
const NONE = { atMost: 0 };

export const siteSessions: Bench = {
  run({ isQuick, logProgress }) {
    const { idleMinutes, sites } = isQuick ? QUICK_SIZE : FULL_SIZE;
    return withLinkedFleet(sites, (fleet) => measure(fleet, idleMinutes, logProgress));
  },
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
