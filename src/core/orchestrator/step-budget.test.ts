/** Work that takes several steps has the same result as work in one step. */
import { expect, it } from 'vitest';
import { limits } from '../base/limits/limits.ts';
import type { OrchestratorInit } from './contract.ts';
import { reportOf, TestOrchestrator, web } from './testing/site.ts';

const NODES = ['n1', 'n2', 'n3', 'n4', 'n5', 'n6', 'n7'];

function siteWith(init: Partial<OrchestratorInit>): TestOrchestrator {
  const site = new TestOrchestrator({ policy: 'spread', ...init });
  for (const name of NODES) site.node(name);
  return site;
}

it('places, replaces and deletes as with an unlimited step', () => {
  const [short, long] = [2, 1_000].map((recordsPerStep) => {
    const site = siteWith({ recordsPerStep });
    for (const name of ['a', 'b', 'c']) site.request(web({ replicas: 5 }, name));
    site.converge(...NODES);
    const placed = NODES.map((name) => site.on(name));
    site.request({ type: 'deleteService', name: 'b' });
    site.converge(...NODES);
    site.pass(6_000, ...NODES.slice(1));
    return { placed, left: NODES.slice(1).flatMap((name) => site.on(name)).length };
  });
  expect(short).toEqual(long);
  expect(long?.left).toBe(10);
});

it('reads other inputs while it ranks many candidates', () => {
  const site = siteWith({ recordsPerStep: 2 });
  site.log = 'keeps';
  const step = site.core.step.bind(site.core, site.nowMs);
  const [proposed] = step({ type: 'requestReceived', ticket: 1, request: web() });
  const data = proposed?.type === 'propose' ? proposed.data : '';
  let types = step({ type: 'entryCommitted', index: 40, data }).map(({ type }) => type);
  let steps = 1;
  for (; types.includes('continueWork'); steps += 1)
    types = step({ type: 'workContinued' }).map(({ type }) => type);
  expect(types).toContain('propose');
  expect(steps).toBeGreaterThan(NODES.length / 2);
});

it('ends for a service with more demands than there are cached rankings', () => {
  const site = siteWith({ recordsPerStep: 2 });
  const replicas = limits.placementRankings + 1;
  site.request(web({ replicas, resources: { cpu: 0.01, memory: '1Mi' } }));
  site.converge(...NODES);
  const targets = Array.from({ length: replicas }, (_, at) => `full${at}`);
  for (const node of targets) {
    site.node(node);
    site.step({ type: 'childLinkClosed', child: node });
  }
  for (const [at, node] of targets.entries())
    site.request({ type: 'migrateInstance', instance: `web-${at + 1}`, node });
  expect(site.core.state.instances.size).toBe(2 * replicas);
});

it('stops the instances of a large service in rounds, and forgets them all', () => {
  const site = siteWith({});
  const replicas = limits.decisionsPerRound + 1;
  site.request(web({ replicas, resources: { cpu: 0.01, memory: '1Mi' } }));
  site.pass(500);
  const before = site.entries.length;
  site.request({ type: 'deleteService', name: 'web' });
  site.pass(500); // a large service pauses between its rounds
  expect(site.entries.length - before).toBe(3); // the request and two rounds
  site.converge(...NODES);
  site.pass(500);
  expect(site.core.state.services.size).toBe(0);
});

it.each([
  { lateMs: 0, child: 'n2' },
  { lateMs: 300, child: 'n1' },
])('pauses a large service until the next tick if it is overloaded: %o', ({ child, lateMs }) => {
  const site = new TestOrchestrator();
  site.node('n1');
  site.request(web({ replicas: 256, resources: { cpu: 0.001, memory: '1Mi' } }));
  site.converge('n1');
  site.node('n2');
  const tick = () => {
    site.nowMs += 400;
    site.step({ type: 'timePassed', lateMs });
  };
  tick();
  site.nowMs += 100;
  site.report('n1', [reportOf('web-1', 'REFUSED', 'no such program')]);
  expect(site.view('web-1').child).toBe(child);
  tick();
  expect(site.view('web-1').child).toBe('n2');
});
