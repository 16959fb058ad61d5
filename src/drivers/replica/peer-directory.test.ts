import { expect, it } from 'vitest';
import type { Membership } from '../../core/raft/membership.ts';
import { PeerDirectory } from './peer-directory.ts';

const group = (...ids: readonly string[]): Membership =>
  ids.map((id) => ({ id, name: id, url: `https://${id}:7443`, role: 'voter' }));
const ids = (membership: Membership) => membership.map(({ id }) => id);

it('includes newer members that a member has announced, until its own log has caught up', () => {
  const directory = new PeerDirectory();
  const known = { peers: group('a', 'b', 'c'), peersVersion: 4 };
  expect(ids(directory.peers(known))).toEqual(['a', 'b', 'c']);
  expect(directory.receive('b', { version: 9, members: group('b', 'c', 'd') }, known)).toBe(true);
  expect(ids(directory.peers(known))).toEqual(['a', 'b', 'c', 'd']);
  expect(directory.receive('c', { version: 7, members: group('b', 'c', 'e') }, known)).toBe(false);
  expect(ids(directory.peers({ peers: group('b', 'c', 'd'), peersVersion: 9 }))).toEqual([
    'b',
    'c',
    'd',
  ]);
});

it('ignores announcements of replicas that are no members in its own log', () => {
  const directory = new PeerDirectory();
  const known = { peers: group('a', 'b'), peersVersion: 4 };
  expect(directory.receive('x', { version: 2 ** 40, members: group('x', 'y') }, known)).toBe(false);
  expect(directory.receive('b', { version: 9, members: group('b', 'd') }, known)).toBe(true);
  // d was only announced. It may have been removed since, so it may not announce others.
  expect(directory.receive('d', { version: 10, members: group('d', 'x') }, known)).toBe(false);
  expect(ids(directory.peers(known))).toEqual(['a', 'b', 'd']);
});

it('forgets what a replica has announced once that replica is removed', () => {
  const directory = new PeerDirectory();
  const known = { peers: group('a', 'b'), peersVersion: 4 };
  directory.receive('b', { version: 2 ** 40, members: group('b', 'x') }, known);
  expect(ids(directory.peers({ peers: group('a'), peersVersion: 5 }))).toEqual(['a']);
});
