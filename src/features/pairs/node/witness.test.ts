import { beforeEach, describe, expect, test } from 'vitest';
import { painter } from '../../../cli/output/painter.ts';
import { must } from '../../../core/base/assert.ts';
import type { PairStatus } from '../../../core/model/sites/pair.ts';
import type { TestOrchestrator } from '../../../core/orchestrator/testing/site.ts';
import { formatSite } from '../../../services/sites/cli/describe-site.ts';
import { formatSites } from '../../../services/sites/cli/status-table.ts';
import { TestTree } from '../../../services/sites/core/testing/tree.ts';
import { pairLimits } from '../core/limits.ts';
import { findPair, judgeCall, witnessIdOf } from '../core/witness.ts';

let tree: TestTree;
let root: TestOrchestrator;
let ulm: TestOrchestrator;
let run: string;

const register = (secretHash = 'secret') => {
  root.request({ type: 'registerPair', site: 'ulm', secretHash });
  return witnessIdOf(run, must(findPair(root.core.state, 'ulm'), 'the pair'));
};

function ask(box: number, epoch: number, witness: string) {
  const call = { site: 'ulm', run, box, name: `box-${box}`, term: { epoch, witness } };
  if (judgeCall(root.core.state, call, root.nowMs) === 'due')
    root.request({ type: 'grantPair', ...call });
  return judgeCall(root.core.state, call, root.nowMs);
}

beforeEach(() => {
  tree = new TestTree();
  [root, run] = [tree.root, 'first'];
  ulm = tree.add('ulm');
  tree.pass(2_000);
});

describe('the witness', () => {
  test('grants a term to the first box, logs that once, and repeats it after a restart', () => {
    const witness = register();
    const entries = root.entries.length;
    expect([ask(2, 4, witness), ask(1, 4, witness)]).toEqual(['granted', 'denied']);
    tree.restart(root);
    run = 'second';
    expect([ask(1, 4, witness), ask(2, 4, witness)]).toEqual(['denied', 'granted']);
    expect(root.entries.slice(entries).filter((one) => one.includes('grantPair'))).toHaveLength(1);
    expect([ask(1, 6, register()), ask(2, 4, witness)]).toEqual(['granted', 'denied']);
  });

  test('grants no earlier term after a restart (pairs/witness-has-memory)', () => {
    const before = register();
    run = 'second';
    expect(ask(1, 4, before)).toBe('none');
    expect(ask(1, 6, register())).toBe('granted');
  });

  test('does not grant to the partner that a new box has replaced', () => {
    const before = register();
    register('another');
    expect(findPair(root.core.state, 'ulm')?.formerHashes).toEqual(['secret']);
    expect(ask(1, 4, before)).toBe('none');
  });

  test('ends both boxes when the site is revoked', () => {
    const witness = register();
    root.request({ type: 'revokeSite', child: 'ulm', coversCard: true });
    expect([ask(1, 4, witness), ask(2, 4, witness)]).toEqual(['none', 'none']);
    expect(root.request({ type: 'forceTakeover', site: 'ulm' })?.ok).toBe(false);
  });

  test('passes an ordered takeover to one waiting box, for a limited time', () => {
    register();
    const call = { site: 'ulm', run, box: 1, name: 'box-1', isWaiting: true };
    const judge = (more = {}, laterMs = 0) =>
      judgeCall(root.core.state, { ...call, ...more }, root.nowMs + laterMs);
    expect(judge()).toBe('none');
    root.request({ type: 'forceTakeover', site: 'ulm' });
    expect([judge({ isWaiting: false }), judge({}, pairLimits.pairTakeoverMs), judge()]).toEqual([
      'none',
      'none',
      'due',
    ]);
    root.request({ type: 'grantPair', ...call });
    expect(judge({ box: 2 })).toBe('none');
    root.request({ type: 'forceTakeover', site: 'ulm' });
    register();
    expect(judge()).toBe('none');
  });
});

describe('the state of a pair', () => {
  const mirrored = { active: 'box-1', standby: 'box-2', state: 'mirrored', takeover: 'parent' };
  const alone = { state: 'alone', takeover: 'manual', problem: 'box-2 does not respond' };
  const record = (site: TestOrchestrator, more: object = {}) => {
    const status = { ...mirrored, problem: '', ...more } as Omit<PairStatus, 'sinceMs'>;
    site.request({ type: 'recordPair', status });
    tree.pass(3_000);
  };
  const alerts = () =>
    root.core.state.queries
      .flatMap((feature) => feature.activeAlerts?.(root.core.state) ?? [])
      .filter(({ type }) => type === 'SiteUnmirrored')
      .map(({ reason, summary }) => `${summary}: ${reason}`);

  test('shows in status and describe, with the time since its state last changed', () => {
    ulm.nowMs += 1;
    record(ulm, { takeover: 'manual', problem: 'the pair is settling' });
    const { sinceMs } = must(tree.site('ulm').pair, 'the pair');
    record(ulm);
    const site = tree.site('ulm');
    expect(site).toMatchObject({ health: 'healthy', pair: { ...mirrored, sinceMs } });
    const context = {
      lineWidth: 200,
      nowMs: sinceMs + 180_000,
      paint: painter(false),
      wide: false,
    };
    expect(formatSites([site], context)).toMatch(/PAIR\nulm .* mirrored for 3m\n/);
    expect(formatSite(site, [], context)).toMatch(/Pair: +mirrored since .*box-1 is active/);
  });

  test('raises an alert while a site, also one below a region, is not mirrored', () => {
    tree.add('south', 'region');
    const graz = tree.add('south/graz');
    for (const site of [ulm, graz]) record(site, alone);
    expect(tree.site('ulm')).toMatchObject({
      health: 'degraded',
      reason: 'the pair is alone: box-2 does not respond',
    });
    expect(alerts()).toEqual([]);
    tree.pass(6 * 60_000);
    expect(alerts().sort()).toEqual([
      'site south/graz has no standby: alone: box-2 does not respond',
      'site ulm has no standby: alone: box-2 does not respond',
    ]);
    record(ulm);
    graz.request({ type: 'recordPair', status: null });
    tree.pass(3 * 60_000);
    expect(alerts()).toEqual([]);
    expect(tree.site('south/graz').pair).toBeUndefined();
  });
});
