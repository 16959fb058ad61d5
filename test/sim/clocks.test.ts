/** Deployments whose wall clocks are wrong, or are set while they run (ADR 0013). */
import { describe, expect, it } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { problemsIn } from '../../src/core/model/conditions.ts';
import type { Machine } from '../../src/sim/kernel/machine.ts';
import { Scenario } from './scenario.ts';

const SECOND = 1_000;
const HOUR = 3_600 * SECOND;
const YEAR = 365 * 24 * HOUR;

function setClock({ clock }: Machine, byMs: number): void {
  clock.skewMs += byMs;
}

const coreOf = (s: Scenario) => must(s.root.driver, 'a root').core;

/** The warnings that the root knows of, as `CHILD: DETAIL`. */
function warnings(s: Scenario): string[] {
  const { children } = coreOf(s).viewContext(s.root.clock.nowMs()).observations;
  return [...children].flatMap(([name, { summary }]) =>
    problemsIn(summary).map(({ detail }) => `${name}: ${detail}`),
  );
}

describe.each([5 * YEAR, -5 * YEAR])('a step of %d ms (clock/steps-take-no-time)', (stepMs) => {
  it('neither hastens nor delays `stopOnNodeAfter`', async () => {
    const s = await Scenario.boot({ clusters: 0, keepAliveMs: 2 * SECOND }, 1);
    await s.apply('web', { disconnect: { stopOnNodeAfter: '20s', replace: false } });
    await s.settled();
    s.root.cutPower();
    await s.world.run(8 * SECOND);
    setClock(s.world.node('n1'), stepMs);
    await s.world.run(7 * SECOND);
    expect(s.places('web')).toEqual(['n1']);
    await s.world.run(30 * SECOND);
    expect(s.places('web')).toEqual([]);
  });

  it('neither hastens nor delays the end of the wait for children after a start', async () => {
    const s = await Scenario.boot({ clusters: 0 }, 2);
    for (const machine of [s.world.node('n1'), s.root]) machine.cutPower();
    s.root.start();
    await s.world.run(2 * SECOND);
    setClock(s.root, stepMs);
    await s.world.run(2 * SECOND);
    expect(coreOf(s).areChildrenKnown).toBe(false);
    await s.world.run(10 * SECOND);
    expect(coreOf(s).areChildrenKnown).toBe(true);
  });

  it('at every machine during an update restarts nothing and fails no version', async () => {
    const s = await Scenario.boot({ clusters: 1 }, 2);
    await s.apply('web', { replicas: 2 });
    await s.settled();
    const starts = s.starts();
    await s.apply('web', { replicas: 2, command: ['serve', '2'] });
    for (const machine of s.world.machines()) {
      await s.world.run(100);
      setClock(machine, stepMs);
    }
    await s.settled();
    expect(s.starts() - starts).toBe(2);
    expect(coreOf(s).state.services.get('web')?.generation).toBe(2);
  });

  it('leaves the time of a failure on the wall clock', async () => {
    const s = await Scenario.boot({ clusters: 0 }, 1);
    await s.apply('web', {});
    await s.settled();
    const node = s.world.node('n1');
    setClock(node, stepMs);
    const id = must(s.ids('web')[0], 'an instance');
    const atMs = node.clock.nowMs();
    node.host.crash(id);
    await s.world.run(5 * SECOND);
    expect(node.driver?.core.reports.get(id)?.lastFailure?.atMs).toBeCloseTo(atMs, -4);
  });
});

describe('the condition `clock differs`', () => {
  it("shows a one-box site whose clock is not the root's, until it is corrected", async () => {
    const s = await Scenario.boot({ clusters: 2 }, 1);
    await s.world.run(20 * SECOND);
    expect(warnings(s)).toEqual([]);
    const box = [must(s.world.clusters[0], 'a site'), s.world.node('c1/n1')];
    for (const machine of box) setClock(machine, 3 * HOUR);
    await s.world.run(20 * SECOND);
    expect(warnings(s)).toEqual(["c1: the clock is 3h ahead of the root's"]);
    for (const machine of box) setClock(machine, -3 * HOUR);
    await s.world.run(320 * SECOND);
    expect(warnings(s)).toEqual([]);
  });

  it("follows a step of the root's clock through a site", async () => {
    const s = await Scenario.boot({ clusters: 1 }, 1);
    await s.world.run(5 * SECOND);
    setClock(s.root, YEAR);
    await s.world.run(70 * SECOND); // each level answers its child's next heartbeat
    expect(warnings(s)).toEqual(["c1: the clock is 365d behind the root's"]);
  });
});
