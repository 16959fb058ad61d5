import { describe, expect, it } from 'vitest';
import { must } from '../../core/base/assert.ts';
import type { ReleaseChoice } from '../../core/model/application-requests.ts';
import { apply } from '../../core/orchestrator/state/apply.ts';
import { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { INIT } from '../../core/orchestrator/testing/site.ts';
import { applicationRequest } from '../../services/applications/core/testing/manifests.ts';
import { versionViews } from '../../services/reconcile/core/service-views.ts';
import { Fleet } from '../../services/values/core/testing/fleet.ts';
import { entriesOf, findHistory, storedSizeOfHistory } from './history.ts';
import { releaseLimits } from './limits.ts';
import { releaseQueries } from './queries.ts';
import { parseReleaseChoice } from './release-choice.ts';

function historyOf({ root }: Fleet) {
  const context = root.core.viewContext(root.nowMs);
  return versionViews(must(context.state.services.get('pos'), 'pos'), context);
}

function rollBack({ root }: Fleet, to?: ReleaseChoice, name = 'pos') {
  const type = name === 'pos' ? 'rollbackService' : 'rollbackApplication';
  const result = must(root.request({ type, name, to }), 'a response');
  return result.ok ? result.value.effect : result.error.what;
}

describe('a service outside an application', () => {
  const USES = { configs: [{ name: 'menu' }], secrets: [{ name: 'payment' }] };

  function startWithConfig(): Fleet {
    const fleet = new Fleet('ulm');
    fleet.apply('Config', 'menu', { data: { DISH: 'soup' } });
    fleet.apply('Secret', 'payment', { data: { KEY: 'old' } });
    fleet.pos(USES);
    fleet.run();
    fleet.apply('Config', 'menu', { data: { DISH: 'pie' } });
    fleet.run();
    return fleet;
  }

  it('releases/rollback-rejects: is not rolled back twice', () => {
    const fleet = startWithConfig();
    expect([rollBack(fleet), rollBack(fleet)]).toEqual(['changed', 'unchanged']);
    fleet.run();
    expect([rollBack(fleet), fleet.env('DISH')]).toEqual(['unchanged', { ulm: 'soup' }]);
    expect(historyOf(fleet)).toMatchObject([
      { generation: 1, outcome: 'worked' },
      { generation: 2, isRejected: true },
      { generation: 1, cause: 'rollback', isPresent: true },
    ]);
  });

  it("returns to the configs of a release, with today's secrets", () => {
    const fleet = startWithConfig();
    fleet.apply('Secret', 'payment', { data: { KEY: 'new' } });
    fleet.run();
    expect(rollBack(fleet)).toMatch(/not a release, but secret\/payment; .* --to 1 /);
    expect(rollBack(fleet, 1)).toBe('changed');
    fleet.run();
    expect([fleet.env('DISH'), fleet.env('KEY')]).toEqual([{ ulm: 'soup' }, { ulm: 'new' }]);
  });

  it('gets the current configs again if it is applied after a rollback', () => {
    const fleet = startWithConfig();
    expect(fleet.pos(USES)).toBe('unchanged');
    rollBack(fleet);
    fleet.run();
    expect([fleet.pos(USES), fleet.pos(USES)]).toEqual(['changed', 'unchanged']);
    fleet.run();
    expect([fleet.env('DISH'), fleet.service.generation]).toEqual([{ ulm: 'pie' }, 3]);
  });

  it('names a release for the rollback of a halted rollout only if there is one', () => {
    const fleet = new Fleet('graz', 'ulm');
    for (const V of ['1', '2', '3']) {
      if (V === '3') fleet.broken.add('graz');
      fleet.pos({ env: { V }, update: { rollback: 'manual' } });
      fleet.run();
    }
    expect(fleet.service).toMatchObject({ halted: expect.any(String), rollbackTo: 2 });
    expect(rollBack(fleet, 2)).toBe('changed');
    fleet.broken.clear();
    fleet.rolledBack.set('graz', 4);
    fleet.run();
    expect(rollBack(fleet)).toBe('unchanged');
    expect(fleet.service).toMatchObject({ halted: expect.any(String), rollbackTo: 1 });
    expect(rollBack(fleet, 1)).toBe('changed');
    fleet.rolledBack.set('graz', 5);
    fleet.run();
    expect([fleet.service.halted, fleet.service.rollbackTo]).toEqual([
      expect.any(String),
      undefined,
    ]);
  });

  it('keeps the configs of its rollback when a secret changes', () => {
    const fleet = startWithConfig();
    rollBack(fleet);
    fleet.apply('Secret', 'payment', { data: { KEY: 'new' } });
    fleet.run();
    expect([fleet.env('DISH'), fleet.env('KEY')]).toEqual([{ ulm: 'soup' }, { ulm: 'new' }]);
    expect(fleet.service.generation).toBe(1);
  });

  it("gets today's secrets with a release whose config is gone", () => {
    const fleet = startWithConfig();
    const withoutConfig = (command: string) =>
      fleet.pos({ ...USES, configs: [], command: [command] });
    withoutConfig('third');
    fleet.delete('Config', 'menu');
    rollBack(fleet, 1);
    withoutConfig('fourth');
    fleet.apply('Secret', 'payment', { data: { KEY: 'new' } });
    rollBack(fleet, 1);
    fleet.run();
    expect([fleet.env('DISH'), fleet.env('KEY')]).toEqual([{ ulm: 'soup' }, { ulm: 'new' }]);
  });

  it('returns to the release that ran last, however many restarts have followed its rollback', () => {
    const fleet = startWithConfig();
    fleet.pos({ ...USES, command: ['third'] });
    fleet.run();
    rollBack(fleet, 1);
    for (let count = 0; count <= releaseLimits.otherChanges; count++)
      fleet.root.request({ type: 'restartService', name: 'pos' });
    fleet.pos({ ...USES, command: ['fourth'] });
    expect([rollBack(fleet), fleet.service.generation]).toEqual(['changed', 1]);
  });

  it('is not rolled back to a release whose secret is gone', () => {
    const fleet = startWithConfig();
    fleet.pos({});
    fleet.run();
    fleet.delete('Secret', 'payment');
    expect(rollBack(fleet)).toMatch(/version 2 of pos uses .* secret payment/);
  });

  it('keeps its releases however often it restarts', () => {
    const fleet = startWithConfig();
    for (let count = 0; count < releaseLimits.otherChanges + 5; count++)
      fleet.root.request({ type: 'restartService', name: 'pos' });
    const causes = Object.groupBy(historyOf(fleet), ({ cause }) => cause);
    expect([causes.apply?.length, causes.restart?.length]).toEqual([2, releaseLimits.otherChanges]);
    expect(rollBack(fleet)).toBe('changed');
    fleet.run(60_000);
    expect(fleet.env('DISH')).toEqual({ ulm: 'soup' });
  });

  it('access/checked-when-applied: a logged rollback needs the access of its target', () => {
    const fleet = new Fleet('ulm');
    fleet.pos({ runtime: 'container', image: 'pos', privileged: true });
    fleet.pos({ runtime: 'container', image: 'pos' });
    const rights = { name: 'bob', grants: [] };
    const request = { type: 'rollbackService', name: 'pos' } as const;
    const command = { type: 'request', request, rights } as const;
    const { answer } = apply(fleet.root.core.state, { command, atMs: fleet.root.nowMs });
    expect(answer).toMatchObject({ error: { code: 'forbidden' } });
  });
});

describe('an application', () => {
  const LARGE = { data: { 'menu.txt': 'x'.repeat(50_000) } };
  const commitOf = (release: number) => String(release).padStart(3, '0').repeat(14).slice(0, 40);

  function release(count: number, more: (release: number) => object = () => ({})): Fleet {
    const fleet = new Fleet();
    for (let number = 1; number <= count; number++) {
      const members = { till: { env: { RELEASE: String(number) } }, 'Config/menu': LARGE };
      const request = applicationRequest('shop', { ...members, ...more(number) });
      const commit = { id: commitOf(number), author: 'ada', subject: 'change' };
      fleet.root.request(Object.assign(request, { commit }));
      fleet.root.pass(1_000);
    }
    return fleet;
  }

  const entriesIn = ({ root }: Fleet) => entriesOf(root.core.state, 'application/shop');

  it('releases/stored-once: keeps 100 releases, and one copy of their config', () => {
    const fleet = release(releaseLimits.releases + 3);
    const { state } = fleet.root.core;
    expect(entriesIn(fleet).map(({ version }) => version)).toEqual(
      Array.from({ length: releaseLimits.releases }, (_, at) => at + 4),
    );
    const restored = new OrchestratorState(INIT.hash);
    restored.restore(JSON.parse(JSON.stringify(state)));
    const [size, again] = [state, restored].map((one) =>
      storedSizeOfHistory(must(findHistory(one, 'application/shop'), 'a history')),
    );
    expect([size, again]).toEqual([expect.toSatisfy((bytes) => bytes < 100_000), size]);
    expect(rollBack(fleet, 4, 'shop')).toBe('changed');
    expect(rollBack(fleet, 3, 'shop')).toMatch(/^version 3 of application shop/);
  });

  it('lists releases whose manifests are too large to keep, and refuses them', () => {
    const fleet = release(90, (number) => ({
      'Config/menu': { data: { 'menu.txt': `${number}`.padEnd(60_000) } },
    }));
    expect(entriesIn(fleet)).toHaveLength(90);
    expect(rollBack(fleet, 1, 'shop')).toMatch(/cannot be restored, because its manifests/);
  });

  it('keeps the artifacts of the last ten releases', () => {
    const blob = (number: number) => ({ sha256: `${number}`.padStart(64, '0'), bytes: 1 });
    const fleet = release(12, (number) => ({ 'Artifact/model': blob(number) }));
    expect([...(releaseQueries.blobsInUse?.(fleet.root.core.state) ?? [])]).toHaveLength(10);
    expect(rollBack(fleet, 2, 'shop')).toMatch(/only the last 10 keep their images/);
    expect(rollBack(fleet, 3, 'shop')).toBe('changed');
  });

  it('is rolled back to a commit or a time', () => {
    const fleet = release(4);
    const [first = expect.fail()] = entriesIn(fleet);
    const results = [{ commit: commitOf(3).slice(0, 7) }, { atMs: first.createdAtMs + 1_500 }].map(
      (to) => [rollBack(fleet, to, 'shop'), entriesIn(fleet).at(-1)?.version],
    );
    expect(results).toEqual([
      ['changed', 3],
      ['changed', 2],
    ]);
    expect(rollBack(fleet, { commit: 'abcdef0' }, 'shop')).toMatch(/commit abcdef0/);
    expect(rollBack(fleet, { atMs: first.createdAtMs - 1 }, 'shop')).toMatch(/or earlier/);
  });
});

it.each<readonly [string, unknown]>([
  ['12', 12],
  ['1234567', { commit: '1234567' }],
  ['ABCDEF0', { commit: 'abcdef0' }],
  ['2027-01-04', { atMs: Date.parse('2027-01-04T22:59:59.999Z') }],
  ['2027-07-04 18:30', { atMs: Date.parse('2027-07-04T16:30:59.999Z') }],
  ['2027-01-04T09:12:40Z', { atMs: Date.parse('2027-01-04T09:12:40.999Z') }],
  ['2027-01-04T09:12:40.123Z', { atMs: Date.parse('2027-01-04T09:12:40.123Z') }],
  ['2027-01-04T09:12-05:00', { atMs: Date.parse('2027-01-04T14:12:59.999Z') }],
  ...['0', '', 'abc', 'monday', '2027-02-30', '4.1.2027'].map((text) => [text, undefined] as const),
])('--to %j in Berlin', (text, choice) => {
  expect(parseReleaseChoice(text, 'Europe/Berlin')).toEqual(choice);
});
