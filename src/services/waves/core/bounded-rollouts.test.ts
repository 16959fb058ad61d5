import { describe, expect, it, onTestFinished } from 'vitest';
import { must } from '../../../core/base/assert.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { rolloutPolicySchema } from '../../../core/model/rollouts/policy.ts';
import { EMPTY_OVERVIEW } from '../../../core/model/sites/overview.ts';
import { reportOf, TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';
import { setLimits } from '../../../core/raft/testing/small-limits.ts';
import { findRollout } from './records.ts';
import type { RolloutAction } from './requests.ts';

const service = (name: string, version: number, wave: object) => {
  const rollout = { waves: [{ name: 'first', ...wave }] };
  return web(
    {
      replicas: 'per-site',
      rollout,
      update: { provenAfter: '1s' },
      env: { VERSION: `${version}` },
    },
    name,
  );
};
const progressOf = (root: TestOrchestrator, name: string) =>
  must(findRollout(root.core.state, { name }), name).progress;

describe('waves/bounded-tick', () => {
  const FLOOD = Array.from({ length: 30 }, (_, at) => `flood${at}.team`);

  /** The first check of each rollout finds that its wave selects no site, and stores that. */
  function floodedRoot(sites = 'none') {
    const root = new TestOrchestrator();
    root.request({ type: 'applyResource', kind: 'Namespace', name: 'team', labels: {}, spec: {} });
    root.isChecked = false;
    root.pass(40_000); // no rollout is checked while children may still be connecting
    onTestFinished(setLimits({ rolloutRecordsPerTick: 250 }));
    for (const name of [...FLOOD, 'web'])
      for (const version of [1, 2]) root.request(service(name, version, { sites }));
    const countChecked = () => FLOOD.filter((name) => progressOf(root, name).awaited).length;
    return { root, countChecked };
  }

  it('a tick checks a few rollouts, and each gets its turn', () => {
    const { countChecked, root } = floodedRoot();
    root.pass(500);
    expect(countChecked()).toBeLessThanOrEqual(5);
    root.pass(5_000);
    expect(countChecked()).toBe(FLOOD.length);
  });

  it('another namespace does not wait for rollouts that each use up the budget', () => {
    const { countChecked, root } = floodedRoot(`${'!a,'.repeat(680)}none`);
    setLimits({ rolloutRecordsPerTick: 100 });
    root.pass(1_000);
    expect(progressOf(root, 'web').awaited).toContain('selects no site');
    expect(countChecked()).toBe(1);
  });

  it('the selectors of all waves share one limit', () => {
    const sites = 'a'.repeat(limits.selectorLength);
    const waves = [{ name: 'a', sites }, { name: 'b', sites }, { name: 'c' }];
    expect(rolloutPolicySchema.safeParse({ waves }).success).toBe(true);
    const { error } = rolloutPolicySchema.safeParse({
      waves: [...waves, { name: 'd', sites: 'a' }],
    });
    expect(error?.message).toContain('characters of selectors in total');
  });
});

describe('waves/bounded-undeclared-paths', () => {
  const CHILDREN = ['lab', 'south'];
  const PATH_BYTES = 200;
  const SHOPS = Array.from({ length: 80 }, (_, at) => `shop${at}`);

  /** `lab` is the first wave, and `south` reports undeclared sites. */
  function createFleet() {
    onTestFinished(setLimits({ undeclaredPathBytes: PATH_BYTES }));
    const root = new TestOrchestrator();
    const declare = (name: string, labels = {}) =>
      root.request({ type: 'applyResource', kind: 'Site', name, labels, spec: {} });
    const run = (ms: number) => {
      for (let passed = 0; passed < ms; passed += 500) {
        root.converge('lab');
        root.pass(500, ...CHILDREN);
      }
    };
    const report = (paths: readonly string[], version: number) => {
      const entry = { name: 'web', version, state: 'RUNNING', ready: 1, wanted: 1, reason: '' };
      const changed = paths.map((path) => {
        const services = [{ ...entry, level: path.split('/').length + 1 }];
        const overview = { ...EMPTY_OVERVIEW, services };
        return { path, contact: 'online' as const, silentMs: 0, software: '', overview };
      });
      root.report('south', [], [], { sites: { changed, gone: [] } });
    };
    const steer = (action: RolloutAction) =>
      root.request({ type: 'steerRollout', kind: 'Service', name: 'web', action });
    for (const child of CHILDREN) root.cluster(child, ['box']);
    declare('lab', { ring: 'test' });
    root.request(service('web', 1, { sites: 'ring=test' }));
    root.converge(...CHILDREN);
    run(5_000);
    report(SHOPS, 1);
    root.request(service('web', 2, { sites: 'ring=test' }));
    const sent = () => must([...must(root.told.get('south'), 'south').values()][0], 'web');
    return { root, declare, run, report, steer, sent };
  }

  it('a pause stores the declared and the nearest sites, and releases none that waits', () => {
    const { declare, report, root, run, sent, steer } = createFleet();
    const invented = SHOPS.map((shop) => `${'a/'.repeat(100)}${shop}`);
    declare('south/shop79');
    steer('pause');
    const { length: from } = root.entries;
    report(invented, 2);
    run(1_000);
    report(['shop1', 'shop79'], 2);
    run(1_000);
    expect(sent().orders?.released).toEqual(['shop1', 'shop79']);
    report(SHOPS, 2);
    run(1_000);
    expect(sent().orders?.released).toContain('shop79');
    const entries = root.entries.slice(from).filter((one) => one.includes('advanceRollout'));
    expect(Math.max(...entries.map(({ length }) => length))).toBeLessThan(PATH_BYTES + 300);
  });

  it('the last wave releases and waits for the sites that it does not list', () => {
    const { report, root, run, sent } = createFleet();
    run(5_000);
    const last = must(progressOf(root, 'web').released[1], 'the last wave');
    expect(JSON.stringify(last.sites).length).toBeLessThanOrEqual(PATH_BYTES + 1);
    expect(last.sites).not.toContain('south/shop79');
    expect(sent().orders).toEqual({ waves: 'running' });
    report(SHOPS.slice(0, -1), 2);
    run(2_000);
    expect(progressOf(root, 'web').isComplete).toBeUndefined();
    report(SHOPS, 2);
    run(2_000);
    expect(progressOf(root, 'web').isComplete).toBe(true);
  });

  it('failures that a halt does not list halt the resumed rollout again', () => {
    const { root, run, sent, steer } = createFleet();
    run(5_000);
    const outcomes = SHOPS.slice(-20).map((site) => ({
      site,
      state: 'failed' as const,
      reason: '',
    }));
    root.report('south', [{ ...reportOf(sent().id, 'RUNNING'), outcomes }]);
    run(1_000);
    expect(progressOf(root, 'web').halt?.reason).toContain('20 of 80 failed');
    expect(progressOf(root, 'web').halt?.sites).toHaveLength(13);
    steer('resume');
    run(1_000);
    expect(progressOf(root, 'web').halt?.sites).toHaveLength(20);
    steer('resume');
    run(1_000);
    expect(progressOf(root, 'web').halt).toBeUndefined();
  });
});
