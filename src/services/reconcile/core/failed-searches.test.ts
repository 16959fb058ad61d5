/** The work that unplaceable services cause. These tests count it, and measure no time. */
import { expect, test } from 'vitest';
import { must } from '../../../core/base/assert.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';

const volumes = [{ name: 'data', path: 'data' }];
const nowhere = { placement: { labels: { no: 'where' } } };

function siteWith(count: number): TestOrchestrator {
  const site = new TestOrchestrator({ entriesPerSnapshot: Number.POSITIVE_INFINITY });
  site.isChecked = false;
  for (let at = 0; at < count; at += 1) site.node(`n${at}`);
  return site;
}

/** Lets a node join, and returns how often each of the following steps lists some instances. */
function countRetry(site: TestOrchestrator, labels: Record<string, string> = {}): number[] {
  const { core } = site;
  const [step, instancesOf] = [core.step.bind(core), core.state.instancesOf.bind(core.state)];
  const counts: number[] = [];
  let count = 0;
  core.state.instancesOf = (key) => {
    count += 1;
    return instancesOf(key);
  };
  core.step = (...input) => {
    count = 0;
    const effects = step(...input);
    if (counts.push(count) > 500) throw new Error('the rounds do not end');
    return effects;
  };
  site.nowMs += 500;
  site.node('late', labels);
  site.nowMs += 500;
  site.step({ type: 'timePassed' });
  return counts;
}

function reasonsOf(site: TestOrchestrator, service: string): string[] {
  const reasons = site.core.state.instancesOf(service).map(({ id }) => site.view(id).reason);
  return [...new Set(reasons)];
}

test('reconcile/search-once: replicas with a volume share one failed search', () => {
  const site = siteWith(5);
  site.request(web({ replicas: 200, volumes, ...nowhere }));
  expect(countRetry(site).reduce((sum, count) => sum + count)).toBeLessThan(100);
  expect(reasonsOf(site, 'web')).toEqual([expect.stringMatching(/^6 nodes /)]);
});

test('reconcile/resume-searches: different instances take several steps, and all are tried', () => {
  const site = siteWith(3);
  site.request(web({ replicas: 250, volumes, ...nowhere }));
  const { observations, state } = site.core.viewContext(site.nowMs);
  const instances = state.instancesOf('web');
  const last = must(instances.pop(), 'an instance');
  for (const one of instances) observations.refused(one, 'late', 'no', site.nowMs + 60_000);
  expect(Math.max(...countRetry(site, { no: 'where' }))).toBeLessThan(220);
  expect(last.child).toBe('late');
  for (const { id } of instances) expect(site.view(id).reason).toContain('still runs');
});

test('failed searches end a step, and a `near` group does not repeat its turns', () => {
  const site = siteWith(100);
  for (let at = 0; at < 40; at += 1) {
    const uses = [{ service: `s${at ^ 1}`, near: 'node' }];
    site.request(web({ replicas: 1, uses, ...nowhere }, `s${at}`));
  }
  const counts = countRetry(site);
  expect(counts.filter((count) => count > 0).length).toBeGreaterThan(3);
  expect(reasonsOf(site, 's39')).toEqual([expect.stringContaining('101 ')]);
});

test('connections/bounded-group: too many services start one by one, at no cost to others', () => {
  const site = siteWith(1);
  const uses = [{ service: 'db', near: 'cluster' }];
  for (let at = 0; at < limits.groupSize; at += 1)
    site.request(web({ replicas: 1, uses, ...nowhere }, `s${at}`));
  site.request(web({ replicas: 1, resources: { cpu: 0.1 } }, 'db'));
  expect(site.core.state.instancesOf('db')[0]?.child).toBe('n0');
  const { state } = site.core;
  const servicesAlike = state.servicesAlike.bind(state);
  let visited = 0;
  state.servicesAlike = (name) => {
    visited += 1;
    return servicesAlike(name);
  };
  site.request(web({ replicas: 1, resources: { cpu: 0.1 } }, 'other'));
  expect(state.instancesOf('other')[0]?.child).toBe('n0');
  expect(visited).toBeLessThan(50);
});
