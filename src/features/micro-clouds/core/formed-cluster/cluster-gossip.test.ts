/** The orchestrator of a formed cluster and the gossip of its members (ADR 0048). */
import { beforeEach, expect, test } from 'vitest';
import { TestOrchestrator } from '../../../../core/orchestrator/testing/site.ts';
import type { Formation } from '../formation.ts';

const member = (name: string) => {
  return { node: name, name, labels: {}, publicKeyFingerprint: name, isVoter: false };
};

const FORMATION: Formation = {
  number: 7,
  firstNumber: 7,
  cluster: 'milan',
  founder: 'a',
  leadership: 'standing',
  members: ['a', 'b', 'c'].map(member),
};

let site: TestOrchestrator;

beforeEach(() => {
  site = new TestOrchestrator({ formation: FORMATION });
  site.gossips = true;
  for (const { name } of FORMATION.members) site.node(name);
  site.pass(500, 'a', 'b', 'c');
});

const hears = (type: 'memberAlive' | 'memberDead', name: string) =>
  site.step({ type: 'gossipHeard', verdict: { type, member: name } });

const isConnected = (name: string) =>
  site.core.viewContext(site.nowMs).observations.hasSession(name);

/** What the cluster has last reported at the home of its nodes. */
const missing = () =>
  site.saidToParent.flatMap(({ formation }) => (formation ? [formation.missing] : [])).at(-1);

test('members learn the addresses of the others, and the number of the key', () => {
  const { gossip } = site.saidToChildren.findLast((message) => message.gossip) ?? {};
  expect(gossip).toEqual({
    keyNumber: 7,
    members: ['a', 'b', 'c'].map((name) => ({ name, address: `${name}:7443` })),
  });
});

test('with one missed heartbeat, a member that is dead in gossip is lost (gossip/close-needs-missed-heartbeat)', () => {
  hears('memberDead', 'b');
  site.pass(2_000, 'a', 'c');
  expect(isConnected('b')).toBe(true);
  site.pass(500, 'a', 'c');
  expect(isConnected('b')).toBe(false);
});

test('gossip alone ends no session (gossip/close-needs-missed-heartbeat)', () => {
  hears('memberDead', 'b');
  site.pass(10_000, 'a', 'b', 'c');
  expect(isConnected('b')).toBe(true);
});

test('without gossip, one missed heartbeat is not enough', () => {
  hears('memberAlive', 'b');
  site.pass(3_000, 'a', 'c');
  expect(isConnected('b')).toBe(true);
});

test('the replica vouches for a connected member that UDP does not reach (gossip/vouch-needs-session)', () => {
  for (const name of ['a', 'c']) hears('memberAlive', name);
  site.pass(4_000, 'a', 'b', 'c');
  expect(site.vouches).toEqual([{ type: 'vouch', member: 'b', isAlive: true }]);
  site.pass(5_000, 'a', 'c');
  expect(site.vouches.slice(1)).toEqual([{ type: 'vouch', member: 'b', isAlive: false }]);
});

test('a replica that has lost the lead vouches for no member (gossip/vouch-needs-session)', () => {
  for (const name of ['a', 'c']) hears('memberAlive', name);
  site.pass(4_000, 'a', 'b', 'c');
  const leadership = { leads: false, term: 2, leader: 'r2' };
  site.step({ type: 'leadershipChanged', leadership });
  expect(site.vouches.at(-1)).toEqual({ type: 'vouch', member: 'b', isAlive: false });
});

test('the replica does not vouch for a node that has left the cluster (gossip/vouch-needs-session)', () => {
  for (const name of ['a', 'c']) hears('memberAlive', name);
  site.pass(4_000, 'a', 'b', 'c');
  site.fromParent();
  const formation = { ...FORMATION, number: 8, members: ['a', 'c'].map(member) };
  site.step({
    type: 'uplinkMessageReceived',
    message: {
      type: 'desired',
      session: 'up',
      epoch: 'p',
      from: 1,
      to: 1,
      more: false,
      set: [],
      unset: [],
      heartbeatMs: 1_000,
      formation,
    },
  });
  site.pass(500, 'a', 'b', 'c');
  expect(site.vouches.at(-1)).toEqual({ type: 'vouch', member: 'b', isAlive: false });
});

test('a new cluster is complete once its members have heard each other', () => {
  site.fromParent();
  for (const name of ['a', 'b']) hears('memberAlive', name);
  site.pass(1_500, 'a', 'b', 'c');
  expect(missing()).toEqual(['c']);
  hears('memberAlive', 'c');
  site.pass(1_500, 'a', 'b', 'c');
  expect(missing()).toEqual([]);
});
