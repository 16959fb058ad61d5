import { expect, it } from 'vitest';
import type { Replica } from '../../core/raft/membership.ts';
import { type GroupStatus, parentOfLocalNode } from './local-parent.ts';

const replica = (id: string, role: Replica['role']): Replica => ({
  id,
  name: id,
  url: `https://${id}:7443`,
  role,
});
const group = (...connected: string[]): GroupStatus['group'] => ({
  membership: [replica('a', 'voter'), replica('b', 'voter'), replica('c', 'learner')],
  log: { connected: new Set(connected) },
});
const follower: GroupStatus = { self: 'a', leads: false, leader: null, group: group('b', 'c') };

it('is the leader under standing leadership', () => {
  expect(parentOfLocalNode('standing', { ...follower, leads: true })?.id).toBe('a');
  expect(parentOfLocalNode('standing', { ...follower, leader: { id: 'b' } })?.id).toBe('b');
  expect(parentOfLocalNode('standing', follower)).toBe(null);
});

it('is on demand the replica itself, or for a learner a connected voter', () => {
  const learner = (...connected: string[]): GroupStatus => ({
    ...follower,
    self: 'c',
    group: group(...connected),
  });
  expect(parentOfLocalNode('on-demand', follower)?.id).toBe('a');
  expect(parentOfLocalNode('on-demand', learner('a', 'b'))?.id).toBe('a');
  expect(parentOfLocalNode('on-demand', learner('b'))?.id).toBe('b');
  expect(parentOfLocalNode('on-demand', learner())).toBe(null);
});
