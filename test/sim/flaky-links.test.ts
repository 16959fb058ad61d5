/** The timeout of a node adapts to its link, in virtual time. */
import { expect, it } from 'vitest';
import { checkDrops, hasMoved, returnToFirstNode, SECOND, start, timeoutOf } from './flaky-link.ts';

it('replaces an instance only once on LTE with drops of up to 20 s', async () => {
  await checkDrops(5, 60 * SECOND);
});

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
