/** What an orchestrator does while it, or one of its nodes, is upgraded (ADR 0035). */
import { expect, test } from 'vitest';
import { limits } from '../base/limits/limits.ts';
import { TestOrchestrator, web } from './testing/site.ts';

test('upgrade/restart-lease: the instances of a node that restarts are replaced only after its lease', () => {
  const site = new TestOrchestrator();
  site.node('a');
  site.request(web({ replicas: 1 }));
  site.converge('a');
  site.node('b');
  site.step({ type: 'restartExpected', child: 'a' });
  site.step({ type: 'childLinkClosed', child: 'a' });
  site.pass(limits.restartLeaseMs - 1_000, 'b');
  expect(site.on('b')).toEqual([]);
  site.pass(2_000, 'b');
  expect(site.on('b')).toHaveLength(1);
});
