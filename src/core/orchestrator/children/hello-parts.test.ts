import { expect, test } from 'vitest';
import { must } from '../../base/assert.ts';
import { limits } from '../../base/limits/limits.ts';
import {
  type DesiredMessage,
  encodeMessage,
  type InstanceReport,
  type UpMessage,
} from '../../model/messages/messages.ts';
import { type ChildStatus, UplinkSession } from '../../uplink/uplink-session.ts';
import { reportOf, summary, TestOrchestrator, web } from '../testing/site.ts';
import { HelloParts } from './hello-parts.ts';

/** Each takes 3 KiB, so 1,400 are too large for one message. */
const LONG_REASON = '€'.repeat(limits.reasonLength);

function statusOf(reports: readonly InstanceReport[], version = 0): ChildStatus {
  const instances = new Map(reports.map((report) => [report.id, report]));
  return { epoch: 'e1', version, summary: summary('n1'), instances };
}

function invented(length: number): InstanceReport[] {
  return Array.from({ length }, (_, at) => reportOf(`other-${at}`, 'RUNNING', LONG_REASON));
}

const sizeOf = (message: UpMessage) => new TextEncoder().encode(encodeMessage(message)).length;

const ANSWER: DesiredMessage = {
  type: 'desired',
  session: 's',
  epoch: 'e1',
  from: 0,
  to: 0,
  more: false,
  set: [],
  unset: [],
  heartbeatMs: 1_000,
};

/** Returns the messages of the hello. `beforeEach` is called before the parent gets one. */
function greet(
  root: TestOrchestrator,
  child: UplinkSession,
  status: ChildStatus,
  beforeEach = () => {},
): UpMessage[] {
  const sent: UpMessage[] = [];
  let message: UpMessage | null = child.linkOpened(`s${root.saidToChildren.length}`, status, 0);
  for (; message; message = child.report(status, 0)) {
    sent.push(message);
    beforeEach();
    const answered = root.saidToChildren.length;
    root.step({ type: 'childMessageReceived', child: 'garching', message });
    for (const answer of root.saidToChildren.slice(answered)) child.desiredReceived(answer);
  }
  return sent;
}

test('a large hello comes in parts, and counts when it is complete (child-session/bounded-messages)', () => {
  const root = new TestOrchestrator();
  root.cluster('garching', ['n1']);
  root.request(web({ replicas: 1 }));
  root.converge('garching');
  const version = must(root.versions.get('garching'), 'a version');
  const child = new UplinkSession('cluster', 'test');
  const last = reportOf('web-1', 'STARTING');

  const epoch = must(root.epochs.get('garching'), 'an epoch');
  const status = { ...statusOf([...invented(1_400), last], version), epoch };
  const first = greet(root, child, status, () =>
    expect(root.states()).toEqual({ 'web-1': 'RUNNING' }),
  );
  expect(root.states()).toEqual({ 'web-1': 'STARTING' });
  expect(Math.max(...first.map(sizeOf))).toBeLessThan(limits.reportPartBytes + 1_024);

  const second = greet(root, child, { ...statusOf([...invented(200), last], version), epoch });
  expect(second.map(({ more }) => more)).toEqual([true, true, true, true, undefined]);
  expect(Math.max(...second.map(sizeOf))).toBeLessThan(limits.reportPartBytes + 1_024);

  const next = child.report({ ...statusOf([reportOf('web-1', 'RUNNING')], version), epoch }, 0);
  root.step({ type: 'childMessageReceived', child: 'garching', message: must(next, 'a report') });
  expect(root.states()).toEqual({ 'web-1': 'RUNNING' });
});

test('only the last report of many changes has the new version (child-session/bounded-messages)', () => {
  const child = new UplinkSession('cluster', 'test');
  child.linkOpened('s', statusOf([]), 0);
  child.desiredReceived(ANSWER);
  const status = statusOf(invented(100), 7);
  const versions = Array.from({ length: 4 }, () => child.report(status, 0)?.version);
  expect(versions).toEqual([0, 0, 7, undefined]);
});

function begunHello(isInstance: (id: string) => boolean) {
  const parts = new HelloParts(isInstance);
  const instances = [reportOf('web-1', 'RUNNING')];
  const hello = new UplinkSession('node', 'test').linkOpened('s', statusOf(instances), 0);
  parts.received('n1', { ...hello, more: true }, 0);
  const send = (sequence: number, changed: InstanceReport[], more?: true) =>
    parts.received(
      'n1',
      { type: 'report', session: 's', sequence, version: 0, changed, gone: [], more },
      0,
    );
  return { parts, send };
}

test('repeated and invented instances take no memory (reports/bounded-hello)', () => {
  const { send } = begunHello((id) => id === 'web-1');
  const part = [...invented(100), reportOf('web-1', 'FAILED')];
  send(1, part, true);
  expect(send(2, part)).toMatchObject({ hello: { instances: [{ state: 'FAILED' }] }, sequence: 2 });
});

test.each([
  ['has a gap', 2, 1],
  ['has an empty part', 1, 0],
  ['has too many instances', 1, limits.instances],
])('a hello that %s is given up (reports/bounded-hello)', (_, sequence, length) => {
  const { send } = begunHello(() => true);
  const part = new Array(length).fill(reportOf('web-1', 'RUNNING'));
  expect(send(sequence, part, true)).toEqual({ kind: 'broken' });
  expect(send(sequence + 1, [])).toBeNull();
});

test('a hello that does not continue is given up (reports/bounded-hello)', () => {
  const { parts, send } = begunHello(() => true);
  expect(parts.takeOverdue(limits.helloPartTimeoutMs)).toEqual([]);
  expect(parts.takeOverdue(limits.helloPartTimeoutMs + 1)).toEqual(['n1']);
  expect(send(1, invented(1))).toBeNull();
});
