/** Steps in which services compete for the capacity of a site. */
import { SimulationFailure } from '../kernel/failure.ts';
import type { Round } from './round.ts';
import { isForShop } from './uptime.ts';

/** How many instances of `orders` fit on a box beside the other services. */
const ORDERS_PER_BOX = 3;
const STEP_MS = 120_000;

/**
 * An autoscaled service fills the site, and an urgent one then preempts some of its instances.
 * shops/no-needless-downtime forbids any other victim.
 */
export async function alarmInRushHour(round: Round): Promise<void> {
  const { allowed, site, world } = round;
  const countOf = (service: string) => world.programsAt(site, service).length;
  const expectSoon = async (what: string, holds: () => boolean) => {
    if (!(await round.waitAtMost(STEP_MS, holds)) && round.isUndisturbed)
      throw new SimulationFailure(`${site.name} runs ${countOf('orders')} orders, but ${what}`);
  };
  const full = ORDERS_PER_BOX * site.members.filter(isForShop).length;
  const namespace = { kind: 'Namespace', name: 'default', labels: {}, spec: { maxPriority: 9 } };
  await round.submit(world.root, { type: 'applyResource', ...namespace });
  for (const service of ['orders', 'alarm'] as const) allowed.change(service);
  // Each instance is always busy, however many there are.
  const idle = site.boxes.map(({ host }) => [host, host.cpuMsOf] as const);
  for (const [host] of idle) host.cpuMsOf = () => world.clock.nowMs();

  await round.release('orders');
  await expectSoon('should be full', () => countOf('orders') === full);
  await round.release('alarm');
  const hasMadeWay = () => countOf('alarm') === 1 && countOf('orders') === full - 2;
  await expectSoon('exactly two should make way for the alarm', hasMadeWay);
  await round.submit(world.root, { type: 'deleteService', name: 'alarm' });
  await expectSoon('should be full again', () => countOf('orders') === full);
  await round.submit(world.root, { type: 'deleteService', name: 'orders' });
  for (const [host, cpuMsOf] of idle) host.cpuMsOf = cpuMsOf;
}
