/** An instance that is not ready has no address, replaces no other one, and says why. */
import { expect, test } from 'vitest';
import { must } from '../../../core/base/assert.ts';
import type { InstanceReport } from '../../../core/model/messages/messages.ts';
import { reportOf, TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';
import { serviceView } from './service-views.ts';

const ENDPOINTS = [{ name: 'http', address: '10.0.0.1', port: 20_001 }];
const ready = (id: string): InstanceReport => ({
  ...reportOf(id, 'RUNNING'),
  endpoints: ENDPOINTS,
});
const notReady = (id: string, reason = 'readiness: no'): InstanceReport => ({
  ...ready(id),
  reason,
  ready: false,
});

function siteWith(...instances: readonly InstanceReport[]): TestOrchestrator {
  const site = new TestOrchestrator();
  site.node('n1');
  site.request(web({ replicas: instances.length }));
  site.report('n1', instances);
  return site;
}

function serviceOf(site: TestOrchestrator) {
  const service = must(site.core.state.services.get('web'), 'service');
  const { phase, reason, running } = serviceView(service, site.core.viewContext(site.nowMs));
  return { phase, reason, running };
}

test('an instance has an address only while it is ready', () => {
  const site = siteWith(ready('web-1'), notReady('web-2'));
  expect(site.view('web-1')).toMatchObject({ ready: true, endpoints: ENDPOINTS });
  expect(site.view('web-2')).toMatchObject({ state: 'RUNNING', ready: false, endpoints: [] });
  expect(serviceOf(site)).toEqual({ phase: 'DEGRADED', reason: 'readiness: no', running: 1 });
  site.report('n1', [ready('web-2')]);
  expect(site.view('web-2')).toMatchObject({ ready: true, endpoints: ENDPOINTS });
  expect(serviceOf(site)).toEqual({ phase: 'RUNNING', reason: '', running: 2 });
});

test('an old instance stays until its successor has been ready for long enough', () => {
  const site = siteWith(ready('web-1'));
  site.request(web({ replicas: 1, env: { VERSION: '2' }, update: { provenAfter: '5s' } }));
  site.report('n1', [notReady('web-2')]);
  site.pass(10_000, 'n1');
  expect(site.on('n1')).toEqual(['web-1', 'web-2']);
  site.report('n1', [ready('web-2')]);
  site.pass(4_000, 'n1');
  site.report('n1', [notReady('web-2')]);
  site.report('n1', [ready('web-2')]);
  site.pass(4_000, 'n1');
  expect(site.on('n1')).toEqual(['web-1', 'web-2']);
  site.pass(2_000, 'n1');
  expect(site.on('n1')).toEqual(['web-2']);
});

test('an instance that is not ready makes one event, whatever its further reasons', () => {
  const site = siteWith(ready('web-1'));
  for (const reason of ['no', 'still no', 'never']) site.report('n1', [notReady('web-1', reason)]);
  site.report('n1', [ready('web-1')]);
  const messages = site.core.eventsAfter(0).flatMap(({ subject, message }) => {
    return subject === 'instance/web-1' && message.includes('on n1') ? [message] : [];
  });
  expect(messages.slice(-3)).toEqual(['running on n1', 'not ready on n1: no', 'running on n1']);
  expect(site.view('web-1').reason).toBe('');
});

test('a cluster reports readiness to its parent, and nothing to one that needs none', () => {
  const site = new TestOrchestrator();
  site.node('n1');
  site.step({ type: 'uplinkOpened', session: 's' });
  const desired = {
    type: 'desired',
    session: 's',
    epoch: 'p',
    from: 0,
    to: 1,
    more: false,
  } as const;
  const request = web({ replicas: 1 });
  if (request.type !== 'applyService') throw new Error('web() applies a service');
  const set = [{ id: 'web-7', service: 'web', spec: request.spec }];
  site.step({
    type: 'uplinkMessageReceived',
    message: { ...desired, set, unset: [], heartbeatMs: 1_000 },
  });
  const [id = ''] = site.on('n1');
  const reported = () =>
    site.saidToParent
      .flatMap((message) => (message.type === 'report' ? message.changed : []))
      .at(-1);
  site.report('n1', [ready(id)]);
  expect(JSON.stringify(reported())).not.toContain('"ready"');
  site.report('n1', [notReady(id)]);
  expect(reported()).toMatchObject({ id: 'web-7', state: 'RUNNING', ready: false });
  site.report('n1', [ready(id)]);
  expect(JSON.stringify(reported())).not.toContain('"ready"');
});
