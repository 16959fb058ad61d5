/** The timeout of a node adapts to its link, in virtual time. */
import { expect, it } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { integerBetween, Prng } from '../../src/core/base/prng.ts';
import { childView } from '../../src/core/orchestrator/views/views.ts';
import { series } from '../rig/series.ts';
import { Scenario } from './scenario.ts';

const SECOND = 1_000;

/** Starts two nodes, and `web` on `n1`. */
async function start(): Promise<Scenario> {
  const s = await Scenario.boot({ clusters: 0 }, 2);
  await s.apply('web', {});
  await returnToFirstNode(s);
  return s;
}

async function returnToFirstNode(s: Scenario): Promise<void> {
  await s.world.submit(s.root, { type: 'drainChild', child: 'n2', draining: true });
  await s.settled();
  await s.world.submit(s.root, { type: 'drainChild', child: 'n2', draining: false });
  await s.world.submit(s.root, { type: 'cordonChild', child: 'n2', cordoned: false });
}

const hasMoved = (s: Scenario) => s.places('web').includes('n2');

function timeoutOf({ root }: Scenario): number | undefined {
  const context = must(root.driver, 'the root').core.viewContext(root.clock.nowMs());
  return childView('n1', context).lostAfterMs;
}

// A drop every ten minutes: the long series is a whole day.
it('replaces an instance only once on LTE with drops of up to 20 s', async () => {
  const s = await start();
  const random = new Prng(1);
  let replacements = 0;
  for (let drop = 0; drop < series(5, 144); drop += 1) {
    const before = s.starts();
    s.cutOff('n1');
    await s.world.run(integerBetween(random, SECOND, 20 * SECOND));
    s.reconnect('n1');
    await s.world.run(series(60, 590) * SECOND);
    replacements += s.starts() - before;
    if (hasMoved(s)) await returnToFirstNode(s);
  }
  expect(replacements).toBe(1);
  const timeoutMs = must(timeoutOf(s), 'a timeout');
  expect(timeoutMs).toBeGreaterThanOrEqual(45 * SECOND);
  s.world.node('n1').cutPower();
  await s.world.until(() => hasMoved(s), timeoutMs + SECOND, 'a dead node is still replaced');
}, 600_000);

it('reports/learn-from-drops: a power cut leaves the timeout short', async () => {
  const s = await start();
  const node = s.world.node('n1');
  for (let cut = 0; cut < 2; cut += 1) {
    node.cutPower();
    await s.world.until(() => hasMoved(s), 5 * SECOND, 'the instance is replaced');
    node.start();
    await returnToFirstNode(s);
  }
  expect(timeoutOf(s)).toBe(4 * SECOND);
});
