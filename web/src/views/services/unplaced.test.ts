import { expect, test } from 'vitest';
import type { InstanceView } from '../../../../src/core/model/views/views.ts';
import { groupRefusals, isUnplaced } from './unplaced.ts';

const refusals = (...kinds: string[]) =>
  kinds.map((kind, at) => ({ child: `n${at}`, kind, detail: '' }));
const kindsOf = (...kinds: string[]) => groupRefusals(refusals(...kinds)).map(({ kind }) => kind);

test('the most frequent problem comes first', () => {
  expect(kindsOf('cordoned', 'resources', 'resources')).toEqual(['resources', 'cordoned']);
});

test('nodes that the manifest does not name count only if it names none that exists', () => {
  expect(kindsOf('node', 'node', 'resources')).toEqual(['resources']);
  expect(kindsOf('node', 'node')).toEqual(['node']);
});

test('an instance at a site that has not reported is not called unplaced', () => {
  const atSite = (reason: string) =>
    isUnplaced({ child: 'graz', state: 'SCHEDULED_CLUSTER', node: '', reason } as InstanceView);
  expect([atSite('graz is not connected'), atSite('no node has 2Gi')]).toEqual([false, true]);
});
