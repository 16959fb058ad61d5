/** Update locks (ADR 0026), in virtual time. */
import { describe, expect, it } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { Prng } from '../../src/core/base/prng.ts';
import { FIRST, SECOND, type Versions } from './application-fleet.ts';
import { LAYOUTS, MINUTE, openShop, ROOT, SHOP, TWO_NODES } from './seeded/update-locks.ts';
import { runSeed } from './simulations.ts';

describe.each(LAYOUTS)('with $clusters sites of $nodes nodes', (layout) => {
  it.each<Versions>([{ db: '2' }, { till: '2' }, { db: '2', till: '2', more: '1' }])(
    'locks/close-before-switch: %j waits for the till',
    async (changes) => {
      const { apply, fleet, id, lock, programs } = await openShop(layout);
      expect(lock()).toBe(true);
      await apply(changes);
      await fleet.run(MINUTE, () => expect(fleet.versions()).toEqual(FIRST));
      expect(JSON.stringify(fleet.view)).toContain(`${id} holds an update lock: payment`);
      lock(0);
      expect(lock()).toBe(false);
      await fleet.run(40 * SECOND);
      expect(fleet.versions()).toEqual({ ...FIRST, ...changes });
      expect(programs.ids.map((one) => programs.request(one, SECOND))).toEqual([true]);
      expect(programs.violations).toEqual([]);
    },
  );

  it('locks/bounded-lease: neither renewals nor a restart nor the clock extend a lease', async () => {
    const { apply, fleet, lock, node, programs } = await openShop(layout);
    lock();
    await apply({ db: '2' });
    await fleet.run(MINUTE, lock);
    node.kill();
    node.clock.skewMs -= 4 * MINUTE;
    await fleet.run(SECOND);
    node.start();
    await fleet.run(55 * SECOND, lock);
    expect(fleet.versions()).toEqual(FIRST);
    await fleet.run(15 * SECOND, lock);
    expect([fleet.versions().db, programs.violations]).toEqual(['2', []]);
  });

  it('a lease ends with its program', async () => {
    const { apply, fleet, lock } = await openShop(layout);
    lock();
    await apply({ db: '2' });
    await fleet.run(10 * SECOND);
    fleet.exit('till', 1);
    await fleet.run(10 * SECOND);
    expect(fleet.versions().db).toBe('2');
  });

  it('an automatic rollback does not wait for the whole maximum', async () => {
    const { apply, fleet, lock } = await openShop(layout);
    await apply({ db: 'bad' });
    await fleet.run(2 * SECOND);
    await fleet.run(MINUTE, lock);
    expect([fleet.versions(), fleet.view.failedUpdate?.generation]).toEqual([FIRST, 2]);
  });
});

it('locks/silent-while-open: payments change neither the report nor the disk', async () => {
  const { fleet, id, node, programs } = await openShop(SHOP);
  const core = must(node.driver, 'an agent').core;
  const report = core.reports.get(id);
  const input = { type: 'lockRequested', id, ttlMs: SECOND, reason: '' } as const;
  const effects = core.step(node.clock.nowMs(), input, node.clock.elapsedMs());
  expect(effects.map(({ type }) => type)).toEqual(['saveLeases']);
  const random = new Prng(1);
  await fleet.run(30 * SECOND, () => programs.pay(random));
  expect(core.reports.get(id)).toBe(report);
  expect(programs.refused).toBe(0);
});

it('locks/closed-only-while-due: locks are open during the download and outside the window', async () => {
  const { apply, fleet, lock, programs, setWindow } = await openShop(SHOP);
  const isOpen = () => !lock(0) && lock();
  await setWindow(-MINUTE, 60 * MINUTE);
  await apply({ db: 'slow' });
  await fleet.run(20 * SECOND, () => expect(isOpen()).toBe(true));
  fleet.isLinkSlow = false;
  await fleet.run(20 * SECOND);
  await setWindow(60 * MINUTE, 120 * MINUTE);
  await fleet.run(5 * SECOND);
  expect(isOpen()).toBe(true);
  lock(0);
  await fleet.run(20 * SECOND);
  expect([fleet.versions(), programs.violations]).toEqual([FIRST, []]);
  await setWindow(-MINUTE, 60 * MINUTE);
  await fleet.run(20 * SECOND);
  expect(fleet.versions().db).toBe('slow');
});

it('locks/node-checks-again: a stop that arrives after the lock has reopened waits', async () => {
  const { apply, fleet, id, lock, node, programs, site, world } = await openShop(ROOT);
  await apply({ db: '2' });
  const isStopping = () =>
    !!site.driver?.core.state.instancesOf('shop-db').some((one) => one.leaving);
  const isClosed = () => node.driver?.core.reports.get(id)?.lock?.state === 'closed';
  await world.until(isClosed, 10 * SECOND, 'the confirmation is on its way');
  fleet.scenario.cutOff(node.name);
  expect(lock()).toBe(false);
  await fleet.run(90 * SECOND);
  expect([isStopping(), lock(), fleet.versions()]).toEqual([true, true, FIRST]);
  fleet.scenario.reconnect(node.name);
  await fleet.run(MINUTE, lock);
  expect(fleet.versions()).toEqual(FIRST);
  lock(0);
  await fleet.run(20 * SECOND);
  expect([fleet.versions().db, programs.violations]).toEqual(['2', []]);
});

it("the reboot of the database's node closes the lock on the till's node", async () => {
  const { fleet, lock, node, world } = await openShop(TWO_NODES);
  const other = must(world.nodes.find((one) => one !== node)?.driver, 'the other node');
  for (const phase of ['announced', 'idle'] as const) {
    other.setRebootPhase(phase);
    await fleet.run(20 * SECOND);
    expect(lock()).toBe(phase === 'idle');
  }
});

// In seed 29, a till is placed while the web server on the other node is already stopping.
it.each([0, 1, 29])(
  'seed %d: nothing stops under a lock while the till takes one after another',
  async (seed) => {
    await runSeed('update-locks', seed);
  },
);
