/** On demand: what a replica makes of children that have their links with another one. */

import { expect, it } from 'vitest';
import { sha256 } from '../../../drivers/sha256.ts';
import { serviceSpecSchema } from '../../model/spec/service.ts';
import type { OrchestratorInput } from '../contract.ts';
import { apply } from '../state/apply.ts';
import type { Decision } from '../state/commands.ts';
import { OrchestratorState } from '../state/state.ts';
import { FOUNDED, JOINED, NOBODY, OnDemandReplica, request } from '../testing/on-demand-replica.ts';
import { childState } from '../views/views.ts';

const spec = serviceSpecSchema.parse({ runtime: 'process', command: ['serve'] });
const WEB = request({ type: 'applyService', name: 'web', labels: {}, spec });
const PLACED: Decision = {
  do: 'create',
  id: 'web-1',
  number: 1,
  service: 'web',
  generation: 1,
  replaces: null,
  target: null,
  avoid: null,
  child: 'n',
};

it('misses a child that it was never told of, when the replica that had it is gone with it', () => {
  const replica = new OnDemandReplica();
  replica.take({ type: 'leadershipChanged', leadership: NOBODY });
  replica.take({ type: 'peersConnected', peers: ['a', 'c'] });
  replica.take({ type: 'leadershipChanged', leadership: { ...NOBODY, leader: 'a' } });
  replica.given(...FOUNDED, JOINED, WEB, { type: 'decide', decisions: [PLACED] });
  replica.take({ type: 'leadershipChanged', leadership: { ...NOBODY, quiescedLeader: 'a' } });
  expect(replica.effects.map(({ type }) => type)).not.toContain('wantLeadership');
  replica.take({ type: 'peersConnected', peers: ['c'] });
  replica.pass(60_000);
  expect(replica.effects.map(({ type }) => type)).toContain('wantLeadership');
});

/**
 * reports/via-other-replica: it would find out by itself only half a minute after something was
 * said to the child.
 */
it('tells whoever leads at once of a child that comes, and of one that is gone', () => {
  const replica = new OnDemandReplica();
  replica.take({ type: 'leadershipChanged', leadership: { ...NOBODY, leader: 'a' } });
  replica.given(...FOUNDED, JOINED);
  const told = () =>
    replica.effects.splice(0).filter(({ type }) => type === 'reportToLeader').length;
  told();
  replica.greets('n');
  expect(told()).toBe(1);
  replica.take({ type: 'childLinkClosed', child: 'n' });
  expect(told()).toBe(1);
});

it('counts a child of another replica as connected between two slow heartbeats', () => {
  const replica = new OnDemandReplica();
  const slow = request({ type: 'setReportInterval', child: 'n', intervalMs: 30_000 });
  replica.given(...FOUNDED, JOINED, slow);
  replica.hears('n', undefined, 20_000);
  expect(childState('n', replica.core.viewContext(replica.nowMs))).toBe('ready');
});

it('places what waits when the replica is back that has the children', () => {
  const replica = new OnDemandReplica();
  replica.given(...FOUNDED, JOINED);
  replica.take({
    type: 'leadershipChanged',
    leadership: { leads: true, term: 2, leader: 'b', votes: [] },
  });
  replica.take({ type: 'peersConnected', peers: ['a'] });
  replica.hears('n');
  replica.take({ type: 'peersConnected', peers: [] });
  replica.pass(40_000);
  replica.given(WEB);
  replica.pass(5_000);
  expect(replica.core.state.instances.get('web-1')?.child).toBe(null);
  replica.take({ type: 'peersConnected', peers: ['a'] });
  replica.pass(1_000);
  expect(replica.core.state.instances.get('web-1')?.child).toBe('n');
});

it('knows that what was given away is free when a decision holds no more', () => {
  const state = new OrchestratorState(sha256);
  const decide = (decision: Decision) =>
    apply(state, { atMs: 1, command: { type: 'decide', decisions: [decision] } });
  expect(decide(PLACED).capacityFreed).toBe(true);
  expect(decide({ do: 'place', instance: 'web-1', child: 'n' }).capacityFreed).toBe(true);
});

it('takes a volume for missing only on a report of the current term', () => {
  const replica = new OnDemandReplica();
  const reports = [{ name: 'db/data', id: '1'.repeat(16), state: 'present' } as const];
  const findState = () => replica.core.state.volumes.recordsAt('n')[0]?.state;
  replica.take({ type: 'leadershipChanged', leadership: NOBODY });
  replica.given(...FOUNDED, JOINED);
  replica.hears('n');
  replica.given({ type: 'volumesReported', referenceMs: 0, children: [{ child: 'n', reports }] });
  const leadership = { leads: true, term: 2, leader: 'b', votes: ['b', 'c'] };
  replica.take({ type: 'leadershipChanged', leadership });
  replica.pass(2_000);
  expect(findState()).toBe('present');
  replica.hears('n');
  replica.pass(2_000);
  expect(findState()).toBe('missing');
});

it.each<[string, OrchestratorInput]>([
  ['reports it as gone', { type: 'peerReported', peer: 'a', report: { load: 0, children: [] } }],
  ['is gone itself', { type: 'peersConnected', peers: [] }],
])('reports/omitted-is-unknown: a child is lost only once its replica %s', (_, end) => {
  const replica = new OnDemandReplica();
  const leadership = { leads: true, term: 2, leader: 'b', votes: ['a', 'b'] };
  replica.given(...FOUNDED, JOINED, WEB, { type: 'decide', decisions: [PLACED] });
  replica.take({ type: 'leadershipChanged', leadership });
  replica.take({ type: 'peersConnected', peers: ['a'] });
  replica.hears('n');
  replica.take({
    type: 'peerReported',
    peer: 'a',
    report: { load: 0, children: [], omitted: ['n'] },
  });
  replica.pass(300_000);
  expect(childState('n', replica.core.viewContext(replica.nowMs))).toBe('expected');
  expect([...replica.core.state.instances.values()]).toMatchObject([{ id: 'web-1', lost: false }]);
  replica.take(end);
  replica.pass(60_000);
  expect(replica.core.state.instances.get('web-1')?.lost).toBe(true);
});
