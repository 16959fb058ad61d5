/** Alerts with leadership on demand, where each replica has the readings of its own nodes. */

import { expect, it } from 'vitest';
import {
  FOUNDED,
  JOINED,
  NOBODY,
  OnDemandReplica,
  request,
} from '../../../core/orchestrator/testing/on-demand-replica.ts';
import { AlertTable } from './alerts.ts';

it('takes the word of another replica for the alerts of its nodes, until they have changed', () => {
  const replica = new OnDemandReplica();
  const spec = { select: '', metric: 'cpu', above: 90, for: 60_000 };
  const alert = { type: 'applyResource', kind: 'Alert', name: 'busy', labels: {}, spec } as const;
  const firing = () =>
    replica.core.state
      .part(AlertTable)
      .records.get('busy')
      ?.firing.map(({ name }) => name);
  replica.given(...FOUNDED, JOINED, request(alert));
  const leadership = { leads: true, term: 2, leader: 'b', votes: [] };
  replica.take({ type: 'leadershipChanged', leadership });
  replica.take({ type: 'peersConnected', peers: ['a'] });
  replica.hears('n', { alerts: {} });
  replica.pass(10_000);
  expect(firing()).toEqual([]);
  replica.hears('n', { alerts: { busy: 97 } });
  replica.pass(10_000);
  expect(firing()).toEqual(['n']);
  replica.hears('n'); // a report without the entry changes nothing
  replica.pass(10_000);
  expect(firing()).toEqual(['n']);
  replica.hears('n', { alerts: {} });
  replica.pass(10_000);
  expect(firing()).toEqual([]);
});

it('reports to the leader that an alert should fire for one of its nodes', () => {
  const replica = new OnDemandReplica();
  const spec = { select: '', metric: 'memory', above: 50, for: 60_000 };
  const alert = { type: 'applyResource', kind: 'Alert', name: 'full', labels: {}, spec } as const;
  replica.take({ type: 'leadershipChanged', leadership: { ...NOBODY, leader: 'a' } });
  replica.given(...FOUNDED, JOINED);
  replica.greets('n');
  replica.reads('n', { cpu: 1, memory: 70, disk: 1 });
  replica.effects.length = 0;
  replica.given(request(alert));
  replica.pass(1_000);
  expect(replica.effects.map(({ type }) => type)).toContain('reportToLeader');
  expect(replica.core.peerReport(replica.nowMs).children).toMatchObject([
    { name: 'n', use: { memory: 70 }, features: { alerts: { full: 70 } } },
  ]);
});
