import { expect, test } from 'vitest';
import { must } from '../../base/assert.ts';
import { limits } from '../../base/limits/limits.ts';
import type { ClientRequest } from '../../model/requests.ts';
import { INIT, TestOrchestrator, web } from '../testing/site.ts';
import { OrchestratorState } from './state.ts';

const LATER_MS = 6 * 60_000;

/** Sends the request in the trace whose id repeats `digit`, or without a trace. */
function send(site: TestOrchestrator, request: ClientRequest, digit?: string): void {
  const trace = digit ? { id: digit.repeat(32), span: digit.repeat(16), user: 'ann' } : undefined;
  site.step({ type: 'requestReceived', ticket: 0, request, sender: { name: 'ann', trace } });
}

/** Returns and forgets the steps so far, each with the digit of its trace. */
function takeSteps(site: TestOrchestrator): string[] {
  return site.traced
    .splice(0)
    .map((one) =>
      one.type === 'hopped'
        ? `${one.hop.context.id[0]} ${one.hop.subject} to ${one.hop.to}`
        : `${one.trace?.context.id[0]} ${one.event.subject} ${one.event.message}`,
    );
}

test('the events that follow from a request are in its trace, and unrelated ones are not', () => {
  const site = new TestOrchestrator();
  site.node('n1');
  send(site, web({ replicas: 1 }), 'a');
  send(site, web({ replicas: 1 }, 'other'));
  site.nowMs += LATER_MS; // a slow download
  site.converge('n1');
  expect(takeSteps(site)).toEqual([
    'a service/web created with 1 replica (by ann)',
    'a instance/web-1 placed on n1',
    'a instance/web-1 running on n1',
  ]);
  expect(site.saidToChildren.filter(({ traces }) => traces)).toEqual([]);
  site.pass(LATER_MS, 'n1');
  site.node('n2');
  site.pass(120_000, 'n2');
  expect(site.on('n2')).not.toEqual([]);
  expect(takeSteps(site)).toEqual([]);
});

test('a later request takes over the subject, also if it is not traced', () => {
  const site = new TestOrchestrator();
  site.node('n1');
  send(site, web({ replicas: 1 }), 'a');
  takeSteps(site);
  send(site, { type: 'scaleService', name: 'web', replicas: 2 }, 'b');
  send(site, { type: 'scaleService', name: 'web', replicas: 3 });
  expect(takeSteps(site)).toEqual([
    'b service/web scaled from 1 to 2 (by ann)',
    'b instance/web-2 placed on n1',
  ]);
});

test('a rollout carries the trace to a site that returns a day later, and the site continues it', () => {
  const root = new TestOrchestrator();
  for (const name of ['a', 'b']) root.cluster(name, [`${name}1`]);
  send(root, web({ replicas: 'per-site' }));
  root.converge('a', 'b');
  root.pass(60_000, 'a', 'b');
  root.pass(60_000, 'a');
  send(root, web({ replicas: 'per-site', command: ['new'] }), 'c');
  root.converge('a');
  root.pass(LATER_MS, 'a');
  expect(takeSteps(root).join()).not.toContain('to b');
  root.nowMs += 86_400_000;
  root.reconnect('b');
  root.converge('b');
  root.pass(2_000, 'a', 'b');
  expect(takeSteps(root)).toContain('c instance/web-2 to b');

  const sent = must(
    root.saidToChildren.findLast(({ traces }) => traces?.['web-2']),
    'a message',
  );
  const site = new TestOrchestrator();
  site.node('b1');
  for (const session of ['first', 'second']) {
    site.step({ type: 'uplinkOpened', session });
    site.step({ type: 'uplinkMessageReceived', message: { ...sent, session, from: 0 } });
  }
  expect(site.traced[0]).toMatchObject({
    hop: { parentSpan: sent.traces?.['web-2']?.span, context: { user: 'ann of the parent' } },
  });
  expect(takeSteps(site)).toEqual([
    'c service/parent:web to null',
    'c instance/web-2.1 placed on b1',
  ]);
});

test('traces survive a snapshot, and only the latest subjects are remembered', () => {
  const site = new TestOrchestrator();
  const { state } = site.core;
  send(site, web({ replicas: 0 }), 'a');
  const trace = must(state.traces.get('service/web'), 'a trace');
  for (let count = 1; count < limits.tracedSubjects; count++) state.traces.set(`${count}`, trace);
  send(site, web({ replicas: 0 }, 'other'), 'b');
  const { traces } = OrchestratorState.fromJSON(JSON.parse(JSON.stringify(state)), INIT.hash);
  expect(traces.size).toBe(limits.tracedSubjects);
  expect([traces.has('service/web'), traces.has('service/other')]).toEqual([false, true]);
});
