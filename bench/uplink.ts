/**
 * The traffic of idle sites and nodes with five services, each behind a NAT of its own.
 *
 * Three one-box sites and three nodes run five idle services, each in a network namespace behind
 * its own Linux NAT. After 16 minutes, in which the metered ones find their keepalive interval,
 * nftables counts each box's IPv4 bytes in both directions for 30 minutes, which the benchmark
 * scales to 30 days. The sites' NATs drop a forgotten connection for good, and the nodes' NATs
 * restore it when a packet comes from inside. Finally, the links get a round trip of 600 ms, and
 * the root starts a new service on each metered box. That figure includes the start of the program
 * and the report's way back.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Deployment } from '../test/rig/deployment.ts';
import { Network } from '../test/rig/network.ts';
import { type BenchContext, type Figure, figure, timeOf } from './bench.ts';
import { withDeployment } from './with-deployment.ts';

const MINUTE_MS = 60_000;
const MONTH_MS = 30 * 24 * 60 * MINUTE_MS;
/** The search for a keepalive interval needs up to three heartbeats of a metered link. */
const WARM_UP_MINUTES = 16;
/** Six heartbeats of a metered link, and more than ten of its longest keepalive intervals. */
const MEASURED_MINUTES = 30;
const ROUND_TRIP_MS = 600;

interface Box {
  readonly name: string;
  readonly kind: 'site' | 'node';
  readonly link: 'standard' | 'metered';
  readonly natSeconds: number;
  readonly goalMb: number;
}

const BOXES: readonly Box[] = (['site', 'node'] as const).flatMap((kind) => [
  { name: `${kind}-a`, kind, link: 'standard', natSeconds: 30, goalMb: 100 },
  { name: `${kind}-b`, kind, link: 'metered', natSeconds: 300, goalMb: 10 },
  { name: `${kind}-c`, kind, link: 'metered', natSeconds: 30, goalMb: 25 },
]);

export const uplink = {
  async run(context: BenchContext): Promise<readonly Figure[]> {
    const network = await Network.open();
    const add = (name: string) =>
      name === 'root' ? network.add(name) : network.addBehind(`nat-${name}`, name);
    try {
      return await withDeployment({ network: { add } }, async (fleet) => {
        await start(fleet, network);
        return [...(await measureIdle(network, context)), await measureCommands(fleet, network)];
      });
    } finally {
      await network.close();
    }
  },
};

async function start(fleet: Deployment, network: Network): Promise<void> {
  for (const { kind, link, name, natSeconds } of BOXES) {
    if (kind === 'site') await fleet.addOrchestrator(name, 'root', true);
    else await fleet.addNode(name, 'root');
    // The NATs of the nodes let a forgotten connection continue, but only from inside.
    await network.forgetIdle(`nat-${name}`, natSeconds, kind === 'node');
    const site = { apiVersion: 'tendril/v1', kind: 'Site', metadata: { name }, spec: { link } };
    const words = kind === 'site' ? ['apply', '-f', '-'] : ['node', 'link', name, link];
    const result = await fleet.cliWithInput(JSON.stringify(site), '--context', 'root', ...words);
    if (result.exitCode !== 0) throw new Error(result.stderr);
  }
  for (const service of ['till', 'stock', 'printer', 'scale', 'display'])
    await fleet.apply('root', service, { replicas: 'per-node' });
  await fleet.running('root', 'display', BOXES.length, 2 * MINUTE_MS);
}

async function measureIdle(network: Network, context: BenchContext): Promise<Figure[]> {
  const [warmUp, minutes] = context.isQuick ? [1, 5] : [WARM_UP_MINUTES, MEASURED_MINUTES];
  context.logProgress(`waiting ${warmUp} minutes, then measuring for ${minutes}`);
  await sleep(warmUp * MINUTE_MS);
  const counters = await Promise.all(BOXES.map(({ name }) => network.countBytes(name)));
  await sleep(minutes * MINUTE_MS);
  const bytes = await Promise.all(counters.map((read) => read()));
  return BOXES.map(({ goalMb, kind, link, natSeconds }, index) => {
    const name = `idle ${kind}, ${link} link, NAT timeout ${natSeconds} s`;
    const monthMb = ((bytes[index] ?? Number.NaN) * MONTH_MS) / (minutes * MINUTE_MS) / 1e6;
    return figure({ name, unit: 'MB a month', goal: { atMost: goalMb } }, [monthMb]);
  });
}

/** Includes the start of the program and the way back, so the command itself arrives sooner. */
async function measureCommands(fleet: Deployment, network: Network): Promise<Figure> {
  const metered = BOXES.filter(({ link }) => link === 'metered');
  const roundTrips: number[] = [];
  for (const { kind, name } of metered) {
    await network.setDelay('root', `nat-${name}`, ROUND_TRIP_MS / 2);
    const placement = kind === 'site' ? { site: name } : { node: name };
    const ms = await timeOf(async () => {
      await fleet.apply('root', `at-${name}`, { placement });
      await fleet.running('root', `at-${name}`, 1, 10 * MINUTE_MS);
    });
    roundTrips.push(ms / ROUND_TRIP_MS);
  }
  const name = 'a new service on an idle metered link, until the root sees it running (slowest)';
  const slowest = (samples: readonly number[]) => Math.max(...samples);
  return figure({ name, unit: 'round trips', goal: { atMost: 2 } }, roundTrips, slowest);
}
