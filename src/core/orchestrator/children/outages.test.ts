import { describe, expect, it } from 'vitest';
import { must } from '../../base/assert.ts';
import { reportOf, TestOrchestrator, web } from '../testing/site.ts';
import { findOutage } from './outages.ts';

/** Nodes with one running instance each. */
function startSite(nodes: number, spec: Record<string, unknown> = {}) {
  const site = new TestOrchestrator();
  const names = Array.from({ length: nodes }, (_, at) => `n${at}`);
  for (const name of names) site.node(name);
  site.request(web({ replicas: nodes, placement: { policy: 'spread' }, ...spec }));
  site.converge(...names);
  return { site, names };
}

function connectAgain(site: TestOrchestrator, names: readonly string[]): void {
  for (const name of names)
    site.hello(
      name,
      site.on(name).map((id) => reportOf(id, 'RUNNING')),
    );
}

function countLost(site: TestOrchestrator): number {
  return [...site.core.state.instances.values()].filter(({ lost }) => lost).length;
}

function countWarnings(site: TestOrchestrator): number {
  return site.core.eventsAfter(0).filter(({ subject }) => subject === 'orchestrator').length;
}

describe('an outage', () => {
  it('replaces nothing while the nodes return one by one', () => {
    const { site, names } = startSite(20);
    site.pass(10_000);
    for (const [at, name] of names.entries()) {
      connectAgain(site, [name]);
      site.pass(1_000, ...names.slice(0, at + 1));
    }
    expect(site.core.state.nextNumber).toBe(21);
    expect(new Set(Object.values(site.states()))).toEqual(new Set(['RUNNING']));
    expect(countWarnings(site)).toBe(1);
  });

  it('delays the replacements of nodes that stay away by 30 s', () => {
    const { site, names } = startSite(9);
    site.pass(34_000, ...names.slice(5));
    expect(countLost(site)).toBe(0);
    site.pass(500, ...names.slice(5));
    expect(countLost(site)).toBe(5);
  });

  it('does not delay the next failure of a node that has returned', () => {
    const { site, names } = startSite(9);
    site.pass(10_000);
    connectAgain(site, names);
    site.pass(1_000, ...names);
    site.pass(4_500, ...names.slice(1));
    expect(countLost(site)).toBe(1);
  });

  it('does not change the time that a service sets', () => {
    const { site } = startSite(9, { disconnect: { lostAfter: '6s' } });
    site.pass(6_500);
    expect(countLost(site)).toBe(9);
  });

  it('waits no longer than the instances run on their nodes', () => {
    const { site } = startSite(9, { disconnect: { stopOnNodeAfter: '5s' } });
    site.pass(9_000);
    expect(countLost(site)).toBe(0);
    site.pass(500);
    expect(countLost(site)).toBe(9);
  });

  it('still protects a node whose connection ends after the others have returned', () => {
    const { site, names } = startSite(9);
    site.pass(3_000);
    site.pass(500, ...names.slice(1));
    site.step({ type: 'childLinkClosed', child: 'n0' });
    site.pass(20_000, ...names.slice(1));
    expect(countLost(site)).toBe(0);
  });

  it('does not count the time in which the orchestrator is overloaded (orchestrator/count-observed-silence)', () => {
    const { site } = startSite(9);
    site.pass(10_000);
    for (let tick = 0; tick < 30; tick += 1) {
      site.nowMs += 1_500;
      site.step({ type: 'timePassed', lateMs: 1_000 });
    }
    expect(countLost(site)).toBe(0);
    site.pass(10_000);
    expect(countLost(site)).toBe(9);
  });
});

describe('with a heartbeat every 10 s', () => {
  const NOW_MS = 100_000;

  /** 100 nodes with heartbeats at even distances. The last one came `cutMs` ago. */
  function linksOf(cutMs: number) {
    const { site, names } = startSite(100);
    const { observations, state } = site.core.viewContext(NOW_MS);
    for (const [at, link] of [...observations.children.values()].entries()) {
      link.heartbeatMs = 10_000;
      link.lastHeardMs = NOW_MS - cutMs - 100 * at;
    }
    const find = () => findOutage(state, observations, NOW_MS);
    return { find, links: names.map((name) => must(observations.children.get(name), name)) };
  }

  it('an outage is found before the first node is silent', () => {
    expect(linksOf(2_200).find()).toHaveLength(11);
  });

  it('a third of the nodes whose connections end together are no outage', () => {
    const { find, links } = linksOf(0);
    for (const link of links.filter((_, at) => at % 3 === 0)) {
      link.heartbeatMs = 1_000;
      link.lastHeardMs = NOW_MS - 3_000;
    }
    expect(find()).toEqual([]);
  });

  it('a tenth of the nodes that were all due at the same time are no outage', () => {
    const { find, links } = linksOf(0);
    for (const [at, link] of links.entries())
      link.lastHeardMs = NOW_MS - (at < 10 ? 12_500 : 2_600);
    expect(find()).toEqual([]);
  });

  it('a tenth of the nodes are no outage while no other heartbeat is due', () => {
    const { find, links } = linksOf(0);
    for (const [at, link] of links.entries()) {
      link.heartbeatMs = at < 10 ? 1_000 : 10_000;
      link.lastHeardMs = NOW_MS - (at < 10 ? 3_000 : 7_000);
    }
    expect(find()).toEqual([]);
  });

  it('nodes of another replica are no outage', () => {
    const { find, links } = linksOf(2_500);
    for (const link of links) link.via = 'other';
    expect(find()).toEqual([]);
  });
});

it.each([
  { nodes: 4, failed: 4 },
  { nodes: 10, failed: 5 },
])('$failed of $nodes nodes are no outage', ({ failed, nodes }) => {
  const { site, names } = startSite(nodes);
  site.pass(4_500, ...names.slice(failed));
  expect(countLost(site)).toBe(failed);
  expect(countWarnings(site)).toBe(0);
});
