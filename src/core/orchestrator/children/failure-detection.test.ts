import { describe, expect, it } from 'vitest';
import { must } from '../../base/assert.ts';
import { limits } from '../../base/limits/limits.ts';
import { ALONE } from '../../model/messages/leadership.ts';
import { reportOf, TestOrchestrator, web } from '../testing/site.ts';
import { heartbeatMsFor, isSilent } from './failure-detection.ts';

const TICK_MS = 500;

describe('the interval of the heartbeats', () => {
  it('never allows more heartbeats than an orchestrator handles', () => {
    const perSecond = Array.from(
      { length: limits.children },
      (_, others) => (1_000 * (others + 1)) / heartbeatMsFor(others + 1, 1_000),
    );
    expect(Math.max(...perSecond)).toBe(limits.heartbeatsPerSecond);
  });

  it('shows within five seconds that one of 1,000 children is silent', () => {
    const child = { lastHeardMs: 0, heartbeatMs: heartbeatMsFor(1_000, 1_000) };
    expect(isSilent(child, 5_000 - TICK_MS + 1)).toBe(true);
    expect(isSilent(child, child.heartbeatMs + 2_000)).toBe(false);
  });

  it('stays the same when a child leaves and joins again', () => {
    const many = limits.heartbeatsPerSecond;
    expect(heartbeatMsFor(many, 1_000)).toBe(1_000);
    expect(heartbeatMsFor(many + 1, 1_000)).toBe(2_000);
    expect(heartbeatMsFor(many, 2_000)).toBe(2_000);
    expect(heartbeatMsFor(many - 50, 2_000)).toBe(1_000);
  });
});

/** With so many nodes that those with the shortest interval send a heartbeat every two seconds. */
function largeSite(): TestOrchestrator {
  const site = new TestOrchestrator();
  for (let at = 0; at <= limits.heartbeatsPerSecond; at += 1) {
    site.node(`n${at}`);
    site.request({ type: 'setReportInterval', child: `n${at}`, intervalMs: 1_000 });
    if (at === 0) site.report('n0');
  }
  return site;
}

/** The intervals that the orchestrator sends meanwhile. */
function intervalsOf(site: TestOrchestrator, act: () => void): readonly number[] {
  const before = site.saidToChildren.length;
  act();
  return [...new Set(site.saidToChildren.slice(before).map(({ heartbeatMs }) => heartbeatMs))];
}

function nodeOf(site: TestOrchestrator, instance: string): string {
  return must(site.core.state.instances.get(instance)?.child, `a node for ${instance}`);
}

function isConnected(site: TestOrchestrator, name: string): boolean {
  return site.core.viewContext(site.nowMs).observations.hasSession(name);
}

describe('a child with its own report interval', () => {
  function slowSite(): TestOrchestrator {
    const site = new TestOrchestrator();
    site.node('n1');
    site.request({ type: 'setReportInterval', child: 'n1', intervalMs: 30_000 });
    site.report('n1');
    site.report('n1', [], [], { heartbeatMs: 30_000 });
    return site;
  }

  it('is silent only after that interval, and the other children keep theirs', () => {
    const site = slowSite();
    expect(intervalsOf(site, () => site.node('n2'))).toEqual([24_000]);
    site.pass(39_500);
    expect([isConnected(site, 'n1'), isConnected(site, 'n2')]).toEqual([true, false]);
    site.pass(1_000);
    expect(isConnected(site, 'n1')).toBe(false);
  });

  it('returns to the default', () => {
    const site = slowSite();
    const reset = () => {
      site.request({ type: 'setReportInterval', child: 'n1', intervalMs: null });
      site.report('n1');
    };
    expect(intervalsOf(site, reset)).toEqual([24_000]);
  });

  it('reports more often while a service needs that', () => {
    const site = slowSite();
    const apply = () => site.request(web({ replicas: 1, disconnect: { lostAfter: '15s' } }));
    expect(intervalsOf(site, apply)).toEqual([5_000]);
  });

  it('keeps the interval in a snapshot, and gets it as extra time to find a new leader', () => {
    const before = slowSite();
    before.request(web({ replicas: 1 }));
    before.converge('n1');
    const site = new TestOrchestrator();
    site.step({ type: 'snapshotRestored', snapshot: JSON.stringify(before.core.state), index: 0 });
    for (const leads of [false, true])
      site.step({ type: 'leadershipChanged', leadership: { ...ALONE, leads, term: 2 } });
    const isLost = () => site.core.state.instances.get('web-1')?.lost;
    site.pass(55_000);
    expect(isLost()).toBeFalsy();
    site.pass(10_000);
    expect(isLost()).toBeTruthy();
  });
});

describe('an orchestrator with many children', () => {
  it('tells each of them a new interval once, with its next heartbeat', () => {
    const site = largeSite();
    expect(intervalsOf(site, () => site.report('n0'))).toEqual([2_000]);
    expect(intervalsOf(site, () => site.report('n0', [], [], { heartbeatMs: 2_000 }))).toEqual([]);
  });

  it('expects more heartbeats again when children have left', () => {
    const site = largeSite();
    site.report('n0');
    for (let at = 1; at <= 60; at += 1) site.request({ type: 'removeChild', child: `n${at}` });
    expect(intervalsOf(site, () => site.report('n0'))).toEqual([1_000]);
    site.pass(4_500);
    expect(isConnected(site, 'n0')).toBe(false);
  });

  it('gets more heartbeats from a child whose service reacts early to a lost connection', () => {
    const site = largeSite();
    const apply = () => site.request(web({ replicas: 1, disconnect: { lostAfter: '5s' } }));
    expect(intervalsOf(site, apply)).toEqual([1_000]);
    const name = nodeOf(site, 'web-1');
    site.converge(name);
    // The instance may run until the node has reported its end.
    const remove = () => site.request({ type: 'deleteService', name: 'web' });
    expect(intervalsOf(site, remove)).toEqual([1_000]);
    site.converge(name);
    expect(intervalsOf(site, () => site.report(name))).toEqual([2_000]);
  });

  it('counts the silence of a child from the end of its connection', () => {
    const site = largeSite();
    site.request(web({ replicas: 1 }));
    const name = nodeOf(site, 'web-1');
    site.report(name, [reportOf('web-1', 'RUNNING')]);
    const others = [...site.core.state.children.keys()].filter((other) => other !== name);
    site.pass(2_000, ...others);
    site.step({ type: 'childLinkClosed', child: name });
    site.pass(3_000, ...others);
    expect(site.states()['web-1']).toBe('RUNNING');
    site.pass(500, ...others);
    expect(site.states()['web-1']).toBe('LOST');
  });
});
