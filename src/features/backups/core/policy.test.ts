import { expect, test } from 'vitest';
import { assignment } from '../../../core/agent/testing.ts';
import { policyOf, readBackupOrder } from '../../../data/core/backup-settings.ts';
import { findExpired, orderOf } from './policy.ts';
import { snapshotAt } from './testing.ts';

const policyFor = (...specs: Record<string, unknown>[]) =>
  policyOf([readBackupOrder(specs.map((one) => ({ ...assignment('db-1', one), owner: 'db' })))]);

test("without settings, a copy goes to the store each night in the site's time zone", () => {
  expect(policyOf([{ timeZone: 'Europe/Vienna' }])).toMatchObject({
    schedules: { snapshot: [{ cron: '0 3 * * *', timeZone: 'Europe/Vienna' }], verify: [] },
    keep: 7,
    copyTo: ['store'],
    isDefault: true,
  });
  expect(policyFor({}).schedules.snapshot).toEqual([{ cron: '0 3 * * *', timeZone: 'UTC' }]);
});

test('settings override only their own fields, and only a schedule or a place lifts the limits', () => {
  const policy = policyFor({ backup: { keep: 2, beforeUpdate: true } });
  expect(policy).toEqual({ ...policyFor({}), keep: 2, beforeUpdate: true });
  expect(policyFor({ backup: { copyTo: [] } })).toMatchObject({ copyTo: [], isDefault: false });
  expect(policyFor({ backup: { schedule: '0 1 * * *' } }).isDefault).toBe(false);
});

test('the settings of services and volumes are merged', () => {
  const db = {
    schedule: '0 3 * * *',
    keep: 2,
    copyTo: ['peer'],
    restoreIfMissing: { maxAge: '1m' },
  };
  const backup = {
    verify: '0 5 * * 0',
    timeZone: 'Asia/Tokyo',
    keep: 3,
    copyTo: ['store', 'peer'],
    restoreIfMissing: { maxAge: '1d' },
  };
  expect(policyFor({ backup: db }, { volumes: [{ name: 'a', path: 'a', backup }] })).toMatchObject({
    schedules: { verify: [{ cron: '0 5 * * 0', timeZone: 'Asia/Tokyo' }] },
    keep: 3,
    copyTo: ['peer', 'store'],
    restoreMaxAgeMs: 60_000,
  });
});

test('an application does not lower the defaults of a service with the same name', () => {
  expect(policyOf([{}, { copyTo: [], keep: 1 }])).toMatchObject({ copyTo: ['store'], keep: 7 });
});

test('the orders of an assignment take precedence over its spec', () => {
  const earlier = assignment('db-1', { backup: 'none' });
  expect(orderOf(earlier).none).toEqual(['web/*']);
  expect(orderOf({ ...earlier, backup: [] })).toEqual({});
});

test('each trigger is counted by itself, in the order of creation and not by the clock', () => {
  const all = [snapshotAt(1, { trigger: 'manual' }), snapshotAt(9), snapshotAt(2, { order: 10 })];
  expect(findExpired(all, { isReady: true, keep: 1 })).toEqual([snapshotAt(9)]);
});

test('replaced data is kept until the application is ready', () => {
  const all = [1, 2].map((atMs) => snapshotAt(atMs, { trigger: 'before-restore' }));
  expect(findExpired(all, { isReady: false, keep: 1 })).toEqual([]);
  expect(findExpired(all, { isReady: true, keep: 1 })).toEqual([all[0]]);
});
