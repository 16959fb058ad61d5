/** What an orchestrator does while it, or one of its nodes, is upgraded (ADR 0045). */
import { expect, test } from 'vitest';
import { limits } from '../base/limits/limits.ts';
import { Orchestrator } from './orchestrator.ts';
import { INIT, TestOrchestrator, web } from './testing/site.ts';

test('upgrade/restart-lease: the instances of a node that restarts are replaced only after its lease', () => {
  const site = new TestOrchestrator();
  site.node('a');
  site.request(web({ replicas: 1 }));
  site.converge('a');
  site.node('b');
  site.request({ type: 'expectRestart', child: 'a' });
  site.step({ type: 'childLinkClosed', child: 'a' });
  site.pass(limits.restartLeaseMs - 1_000, 'b');
  expect(site.on('b')).toEqual([]);
  site.pass(2_000, 'b');
  expect(site.on('b')).toHaveLength(1);
});

test.each(['standing', 'on-demand'] as const)(
  'upgrade/restart-lease: the next leader honours the lease: %s',
  (leading) => {
    const leader = new TestOrchestrator({ leading });
    const next = new TestOrchestrator({ leading });
    const shared = leader.entries.length;
    next.step({ type: 'leadershipChanged', leadership: { leads: false, term: 1, leader: 'a' } });
    leader.node('a');
    leader.request(web({ replicas: 1 }));
    leader.converge('a');
    leader.request({ type: 'expectRestart', child: 'a' });
    for (const [index, data] of leader.entries.entries())
      if (index >= shared)
        next.step({ type: 'entryCommitted', index: index + 1, data, proposal: undefined });
    next.step({ type: 'leadershipChanged', leadership: { leads: true, term: 2, leader: 'b' } });
    next.node('b');
    next.pass(limits.restartLeaseMs - 1_000, 'b');
    expect(next.on('b')).toEqual([]);
    next.pass(2_000, 'b');
    expect(next.on('b')).toHaveLength(1);
  },
);

test('replaying the log does not renew a lease', () => {
  const site = new TestOrchestrator();
  site.node('a');
  site.request({ type: 'expectRestart', child: 'a' });
  const isRestartingAfter = (ms: number) => {
    const [core, nowMs] = [new Orchestrator(INIT), site.nowMs + ms];
    for (const [index, data] of site.entries.entries())
      core.step(nowMs, { type: 'entryCommitted', index: index + 1, data, proposal: undefined });
    return core.viewContext(nowMs).observations.isRestarting('a', nowMs);
  };
  expect([1_000, limits.restartLeaseMs].map(isRestartingAfter)).toEqual([true, false]);
});
