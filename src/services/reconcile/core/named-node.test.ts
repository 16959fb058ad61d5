import { expect, test } from 'vitest';
import { TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';

test('a cluster that claims to have a node gets nothing that is meant for the node of this name here', () => {
  const site = new TestOrchestrator();
  site.cluster('liar', ['n1', 'n2']);
  site.request(web({ replicas: 1, placement: { node: 'n1' } }));
  expect(site.on('liar')).toEqual(['web-1']);
  site.node('n2');
  site.request({ ...web({ replicas: 1, placement: { node: 'n2' } }), name: 'own' } as ReturnType<
    typeof web
  >);
  expect(site.on('n2')).toEqual(['own-2']);
  site.pass(10_000, 'liar');
  expect(site.on('liar')).toEqual(['web-1']);
});

test.each([{ cluster: 'eu' }, { location: 'EU' }])('a cluster inside eu meets %j', (placement) => {
  const eu = new TestOrchestrator({ name: 'eu' });
  eu.cluster('munich', ['n1']);
  eu.request(web({ replicas: 1, placement }));
  const munich = new TestOrchestrator({ name: 'munich' });
  munich.node('n1');
  munich.fromParent(...(eu.told.get('munich')?.values() ?? []));
  expect(munich.on('n1')).toEqual(['web-1.1']);
});
