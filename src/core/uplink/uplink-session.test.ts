import { describe, expect, it } from 'vitest';
import { summaryOfNode } from '../capacity/summaries.ts';
import type { DesiredMessage, InstanceReport } from '../model/messages/messages.ts';
import { type ChildStatus, UplinkSession } from './uplink-session.ts';

const total = { cpuMilli: 1_000, memoryBytes: 1_000, diskBytes: 0 };
const node = { name: 'n1', total, architecture: 'amd64', runtimes: ['process'], labels: {} };

function status(more: Partial<ChildStatus> = {}): ChildStatus {
  return { epoch: 'e', version: 0, summary: quiet, instances: new Map(), ...more };
}
const quiet = summaryOfNode({ ...node, free: total, load: 0 });

function running(id: string): InstanceReport {
  return {
    id,
    state: 'RUNNING',
    reason: '',
    node: '',
    endpoints: [],
    restarts: 0,
    sinceMs: 0,
    exitCode: null,
  };
}

function desired(from: number, to: number, more: Partial<DesiredMessage> = {}): DesiredMessage {
  return {
    type: 'desired',
    session: 's',
    epoch: 'e',
    from,
    to,
    more: false,
    set: [],
    unset: [],
    heartbeatMs: 1_000,
    ...more,
  };
}

describe('the child of an uplink', () => {
  it('sends nothing after its hello until the parent has answered (child-session/hello-first)', () => {
    const session = new UplinkSession('node', 'test');
    session.linkOpened('s', status(), 0);
    expect(session.report(status({ version: 1 }), 5_000)).toBeNull();
    expect(session.nextHeartbeatMs()).toBe(Number.POSITIVE_INFINITY);
    session.desiredReceived(desired(0, 0));
    expect(session.report(status({ version: 1 }), 5_000)).toMatchObject({
      sequence: 1,
      version: 1,
    });
  });

  it.each([0, 7])('sends heartbeats after an empty first part from version %i', (from) => {
    const session = new UplinkSession('cluster', 'test');
    const before = status({ epoch: 'e/stamp', version: 7 });
    session.linkOpened('s', before, 0);
    expect(session.desiredReceived(desired(from, from, { more: true })).kind).toBe('nothing');
    expect(session.report(before, 5_000)).toMatchObject({ version: from });
    expect(session.isUpToDate(from)).toBe(false);
    const update = { all: from === 0, version: 9 };
    expect(session.desiredReceived(desired(from, 9))).toMatchObject({ update });
    expect(session.isUpToDate(9)).toBe(true);
  });

  it('does not keep a new volume from its parent until a rare heartbeat', () => {
    const session = new UplinkSession('node', 'test');
    session.linkOpened('s', status(), 0);
    session.desiredReceived(desired(0, 0, { heartbeatMs: 300_000 }));
    const changed = status({ volumes: [] });
    expect(session.report(changed, 10)).toMatchObject({ volumes: [] });
    expect(session.report(changed, 20)).toBeNull();
  });

  it('sends many results of tasks in several messages, and each of them once', () => {
    const session = new UplinkSession('cluster', 'test');
    const ids = Array.from({ length: 1_000 }, (_, at) => `run-${at}.0.1`);
    const result = { outcome: 'succeeded', output: 'x'.repeat(1_024) } as const;
    const tasks = new Map(ids.map((id) => [id, { id, ...result }]));
    const hello = session.linkOpened('s', status({ features: { tasks } }), 0);
    expect(hello.tasks?.map(({ id }) => id)).toEqual(ids);
    session.desiredReceived(desired(0, 0));
    const sent = hello.tasks?.filter(({ outcome }) => outcome) ?? [];
    for (let report = session.report(status({ features: { tasks } }), 0); report?.tasks;) {
      expect(JSON.stringify(report).length).toBeLessThan(2 ** 20);
      sent.push(...report.tasks);
      report = session.report(status({ features: { tasks } }), 0);
    }
    expect(sent.map(({ id }) => id)).toEqual(ids);
  });

  it('sends a reading with the next heartbeat, and once more in a new session', () => {
    const session = new UplinkSession('node', 'test');
    const use = { cpu: 1, memory: 2, disk: 3 };
    for (const startMs of [0, 10_000]) {
      session.linkOpened('s', status({ use }), startMs);
      session.desiredReceived(desired(0, 0));
      expect(session.report(status({ use }), startMs + 500)).toBeNull();
      expect(session.report(status({ use }), startMs + 1_000)).toMatchObject({ use });
      expect(session.report(status({ use }), startMs + 2_000)).not.toHaveProperty('use');
    }
  });

  it('sends changes at once, and the load with the next heartbeat (child-session/complete-reports)', () => {
    const session = new UplinkSession('node', 'test');
    session.linkOpened('s', status(), 0);
    session.desiredReceived(desired(0, 0));
    const one = running('web-1');
    const instances = new Map([['web-1', one]]);
    expect(session.report(status({ instances }), 10)).toMatchObject({
      sequence: 1,
      changed: [one],
      gone: [],
    });
    expect(session.report(status({ instances }), 20)).toBeNull();
    const busy = summaryOfNode({ ...node, free: total, load: 0.9 });
    expect(session.report(status({ instances, summary: busy }), 30)).toBeNull();
    expect(session.report(status({ instances, summary: busy }), 1_010)).toMatchObject({
      sequence: 2,
      load: 0.9,
      changed: [],
    });
    const less = summaryOfNode({ ...node, free: { ...total, cpuMilli: 500 }, load: 0.9 });
    expect(session.report(status({ summary: less }), 1_020)).toMatchObject({
      sequence: 3,
      summary: less,
      gone: ['web-1'],
    });
  });

  it('accepts updates in order, a whole state in parts, and breaks on a gap (child-session/update-matches-version)', () => {
    const session = new UplinkSession('node', 'test');
    session.linkOpened('s', status({ version: 4 }), 0);
    expect(session.desiredReceived(desired(4, 4))).toEqual({ kind: 'nothing' });
    expect(session.desiredReceived(desired(4, 5, { unset: ['a-1'] }))).toMatchObject({
      kind: 'desired',
      update: { all: false, version: 5 },
    });
    expect(session.desiredReceived(desired(7, 8))).toMatchObject({ kind: 'broken' });
    expect(session.desiredReceived(desired(0, 3, { more: true }))).toEqual({ kind: 'nothing' });
    expect(session.desiredReceived(desired(3, 9))).toMatchObject({
      kind: 'desired',
      update: { all: true, version: 9 },
    });
  });

  it('applies the parts of a change together (applications/release-together)', () => {
    const session = new UplinkSession('cluster', 'test');
    session.linkOpened('s', status(), 0);
    session.desiredReceived(desired(0, 1));
    const first = session.desiredReceived(desired(1, 2, { more: true, unset: ['a-1'] }));
    expect(first).toEqual({ kind: 'nothing' });
    expect(session.desiredReceived(desired(2, 3, { unset: ['b-2'] }))).toMatchObject({
      update: { all: false, version: 3, unset: ['a-1', 'b-2'] },
    });
  });

  it('sends heartbeats at the interval of the parent, and confirms a new one once', () => {
    const session = new UplinkSession('node', 'test');
    session.linkOpened('s', status(), 0);
    session.desiredReceived(desired(0, 0, { heartbeatMs: 2_000 }));
    expect(session.report(status(), 1_999)).toBeNull();
    expect(session.report(status(), 2_000)).not.toHaveProperty('heartbeatMs');
    session.desiredReceived(desired(0, 0, { heartbeatMs: 500 }));
    expect(session.report(status(), 2_500)).toHaveProperty('heartbeatMs', 500);
    expect(session.report(status(), 3_000)).not.toHaveProperty('heartbeatMs');
    // The parent has to learn which of two intervals is used.
    session.desiredReceived(desired(0, 0, { heartbeatMs: 9_000 }));
    session.desiredReceived(desired(0, 0, { heartbeatMs: 500 }));
    expect(session.report(status(), 3_500)).toHaveProperty('heartbeatMs', 500);
  });

  it('does not delay a heartbeat when it reports a change (child-session/steady-heartbeats)', () => {
    const session = new UplinkSession('node', 'test');
    session.linkOpened('s', status(), 0);
    session.desiredReceived(desired(0, 0));
    expect(session.report(status({ version: 1 }), 600)).toMatchObject({ version: 1 });
    expect(session.nextHeartbeatMs()).toBe(1_000);
  });

  it('drops messages of another session', () => {
    const session = new UplinkSession('node', 'test');
    session.linkOpened('s2', status(), 0);
    expect(session.desiredReceived(desired(0, 1))).toEqual({ kind: 'nothing' });
  });

  it('continues its heartbeats when its clock is set back', () => {
    const session = new UplinkSession('node', 'test');
    session.linkOpened('s', status(), 3_600_000);
    session.desiredReceived(desired(0, 0));
    expect(session.report(status(), 10)).toMatchObject({ sequence: 1 });
    expect(session.nextHeartbeatMs()).toBe(1_010);
  });
});
