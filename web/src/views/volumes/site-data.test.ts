import { expect, test } from 'vitest';
import { describeRemedy } from '../../../../src/core/model/messages/volume-ids.ts';
import type { VolumeView } from '../../../../src/core/model/views/views.ts';
import { describePolicy } from '../../../../src/data/cli/describe-policy.ts';
import { describeEmptyStart } from '../../../../src/data/core/volume-check.ts';
import type { ListedSnapshot } from '../../../../src/features/backups/core/snapshot.ts';
import { dataCondition, listQuestions, oldestOf, ownRestorePlace } from './site-data.ts';

const policy = {
  schedules: { snapshot: [{ cron: '0 */6 * * *', timeZone: 'UTC' }], verify: [] },
  keep: 28,
  copyTo: ['store', 'peer'],
  isDefault: false,
};

function volume(name: string, fields: Partial<VolumeView> = {}): VolumeView {
  return { name, child: 'ulm', instance: 'db-1', createdAtMs: 0, id: 'a', ...fields };
}

const dataOf = (name: string, ...volumes: VolumeView[]) => ({ name, child: 'ulm', volumes });

test('an application is as old as its oldest copy, and a cache does not count', () => {
  const copied = (name: string, copiedAtMs: number) =>
    volume(name, { policy, protection: { state: 'backed-up' }, backup: { copiedAtMs } });
  const cache = volume('db/cache', { protection: { state: 'cache' } });
  const data = dataOf('db', cache, copied('db/a', 9), copied('db/b', 5));
  expect([dataCondition(data).label, oldestOf(data, 'copiedAtMs')]).toEqual(['backed up', 5]);
  expect(describePolicy(data)).toBe(
    'at "0 */6 * * *" UTC, keeps 28, copies to the store and a peer',
  );

  const added = volume('db/new', { policy, protection: { state: 'pending' } });
  const grown = dataOf('db', ...data.volumes, added);
  expect(dataCondition(grown).label).toBe('backup pending');
  expect(oldestOf(grown, 'copiedAtMs')).toBeUndefined();
});

test.each([
  ['db', 'db'],
  ['db.team', 'db.team'],
  ['db', 'db.1'],
])('a renamed volume of %s offers its adoption where it is called %s', (service, owner) => {
  const mount = { name: `${service}.1/new`, path: '/data' };
  const reason = describeEmptyStart(service, mount, { name: 'old', id: 'a' });
  expect(listQuestions(dataOf(owner), [{ reason }], [])).toEqual([
    { volume: `${owner}/old`, reason, adoptions: [{ from: `${owner}/old`, to: `${owner}/new` }] },
  ]);
});

test('missing data is one question, which offers the unused data of its namespace', () => {
  const missing = volume('db/data', { problem: 'missing' });
  const unused = ['old/data', 'old.team/data'].map((name) => volume(name, { instance: null }));
  const reason = describeRemedy('db/data');
  const all = [missing, volume('web/data'), ...unused];
  expect(listQuestions(dataOf('db', missing), [{ reason }], all)).toEqual([
    { volume: 'db/data', reason, adoptions: [{ from: 'old/data', to: 'db/data' }] },
  ]);
});

test.each([
  ['n1', { site: '', node: 'n1', locations: ['local'] }, 'n1'],
  ['n1', { site: '', node: 'n2', locations: ['local'] }, null],
  ['n1', { site: '', node: 'n1', dataOn: 'n2', locations: ['store'] }, null],
  ['ulm', { site: 'ulm', node: 'old', locations: ['store'] }, 'ulm'],
  ['ulm', { site: 'ulm', node: 'box', locations: ['local'] }, 'ulm/box'],
  ['ulm', { site: 'graz', node: 'box', locations: ['store'] }, null],
  ['south', { site: 'south/ulm', node: 'box', locations: ['store'] }, null],
])('the latest backup is restored only at its own place: %s, %j', (child, snapshot, place) => {
  expect(ownRestorePlace(snapshot as unknown as ListedSnapshot, child)).toBe(place);
});
