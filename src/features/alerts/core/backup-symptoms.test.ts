import { expect, test } from 'vitest';
import type { BackupStatus } from '../../../core/model/messages/volume-ids.ts';
import { type TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';
import { volumeViews } from '../../../data/core/volume-requests.ts';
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
  const report = (backup: BackupStatus) => {
    const owner = `db.${path.split('/').length}`;
    const reports = volumes.map(({ name }) => ({
      name: `${owner}/${name}`,
      id: name.repeat(16),
      state: 'present' as const,
      backup,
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

test.each(['ulm', 'south/ulm'])('alerts/schedule-in-effect: %s has lost the schedule', (path) => {
  const { backUp, report, root, tree } = shop(path);
  const volumes = ['a', 'b'].map((name) => ({ name, path: name }));
  const alertsAfter = (status: BackupStatus) => {
    report(status);
    tree.pass(12 * MINUTE_MS);
    return alertsOf(root);
  };
  const unscheduled = { snapshotAtMs: root.nowMs, deadlineFromMs: root.nowMs };
  expect(alertsAfter(unscheduled)).toEqual([]);
  root.request(web({ replicas: 'per-site', volumes, backup: { schedule: '0 3 * * *' } }, 'db'));
  // The service no longer uses this volume on its node.
  expect(alertsAfter({ snapshotAtMs: root.nowMs })).toEqual([]);
  expect(alertsAfter(unscheduled)).toEqual([`application db has an overdue backup at ${path}`]);
  backUp(root.nowMs);
  tree.pass(2 * MINUTE_MS);
  expect(alertsOf(root)).toEqual([]);
});
