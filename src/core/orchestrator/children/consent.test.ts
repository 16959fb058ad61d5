/** Which removals and drains need the operator's consent. */
import { expect, test } from 'vitest';
import { TestOrchestrator, web } from '../testing/site.ts';
import { refuseDataLoss } from './consent.ts';

const volumes = [{ name: 'data', path: 'data' }];

/** `db` runs on n1, and the other nodes have joined later. */
function siteWith(spec: Record<string, unknown>, ...others: string[]): TestOrchestrator {
  const site = new TestOrchestrator();
  site.node('n1');
  site.request(web(spec, 'db'));
  site.converge('n1');
  for (const name of others) site.node(name);
  return site;
}

const stoppedBy = ({ core, nowMs }: TestOrchestrator, child: string) =>
  core.refuseOutage(child, nowMs)?.details.map(({ field }) => field) ?? [];

test('removing a node names its volumes, also those of a deleted service', () => {
  const site = siteWith({ replicas: 1, volumes }, 'n2');
  const refusal = { code: 'would_lose_data', details: [{ field: 'volume/db/data' }] };
  expect(refuseDataLoss(site.core.state, 'n1')).toMatchObject(refusal);
  expect(refuseDataLoss(site.core.state, 'n2')).toBeNull();
  site.request({ type: 'deleteService', name: 'db' });
  site.converge('n1');
  expect(refuseDataLoss(site.core.state, 'n1')).toMatchObject(refusal);
});

test.each(['per-site', 'per-node'])(
  'draining the only node would stop a %s service',
  (replicas) => {
    expect(stoppedBy(siteWith({ replicas, volumes }), 'n1')).toEqual(['instance/db-1']);
    expect(stoppedBy(siteWith({ replicas, volumes }, 'n2'), 'n1')).toEqual([]);
  },
);

test('a service with a number of replicas keeps running, so its drain needs no consent', () => {
  expect(stoppedBy(siteWith({ replicas: 1, volumes }), 'n1')).toEqual([]);
});

test('a node that the placement rules out is no alternative', () => {
  const site = siteWith({ replicas: 'per-site', placement: { node: 'n1' } }, 'n2');
  expect([stoppedBy(site, 'n1'), stoppedBy(site, 'n2')]).toEqual([['instance/db-1'], []]);
});

test('draining the last node would stop a database that has stayed on a drained one', () => {
  const site = siteWith({ replicas: 'per-site', volumes }, 'n2');
  site.request({ type: 'drainChild', child: 'n1', draining: true });
  site.pass(1_000, 'n1', 'n2');
  expect(stoppedBy(site, 'n2')).toEqual(['instance/db-1']);
});

test('draining a cluster would stop its per-site services', () => {
  const root = new TestOrchestrator();
  for (const name of ['jena', 'ulm']) root.cluster(name, ['box']);
  root.request(web({ replicas: 'per-site' }, 'db'));
  expect(stoppedBy(root, 'ulm')).toEqual(root.on('ulm').map((id) => `instance/${id}`));
  expect(root.on('ulm')).toHaveLength(1);
});
