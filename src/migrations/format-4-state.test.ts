import { describe, expect, test } from 'vitest';
import { assertState, type OrchestratorState } from '../core/orchestrator/state/state.ts';
import {
  isAhead,
  isKnownVersion,
  stampedEpoch,
} from '../core/orchestrator/state/version-stamps.ts';
import { INIT, TestOrchestrator, web } from '../core/orchestrator/testing/site.ts';
import { backupOrdersFor } from '../data/core/backup-orders.ts';
import { compareCopies } from '../data/core/data-table.ts';
import { compareReports } from '../data/core/reports.ts';
import { historyOf } from '../services/applications/core/records.ts';
import { applicationRequest } from '../services/applications/core/testing/manifests.ts';
import { convertData, type Format4Data, type ReportedId, type VolumeSet } from './format-4-data.ts';
import { convertState } from './format-4-state.ts';

const [X, Y, Z] = ['a'.repeat(16), 'b'.repeat(16), 'c'.repeat(16)];
const NODES = ['n1', 'n2', 'n3'];
const NO_IDS = { current: [], former: [] };

function setAt(child: string, more: Partial<VolumeSet> = {}): VolumeSet {
  return { owner: 'db', child, names: ['data'], createdAtMs: 5, isUsed: true, ...more };
}

const idOf = (id: string, more: Partial<ReportedId> = {}): ReportedId => ({
  name: 'db/data',
  id,
  state: 'present',
  ...more,
});

describe('the tables', () => {
  const convert = (volumes: VolumeSet[], ...ids: ReportedId[]) =>
    convertData({ volumes, volumeIds: { current: [['n1', ids]], former: [] } }).records;

  test('each name of a set becomes a record, with what its child has reported', () => {
    const leftBy = [{ name: 'old', application: 'shop' }];
    const set = setAt('n1', { names: ['data', 'old'], leftBy, deleting: ['old'] });
    const backup = { snapshotAtMs: 7 };
    expect(convert([set], idOf(X, { backup, state: 'missing' }))).toMatchObject([
      { name: 'db/data', id: X, state: 'missing', backup, binding: 'used', leftBy: undefined },
      { name: 'db/old', state: 'present', leftBy: 'shop', isDeleting: true, createdAtMs: 5 },
    ]);
  });

  test.each([
    [{ isUsed: false }, { state: 'planned', binding: 'used' }],
    [{ isUnknown: true }, { binding: 'unknown' }],
    [{ isUnknown: true, isUnconfirmed: true }, { binding: 'unconfirmed' }],
    [{ users: [{ service: 'web' }] }, { users: [{ service: 'web' }] }],
  ])('a set with %j', (more, record) => {
    expect(convert([setAt('n1', more)])).toMatchObject([record]);
  });

  test('a set gets the id that still counts, and other ids are not listed', () => {
    const ids = [idOf(X, { state: 'deleted' }), idOf(Y, { state: 'lost' }), idOf(Z)];
    expect(convert([setAt('n1')], ...ids).map(({ binding, id }) => [id, binding])).toEqual([
      [Z, 'used'],
      [X, 'none'],
      [Y, 'none'],
    ]);
  });

  test('the ids of a removed child are kept for its return', () => {
    const volumeIds = { current: [], former: [['n1', [idOf(X)]]] } as const;
    expect(convertData({ volumes: [], volumeIds })).toMatchObject({
      records: [{ child: 'n1', id: X, binding: 'none' }],
      former: ['n1'],
    });
  });

  test('each host folder has a record, and neither protocol reports it as missing', () => {
    const [name, folders] = ['db/host-folders', ['/srv/a', '/srv/b']];
    const together = { name, id: X, state: 'present', folders } as const;
    const records = convert([setAt('n1', { names: ['host-folders'], folders })], together);
    expect(records.map((one) => [one.folders, one.id])).toEqual([
      [['/srv/b'], undefined],
      [folders, X],
    ]);
    expect(compareReports(records, [together])).toMatchObject({ vacated: [], added: [] });
    const apart = [Y, Z].map((id, at) => ({ ...together, id, folders: folders.slice(at, at + 1) }));
    expect(compareReports(records, apart)).toMatchObject({ changed: [], added: apart });
  });
});

describe('the state', () => {
  const volumes = [{ name: 'data', path: 'data' }];

  /** `db` has a replica on each node, and n1 has the oldest. */
  function startSite(): TestOrchestrator {
    const site = new TestOrchestrator();
    for (const [at, node] of NODES.entries()) {
      site.node(node);
      site.request(web({ replicas: at + 1, volumes }, 'db'));
      site.converge(...NODES.slice(0, at + 1));
      site.pass(1_000, ...NODES.slice(0, at + 1));
    }
    return site;
  }

  function scale(site: TestOrchestrator, replicas: number): void {
    site.request(web({ replicas, volumes }, 'db'));
    site.converge(...NODES);
  }

  function snapshotOf({ core }: TestOrchestrator, sets: VolumeSet[]): Format4Data {
    const { data: _, ...stored } = JSON.parse(JSON.stringify(core.state));
    for (const one of stored.resources)
      if (one.kind === 'Application') one.spec = historyOf(core.state, one.name);
    delete stored.features.histories;
    return { ...stored, volumes: sets, volumeIds: NO_IDS };
  }

  function convert(snapshot: Format4Data | null, entries: readonly string[]): OrchestratorState {
    const state = convertState(snapshot, entries, INIT.hash);
    assertState(state);
    return state;
  }

  const orderOf = (state: OrchestratorState, name = 'db/data') =>
    state.volumes
      .all()
      .filter((one) => one.name === name)
      .sort(compareCopies)
      .map(({ child }) => child);

  test('copies in use are ordered by the age of their instances', () => {
    const sets = ['n2', 'n1', 'n3'].map((child) => setAt(child));
    expect(orderOf(convert(snapshotOf(startSite(), sets), []))).toEqual(NODES);
  });

  test.each([
    [NODES, ['n1', 'n3', 'n2']],
    [NODES.toReversed(), NODES],
  ])('free copies follow, the last released first: %j', (released, order) => {
    const site = startSite();
    scale(site, 1);
    const sets = released.map((child) => setAt(child));
    expect(orderOf(convert(snapshotOf(site, sets), []))).toEqual(order);
  });

  test('each shared volume has an order of its own', () => {
    const site = startSite();
    const shared = (child: string, name: string) =>
      setAt(child, { owner: 'shop', names: [name], users: [{ service: 'web' }] });
    const sets = [shared('n1', 'a'), shared('n2', 'a'), shared('n2', 'b'), shared('n1', 'b')];
    const state = convert(snapshotOf(site, [...NODES.map((one) => setAt(one)), ...sets]), []);
    expect([orderOf(state, 'shop/a'), orderOf(state, 'shop/b')]).toEqual([
      ['n2', 'n1'],
      ['n1', 'n2'],
    ]);
  });

  test('stops after the snapshot count as releases, and so do those without a snapshot', () => {
    const site = startSite();
    const sets = NODES.map((child) => setAt(child));
    const [snapshot, { length }] = [snapshotOf(site, sets), site.entries];
    // Today's rule would return to n1 first, whatever the order of the stops.
    const stops = ['n1', 'n3', 'n2'].map((child) => {
      const decisions = site
        .on(child)
        .map((id) => ({ do: 'stop', instance: id, leaving: 'scaling' }));
      return JSON.stringify({ atMs: site.nowMs, command: { type: 'decide', decisions } });
    });
    const entries = [...site.entries, ...stops];
    expect(orderOf(convert(snapshot, entries.slice(length)))).toEqual(['n2', 'n3', 'n1']);
    expect(orderOf(convert(null, entries))).toEqual(['n2', 'n3', 'n1']);
  });

  test('nothing waits for the data of a child that was removed', () => {
    const site = startSite();
    site.report('n3', [], [], { volumes: [{ name: 'db/data', id: X, state: 'present' }] });
    site.pass(1_000, ...NODES);
    site.request({ type: 'removeChild', child: 'n3' });
    expect(site.core.state.volumes.detached()).toHaveLength(1);
    const { volumes: table } = convert(null, site.entries);
    expect(table.recordsAt('n3')).toMatchObject([{ id: X, binding: 'none' }]);
  });

  test('a host folder keeps its record when a node has reported a newer one', () => {
    const site = startSite();
    for (const folders of [['/srv/a'], ['/srv/b', '/srv/a']]) {
      const report = { name: 'db/host-folders', id: X, state: 'present', folders } as const;
      site.report('n1', [], [], { volumes: [report] });
      site.pass(1_000, ...NODES);
    }
    const records = convert(null, site.entries).volumes.allAt('n1');
    expect(records.flatMap(({ folders }) => folders?.[0] ?? []).sort()).toEqual([
      '/srv/a',
      '/srv/b',
    ]);
  });

  test("one member's backup settings go on applying to its whole application", () => {
    const site = startSite();
    const job = { replicas: 0, backup: { keep: 30 } };
    site.request(applicationRequest('shop', { db: { volumes }, job }));
    site.converge(...NODES);
    const { child } = site.core.state.instancesOf('shop-db')[0] ?? expect.fail();
    const sets = [...NODES.map((one) => setAt(one)), setAt(child ?? '', { owner: 'shop-db' })];
    const snapshot = JSON.stringify(snapshotOf(site, sets), (key, value) =>
      key === 'backup' && Array.isArray(value) ? undefined : value,
    );
    const state = convert(JSON.parse(snapshot), []);
    const [db = expect.fail()] = state.instancesOf('shop-db');
    expect(backupOrdersFor(state, db)).toMatchObject([{ order: { keep: 30 } }]);
    const [before = expect.fail(), after = expect.fail()] = [site.core.state, state].map((one) =>
      one.children.get(db.child ?? ''),
    );
    const held = {
      version: before.version,
      epoch: stampedEpoch(site.core.state, before, before.version),
    };
    expect(isKnownVersion(state, after, held)).toBe(false);
  });

  test('the data of a stopped service has the path at which it was mounted', () => {
    const site = startSite();
    scale(site, 0);
    const state = convert(snapshotOf(site, [setAt('n1')]), []);
    expect(state.volumes.all()).toMatchObject([{ paths: ['data'] }]);
  });

  test('instances keep their places, and no child is ahead of the replayed state or the original', () => {
    const site = startSite();
    const state = convert(null, site.entries);
    expect([...state.instances.values()]).toEqual([...site.core.state.instances.values()]);
    for (const [from, to] of [
      [site.core.state, state],
      [state, site.core.state],
    ] as const)
      for (const [name, member] of from.children) {
        const held = { epoch: stampedEpoch(from, member, member.version), version: 2 ** 30 };
        expect(isAhead(from, member, held)).toBe(true);
        expect(isAhead(to, to.children.get(name) ?? expect.fail(), held)).toBe(false);
      }
  });
});
