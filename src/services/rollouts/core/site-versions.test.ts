import { describe, expect, it } from 'vitest';
import { must } from '../../../core/base/assert.ts';
import type { DesiredMessage, SentAssignment } from '../../../core/model/messages/messages.ts';
import { serviceSpecSchema } from '../../../core/model/spec/service.ts';
import { reportOf, TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';
import { serviceView, versionViews } from '../../reconcile/core/service-views.ts';

const fieldsOf = (program: string, update = {}) => ({
  runtime: 'process',
  command: [program],
  replicas: 'per-site',
  update: { order: 'stop-first', ...update },
});

/** A one-box site whose parent assigns the service `db`. */
class Shop {
  readonly site = new TestOrchestrator();
  #sent = 0;

  constructor() {
    this.site.node('box');
    this.site.step({ type: 'uplinkOpened', session: 'up' });
    this.assign(1, 'good');
    this.run(12_000);
  }

  assign(version: number, program: string, update = {}, more: Partial<SentAssignment> = {}): void {
    const spec = serviceSpecSchema.parse(fieldsOf(program, update));
    const message: DesiredMessage = {
      type: 'desired',
      session: 'up',
      epoch: 'p',
      from: this.#sent,
      to: ++this.#sent,
      more: false,
      set: [{ id: 'db-1', service: 'db', spec, version, release: version, ...more }],
      unset: [],
      heartbeatMs: 1_000,
    };
    this.site.step({ type: 'uplinkMessageReceived', message });
  }

  /**
   * The box follows its orders. The program `bad` crashes, `deaf` never becomes ready, and `remote`
   * never finishes staging.
   */
  run(ms: number): void {
    const { site } = this;
    for (let passed = 0; passed < ms; passed += 500) {
      const assigned = [...(site.told.get('box')?.values() ?? [])];
      const known = site.core.viewContext(site.nowMs).observations.children.get('box')?.instances;
      const reports = assigned.map(({ id, isStaging, spec }) => {
        const [program] = 'command' in spec ? (spec.command ?? []) : [];
        if (program === 'remote') return reportOf(id, 'SCHEDULED_NODE', 'downloading');
        if (isStaging) return { ...reportOf(id, 'SCHEDULED_NODE'), isStaged: true as const };
        if (program === 'deaf') return { ...reportOf(id, 'STARTING'), hasRun: true as const };
        if (program !== 'bad') return reportOf(id, 'RUNNING');
        return { ...reportOf(id, 'FAILED', 'exited with code 1'), restarts: 4, exitCode: 1 };
      });
      const gone = [...(known?.keys() ?? [])].filter((id) => !site.on('box').includes(id));
      site.report('box', reports, gone);
      site.pass(500);
    }
  }

  get programs(): unknown[] {
    return this.site.activeOn('box').map((id) => {
      const { spec } = must(this.site.told.get('box')?.get(id), id);
      return 'command' in spec && spec.command?.[0];
    });
  }
}

describe('a site', () => {
  it('reports the node of a per-site service', () => {
    expect(new Shop().site.reportToParent('db-1')).toMatchObject({ node: 'box' });
  });

  it('rolls back a crashing version without its uplink, and reports it later', () => {
    const shop = new Shop();
    shop.assign(2, 'bad');
    shop.site.step({ type: 'uplinkClosed' });
    shop.run(6_000);
    expect(shop.programs).toEqual(['good']);
    shop.site.step({ type: 'uplinkOpened', session: 'up' });
    shop.run(1_000);
    expect(shop.site.reportToParent('db-1')).toMatchObject({
      state: 'RUNNING',
      rolledBack: { version: 2, to: 1, reason: expect.stringContaining('exited with code 1') },
    });
  });

  it('holds the rollback until another version arrives (site/rejection-holds)', () => {
    const shop = new Shop();
    shop.assign(2, 'bad');
    shop.run(6_000);
    const running = shop.site.on('box');
    shop.assign(2, 'bad');
    shop.run(6_000);
    expect(shop.site.on('box')).toEqual(running);
    shop.assign(3, 'good');
    shop.run(2_000);
    expect(shop.site.on('box')).toEqual(running);
    expect(shop.site.reportToParent('db-1')?.rolledBack).toBeUndefined();
    shop.assign(4, 'better');
    shop.run(6_000);
    expect(shop.programs).toEqual(['better']);
  });

  it.each([
    { between: 'nothing', runs: 'good' },
    { between: 'remote', runs: 'good' },
    { between: 'deaf', runs: 'good' },
    { between: 'better', runs: 'better' },
  ])(
    'skips a fallback to what it rolled back, after $between (site/fallback-is-no-retry)',
    ({ between, runs }) => {
      const shop = new Shop();
      shop.assign(2, 'bad');
      shop.run(6_000);
      if (between !== 'nothing') shop.assign(3, between);
      shop.run(14_000);
      const watchPrograms = () =>
        Array.from({ length: 12 }, () => {
          shop.run(500);
          return shop.programs;
        }).flat();
      shop.assign(4, 'bad', {}, { isFallback: true });
      expect(watchPrograms()).not.toContain('bad');
      expect(shop.programs).toEqual([runs]);
      expect(shop.site.reportToParent('db-1')?.rolledBack).toMatchObject({
        version: 4,
        reason: expect.stringContaining('exited with code 1'),
      });
      shop.assign(5, 'bad');
      expect(watchPrograms()).toContain('bad');
    },
  );

  it('waits for a download without a deadline (site-versions/offline-is-no-failure)', () => {
    const shop = new Shop();
    shop.assign(2, 'remote', { deadline: '5s' });
    shop.run(20_000);
    expect(shop.programs).toEqual(['good']);
    expect(shop.site.reportToParent('db-1')?.rolledBack).toBeUndefined();
  });

  it('rolls back a version that never becomes ready beside the old one', () => {
    const shop = new Shop();
    shop.assign(2, 'deaf', { order: 'start-first', deadline: '5s' });
    shop.run(10_000);
    expect(shop.programs).toEqual(['good']);
    expect(shop.site.reportToParent('db-1')?.rolledBack).toMatchObject({ version: 2 });
  });

  it('does not roll back across a manual version that it has skipped', () => {
    const shop = new Shop();
    shop.assign(3, 'bad', {}, { manualVersion: 2 });
    shop.run(20_000);
    expect(shop.programs).toEqual(['bad']);
  });

  it.each([{ rollback: 'manual' }, { maxFailures: 6 }])('keeps trying with %o', (update) => {
    const shop = new Shop();
    shop.assign(2, 'bad', update);
    shop.run(20_000);
    expect(shop.programs).toEqual(['bad']);
  });
});

it('a region reports the rollback of one of its sites', () => {
  const region = new TestOrchestrator();
  region.cluster('ulm', ['box']);
  const spec = serviceSpecSchema.parse(fieldsOf('good'));
  region.fromParent({ id: 'db-1', service: 'db', spec, version: 7 });
  region.converge('ulm');
  const report = reportOf(must(region.on('ulm')[0], 'an instance'), 'RUNNING');
  region.report('ulm', [{ ...report, rolledBack: { version: 1, reason: 'it crashed' } }]);
  region.pass(1_000, 'ulm');
  expect(region.reportToParent('db-1')?.rolledBack).toEqual({
    version: 7,
    reason: 'ulm: it crashed',
  });
});

it('a region tells its sites that a version is a fallback', () => {
  const region = new TestOrchestrator();
  region.cluster('ulm', ['box']);
  for (const [at, program] of ['good', 'bad', 'good'].entries()) {
    const spec = serviceSpecSchema.parse(fieldsOf(program));
    const isFallback = at === 2 || undefined;
    region.fromParent({ id: 'db-1', service: 'db', spec, version: at + 1, isFallback });
    region.converge('ulm');
    region.pass(12_000, 'ulm');
    const [sent] = must(region.told.get('ulm'), 'ulm').values();
    expect([sent?.version, sent?.isFallback]).toEqual([at + 1, isFallback]);
  }
});

describe('the root', () => {
  function rootWithSites(): TestOrchestrator {
    const root = new TestOrchestrator();
    for (const name of ['ulm', 'jena']) root.cluster(name, ['box']);
    root.request(web(fieldsOf('good')));
    root.converge('ulm', 'jena');
    root.pass(12_000, 'ulm', 'jena');
    root.request(web(fieldsOf('bad')));
    return root;
  }
  const versionAt = (root: TestOrchestrator, site: string) =>
    [...must(root.told.get(site), site).values()][0]?.version;
  const viewOf = ({ core, nowMs }: TestOrchestrator) =>
    serviceView(must(core.state.services.get('web'), 'web'), core.viewContext(nowMs));
  function rollBack(root: TestOrchestrator, site: string, version = 2, waitMs = 1_000): void {
    const report = reportOf(must(root.on(site)[0], 'an instance'), 'RUNNING');
    root.report(site, [{ ...report, rolledBack: { version, reason: 'it crashed' } }]);
    if (waitMs > 0) root.pass(waitMs, 'ulm', 'jena');
  }

  it('fails a version that a site has rolled back, although the site is ready', () => {
    const root = rootWithSites();
    const first = versionAt(root, 'ulm') === 2 ? 'ulm' : 'jena';
    rollBack(root, first);
    expect(viewOf(root).failedUpdate).toEqual({
      generation: 2,
      reason: `${first} rolled back: it crashed`,
    });
    expect([versionAt(root, 'ulm'), versionAt(root, 'jena')]).toEqual([3, 3]);
  });

  it('names a manual version to the sites that get a later one', () => {
    const root = rootWithSites();
    root.request(web(fieldsOf('migrating', { rollback: 'manual' })));
    root.request(web(fieldsOf('later')));
    root.converge('ulm', 'jena');
    const sent = ['ulm', 'jena'].flatMap((site) => [...must(root.told.get(site), site).values()]);
    expect(sent.find(({ version }) => version === 4)).toMatchObject({ manualVersion: 3 });
  });

  it('shows a rollback of a version that has already worked elsewhere', () => {
    const root = rootWithSites();
    for (let round = 0; round < 3; round++) {
      root.converge('ulm', 'jena');
      root.pass(12_000, 'ulm', 'jena');
    }
    rollBack(root, 'ulm');
    expect(viewOf(root)).toMatchObject({
      generation: 2,
      phase: 'DEGRADED',
      halted: 'ulm rolled back: it crashed',
    });
  });

  it('returns to a version without the site that rolled it back (halts/outlast-a-failure)', () => {
    const root = rootWithSites();
    for (let round = 0; round < 3; round++) {
      root.converge('ulm', 'jena');
      root.pass(12_000, 'ulm', 'jena');
    }
    rollBack(root, 'jena');
    root.request(web(fieldsOf('worse')));
    expect([versionAt(root, 'ulm'), versionAt(root, 'jena')]).toEqual([3, 2]);
    rollBack(root, 'ulm', 3);
    expect([versionAt(root, 'ulm'), versionAt(root, 'jena')]).toEqual([4, 2]);
    expect(viewOf(root).reason).toContain('jena rolled back');
  });

  it('takes a failed version from every site, although one has skipped the fallback', () => {
    const root = rootWithSites();
    const settle = () => {
      for (let round = 0; round < 3; round++) {
        root.converge('ulm', 'jena');
        root.pass(12_000, 'ulm', 'jena');
      }
    };
    settle();
    root.request(web(fieldsOf('worse')));
    const [first, last] = versionAt(root, 'ulm') === 3 ? ['ulm', 'jena'] : ['jena', 'ulm'];
    root.converge(first);
    for (let round = 0; round < 20 && versionAt(root, last) !== 3; round++)
      root.pass(1_000, 'ulm', 'jena');
    rollBack(root, last, 3, 0);
    expect([versionAt(root, first), versionAt(root, last)].sort()).toEqual([3, 4]);
    rollBack(root, versionAt(root, first) === 4 ? first : last, 4);
    expect([versionAt(root, first), versionAt(root, last)]).toEqual([4, 4]);
  });
});

it("the history of a site has the parent's numbers (releases/one-number)", () => {
  const shop = new Shop();
  shop.assign(5, 'bad');
  shop.run(12_000);
  const context = shop.site.core.viewContext(shop.site.nowMs);
  const history = versionViews(must(context.state.services.get('parent:db'), 'db'), context);
  expect(history.map(({ cause, generation }) => `${generation} ${cause}`)).toEqual([
    '1 apply',
    '5 apply',
    '1 failure',
  ]);
});
