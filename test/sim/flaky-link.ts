/** A node whose link drops again and again, and a second node that can take over. */
import { expect } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { integerBetween, Prng } from '../../src/core/base/prng.ts';
import { childView } from '../../src/core/orchestrator/views/views.ts';
import { Scenario } from './scenario.ts';

export const SECOND = 1_000;

/** Starts two nodes, and `web` on `n1`. */
export async function start(): Promise<Scenario> {
  const s = await Scenario.boot({ clusters: 0 }, 2);
  await s.apply('web', {});
  await returnToFirstNode(s);
  return s;
}

export async function returnToFirstNode(s: Scenario): Promise<void> {
  await s.world.submit(s.root, { type: 'drainChild', child: 'n2', draining: true });
  await s.settled();
  await s.world.submit(s.root, { type: 'drainChild', child: 'n2', draining: false });
  await s.world.submit(s.root, { type: 'cordonChild', child: 'n2', cordoned: false });
}

export const hasMoved = (s: Scenario) => s.places('web').includes('n2');

export function timeoutOf({ root }: Scenario): number | undefined {
  const context = must(root.driver, 'the root').core.viewContext(root.clock.nowMs());
  return childView('n1', context).lostAfterMs;
}

/** Drops of up to 20 s replace an instance only once, and a dead node is still replaced. */
export async function checkDrops(drops: number, betweenMs: number): Promise<void> {
  const s = await start();
  const random = new Prng(1);
  let replacements = 0;
  for (let drop = 0; drop < drops; drop += 1) {
    const before = s.starts();
    s.cutOff('n1');
    await s.world.run(integerBetween(random, SECOND, 20 * SECOND));
    s.reconnect('n1');
    await s.world.run(betweenMs);
    replacements += s.starts() - before;
    if (hasMoved(s)) await returnToFirstNode(s);
  }
  expect(replacements).toBe(1);
  const timeoutMs = must(timeoutOf(s), 'a timeout');
  expect(timeoutMs).toBeGreaterThanOrEqual(45 * SECOND);
  s.world.node('n1').cutPower();
  await s.world.until(() => hasMoved(s), timeoutMs + SECOND, 'a dead node is still replaced');
}
