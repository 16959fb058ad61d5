import { expect, test } from 'vitest';
import type { ReportedBackup } from '../../../core/model/messages/volume-ids.ts';
import { type TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';
import { volumeViews } from '../../../data/core/volume-requests.ts';
import { siteView } from '../../../services/sites/core/site-views.ts';
import { TestTree } from '../../../services/sites/core/testing/tree.ts';
import { AlertTable } from './alerts.ts';
import { activeAlertOf } from './problems.ts';

const MINUTE_MS = 60_000;
const alertsOf = ({ core }: TestOrchestrator) =>
  [...core.state.part(AlertTable).problems.values()]
    .map(activeAlertOf)
    .flatMap(({ kind, summary }) => (kind === 'application' ? summary : []));

/** The clock of the site is an hour ahead of the root's. */
function shop(path = 'ulm') {
  const tree = new TestTree();
  const { root } = tree;
  root.nowMs = Date.UTC(2026, 0);
  if (path !== 'ulm') tree.add('south', 'region');
  const site = tree.add(path);
  tree.pass(2_000);
  const volumes = ['a', 'b'].map((name) => ({ name, path: name }));
  root.request(web({ replicas: 'per-site', volumes }, 'db'));
  tree.pass(10_000);
  const report = (backup: ReportedBackup, more = {}) => {
    const owner = `db.${path.split('/').length}`;
    const reports = volumes.map(({ name }) => ({
      name: `${owner}/${name}`,
      id: name.repeat(16),
      state: 'present' as const,
      backup,
      ...more,
    }));
    site.report('box', [], [], { volumes: reports });
    tree.pass(20_000);
  };
  const backUp = (atMs: number) =>
    report({ copiedAtMs: atMs, deadlineFromMs: atMs, overdueAtMs: atMs + 4 * MINUTE_MS });
  return { backUp, report, root, site, tree };
}

test.each(['ulm', 'south/ulm'])('alerts/deadline-outlives-site: %s is offline', (path) => {
  const { backUp, root, site, tree } = shop(path);
  backUp(root.nowMs);
  tree.cut(path);
  tree.pass(3 * MINUTE_MS);
  expect([...alertsOf(root), ...alertsOf(site)]).toEqual([]);
  tree.restart(root);
  tree.pass(4 * MINUTE_MS);
  expect(alertsOf(root)).toEqual([`application db has an overdue backup at ${path}`]);
  expect(alertsOf(site)).toEqual(['application db has an overdue backup']);
  root.request({ type: 'deleteService', name: 'db' });
  tree.pass(2 * MINUTE_MS);
  expect(alertsOf(root)).toEqual([]);
});

test('volumes/no-backup-from-future: a clock that is ahead postpones nothing', () => {
  const { backUp, root, tree } = shop();
  const claimedMs = Date.UTC(2036, 0);
  backUp(claimedMs);
  const [seenMs, entries] = [root.nowMs, root.entries.length];
  tree.pass(3 * MINUTE_MS);
  backUp(claimedMs);
  expect(root.entries.slice(entries).join()).not.toContain('volumesReported');
  tree.pass(3 * MINUTE_MS);
  expect(alertsOf(root)).toHaveLength(1);
  expect(volumeViews(root.core.state)[0]?.backup?.copiedAtMs).toBeLessThan(seenMs);
  backUp(root.nowMs);
  tree.pass(2 * MINUTE_MS);
  expect(alertsOf(root)).toEqual([]);
});

test('a failed verification raises an alert until one succeeds', () => {
  const { report, root, tree } = shop();
  report({ verifyProblem: 'damaged' });
  expect(alertsOf(root)).toEqual(['application db failed a backup verification at ulm']);
  report({ verifiedAtMs: root.nowMs });
  tree.pass(2 * MINUTE_MS);
  expect(alertsOf(root)).toEqual([]);
});

const protectionAt = ({ core }: TestOrchestrator) =>
  volumeViews(core.state, core.referenceMs)[0]?.protection;

test('unprotected data has one alert, until a person chooses a policy or none', () => {
  const { report, root, tree } = shop();
  const volumes = ['a', 'b'].map((name) => ({ name, path: name }));
  const declare = (backup?: unknown) => {
    root.request(web({ replicas: 'per-site', volumes, backup }, 'db'));
    tree.pass(2 * MINUTE_MS);
    return [protectionAt(root)?.state, ...alertsOf(root)];
  };
  expect(protectionAt(root)).toEqual({ state: 'pending' });
  report({ obstacle: 'too large', isDefault: true, overdueAtMs: root.nowMs + 60 * MINUTE_MS });
  expect(protectionAt(root)).toEqual({ state: 'unprotected', reason: 'too large' });
  tree.cut('ulm');
  const unprotected = ['unprotected', 'application db has unprotected data at ulm'];
  expect(declare({ keep: 3 })).toEqual(unprotected);
  expect(declare('none')).toEqual(['none']);
  expect(declare()).toEqual(unprotected);
  expect(declare({ schedule: '0 1 * * *' })).toEqual(['pending']);
});

test.each(['ulm', 'south/ulm'])(
  'backups/copy-is-elsewhere: the store loses a copy of %s',
  (path) => {
    const { report, root, site, tree } = shop(path);
    const stored = { application: 'db.1', id: 'c'.repeat(64), depth: 1, atMs: 5 };
    report({ copiedAtMs: root.nowMs, stored });
    expect(protectionAt(root)).toEqual({ state: 'backed-up' });
    const [child = ''] = path.split('/');
    root.request({ type: 'noteCopy', child, id: stored.id, atMs: 5, isLost: true });
    expect(protectionAt(root)?.reason).toBe('the backup store no longer has its copy');
    expect(volumeViews(root.core.state)[0]?.backup?.copiedAtMs).toBeUndefined();
    tree.pass(5_000);
    const [assignment] = site.told.get('box')?.values() ?? [];
    expect(assignment?.backup?.[0]?.order.lostCopies).toBeGreaterThan(0);
    report({ copiedAtMs: root.nowMs, stored: { ...stored, atMs: 6 } });
    expect(protectionAt(root)).toEqual({ state: 'backed-up' });
  },
);

test('a host folder that was found empty raises an alert until its node clears the flag', () => {
  const { report, root, tree } = shop();
  report({}, { wasEmptied: true });
  expect(alertsOf(root)).toEqual(['application db has started with an emptied host folder at ulm']);
  report({});
  tree.pass(2 * MINUTE_MS);
  expect(alertsOf(root)).toEqual([]);
});

test('data whose node says nothing about backups is not pending forever', () => {
  const { report, root, tree } = shop();
  report({}, { backup: undefined });
  expect(protectionAt(root)).toEqual({ state: 'pending' });
  root.nowMs += 31 * 60 * MINUTE_MS;
  tree.pass(3 * MINUTE_MS);
  expect(alertsOf(root)).toEqual(['application db has unprotected data at ulm']);
});

test.each(['ulm', 'south/ulm'])('the view of %s has the time of its last backup', (path) => {
  const { backUp, report, root } = shop(path);
  const lastBackupMs = () =>
    siteView(path, root.core.viewContext(root.nowMs))?.releases.map((one) => one.lastBackupMs);
  report({});
  expect(lastBackupMs()).toEqual([null]);
  const atMs = root.nowMs;
  backUp(atMs);
  expect(lastBackupMs()).toEqual([atMs]);
  report({ exemption: 'none' });
  expect(lastBackupMs()).toEqual([undefined]);
});
