/** What the default backup adds to the traffic of an idle site whose data does not change. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fakeClockVariables, writeClockOffset } from '../../test/rig/fake-clocks.ts';
import type { Network } from '../../test/rig/network.ts';
import { type Figure, figure } from '../bench.ts';
import { withDeployment } from '../with-deployment.ts';
import { BOUND_MS } from './shop.ts';

const DAY_MS = 86_400_000;
const WINDOW_MS = 45_000;
/** An orchestrator sends a child its newest state within this time. */
const SETTLE_MS = 15_000;

export async function measureQuietNight(network: Network): Promise<Figure> {
  const base = await mkdtemp(join(tmpdir(), 'tendril-night-'));
  const clock = join(base, 'clock');
  await writeClockOffset(clock, 0);
  const add = (name: string) => network.addBehind('router', `idle-${name}`);
  return withDeployment({ network: { add }, env: fakeClockVariables(clock) }, async (fleet) => {
    await fleet.addOrchestrator('ulm', 'root', true);
    await fleet.apply('root', 'till', {
      command: ['sh', '-c', 'date >data/sales; exec sleep 100d'],
      replicas: 'per-site',
      volumes: [{ name: 'data', path: 'data' }],
    });
    const lastNightMs = async () => (await fleet.api('root').volumes())[0]?.backup?.deadlineFromMs;
    const waitForNight = (night: number) => {
      const hasPassed = async () =>
        ((await lastNightMs()) ?? 0) > Date.now() + (night - 1) * DAY_MS;
      return fleet.until('the night has passed', hasPassed, BOUND_MS);
    };
    const readBytes = await network.countBytes('idle-ulm');
    const countWindow = async () => {
      const before = await readBytes();
      await sleep(WINDOW_MS);
      return (await readBytes()) - before;
    };
    await fleet.until('the node has a schedule', lastNightMs, BOUND_MS);
    await writeClockOffset(clock, DAY_MS / 1_000);
    await waitForNight(1);
    await sleep(SETTLE_MS);
    const idleBytes = await countWindow();
    // Asking the root costs the site no traffic.
    const [nightBytes] = await Promise.all([
      countWindow(),
      writeClockOffset(clock, (2 * DAY_MS) / 1_000).then(() => waitForNight(2)),
    ]);
    const [dayBytes, extraBytes] = [(idleBytes * DAY_MS) / WINDOW_MS, nightBytes - idleBytes];
    return figure(
      {
        name: 'traffic of an idle day with unchanged data',
        unit: '× a day without a backup',
        goal: { atMost: 1.1 },
        comparison: `${(extraBytes / 1e3).toFixed(1)} kB on top of ${(dayBytes / 1e3).toFixed(0)} kB`,
      },
      [(dayBytes + extraBytes) / dayBytes],
    );
  }).finally(() => rm(base, { recursive: true }));
}
