import { expect, test } from 'vitest';
import { assignment } from '../../../core/agent/testing.ts';
import { findExpired, policyOf } from './policy.ts';
import { snapshotAt } from './testing.ts';

const volumes = ['db/data'];

test('without settings, nothing happens by itself', () => {
  expect(policyOf([assignment('db-1')])).toEqual({
    schedules: { snapshot: [], verify: [] },
    keep: 7,
    copyTo: ['store'],
    beforeUpdate: false,
    hostFolders: false,
  });
  expect(policyOf([assignment('db-1', { backup: { copyTo: [] } })]).copyTo).toEqual([]);
});

test('the settings of services and volumes are merged', () => {
  const db = assignment('db-1', {
    backup: {
      schedule: '0 3 * * *',
      keep: 2,
      copyTo: ['peer'],
      restoreIfMissing: { maxAge: '1m' },
    },
  });
  const backup = {
    verify: '0 5 * * 0',
    timeZone: 'Asia/Tokyo',
    keep: 3,
    copyTo: ['store', 'peer'],
    beforeUpdate: true,
    restoreIfMissing: { maxAge: '1d' },
  };
  const files = assignment('files-1', { volumes: [{ name: 'a', path: 'a', backup }] });
  expect(policyOf([db, files])).toEqual({
    schedules: {
      snapshot: [{ cron: '0 3 * * *', timeZone: 'UTC' }],
      verify: [{ cron: '0 5 * * 0', timeZone: 'Asia/Tokyo' }],
    },
    keep: 3,
    copyTo: ['peer', 'store'],
    beforeUpdate: true,
    hostFolders: false,
    restoreMaxAgeMs: 60_000,
  });
});

test('an application does not lower the defaults of a service with the same name', () => {
  const service = assignment('db-1', { backup: { schedule: '0 3 * * *' } });
  const { spec } = assignment('db-web-1', { backup: { copyTo: [], keep: 1 } });
  const application = { name: 'db' };
  const member = { spec: { ...spec, application } };
  expect(policyOf([service, member])).toMatchObject({ copyTo: ['store'], keep: 7 });
  const sibling = { spec: { ...service.spec, application } };
  expect(policyOf([sibling, member])).toMatchObject({ copyTo: [], keep: 1 });
});

test('each trigger is counted by itself, in the order of creation and not by the clock', () => {
  const all = [snapshotAt(1, { trigger: 'manual' }), snapshotAt(9), snapshotAt(2, { order: 10 })];
  expect(findExpired(all, { isReady: true, keep: 1, folders: volumes })).toEqual([snapshotAt(9)]);
});

test('replaced data is kept until the application is ready', () => {
  const all = [1, 2].map((atMs) => snapshotAt(atMs, { trigger: 'before-restore' }));
  expect(findExpired(all, { isReady: false, keep: 1, folders: volumes })).toEqual([]);
  expect(findExpired(all, { isReady: true, keep: 1, folders: volumes })).toEqual([all[0]]);
});

test('a member without an instance does not lower the number of kept snapshots', () => {
  const all = [1, 2, 3].map((atMs) => snapshotAt(atMs, { keep: 2 }));
  expect(findExpired(all, { isReady: true, keep: 1, folders: volumes })).toHaveLength(2);
  expect(findExpired(all, { isReady: true, keep: 1, folders: ['till/data'] })).toEqual([all[0]]);
});

test('neither does a member that has only a host folder', () => {
  const all = [1, 2, 3].map((atMs) => snapshotAt(atMs, { keep: 2, hostFolders: ['/srv/db'] }));
  expect(findExpired(all, { isReady: true, keep: 1, folders: volumes })).toEqual([all[0]]);
});
