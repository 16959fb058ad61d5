import { describe, expect, it } from 'vitest';
import { sha256 } from '../../drivers/sha256.ts';
import { serviceView } from '../../services/reconcile/core/service-views.ts';
import { limits } from '../base/limits/limits.ts';
import { ALONE } from '../model/messages/leadership.ts';
import { upMessageSchema } from '../model/messages/messages.ts';
import { serviceSpecSchema } from '../model/spec/service.ts';
import { Orchestrator } from './orchestrator.ts';
import { apply } from './state/apply.ts';
import { decodeCommand } from './state/commands.ts';
import { assertState, OrchestratorState } from './state/state.ts';
import { INIT, reportOf, TestOrchestrator, web } from './testing/site.ts';
import { instanceView } from './views/views.ts';

describe('an orchestrator', () => {
  it('spreads a service over its nodes and shows it running once they say so', () => {
    const site = new TestOrchestrator();
    site.node('n1');
    site.node('n2');
    site.request(web());
    expect([site.on('n1').length, site.on('n2').length]).toEqual([1, 1]);
    expect(Object.values(site.states())).toEqual(['SCHEDULED_NODE', 'SCHEDULED_NODE']);
    site.converge('n1', 'n2');
    expect(Object.values(site.states())).toEqual(['RUNNING', 'RUNNING']);
  });

  it('lets what fits nowhere wait with a reason for each node, and places it when room appears', () => {
    const site = new TestOrchestrator();
    site.node('n1');
    site.request(web({ replicas: 1, placement: { labels: { gpu: 'yes' } } }));
    const context = site.core.viewContext(site.nowMs);
    const [waiting] = [...site.core.state.instances.values()].map((one) =>
      instanceView(one, context),
    );
    expect(waiting).toMatchObject({
      state: 'REQUESTED',
      refusals: [{ child: 'n1', kind: 'labels' }],
    });
    site.node('n2', { gpu: 'yes' });
    site.pass(500, 'n1', 'n2');
    expect(site.on('n2')).toEqual(['web-1']);
  });

  it('replaces what a silent node had, and sends the copy that comes back too late away (reconcile/resolve-returning-instance)', () => {
    const site = new TestOrchestrator();
    site.node('n1');
    site.node('n2');
    site.request(web({ replicas: 1 }));
    const [first, second] = site.on('n1').length === 1 ? ['n1', 'n2'] : ['n2', 'n1'];
    site.converge(first as string);
    site.pass(4_500, second as string);
    expect(site.states()).toMatchObject({ 'web-1': 'LOST', 'web-2': 'SCHEDULED_NODE' });
    site.converge(second as string);
    site.hello(first as string, [reportOf('web-1', 'RUNNING')]);
    site.pass(500, second as string);
    expect(site.on(first as string)).toEqual([]);
    site.converge(first as string, second as string);
    expect(site.states()).toEqual({ 'web-2': 'RUNNING' });
  });

  it('moves nothing when a node is back in time', () => {
    const site = new TestOrchestrator();
    site.node('n1');
    site.node('n2');
    site.request(web({ replicas: 2 }));
    site.converge('n1', 'n2');
    site.step({ type: 'childLinkClosed', child: 'n1' });
    site.pass(3_000, 'n2');
    site.hello('n1', [reportOf(site.on('n1')[0] as string, 'RUNNING')]);
    site.pass(2_000, 'n1', 'n2');
    expect(site.states()).toEqual({ 'web-1': 'RUNNING', 'web-2': 'RUNNING' });
  });

  it('does not hold its own absence against its nodes, nor a clock that was set (orchestrator/count-observed-silence)', () => {
    for (const gapMs of [3_600_000, -3_600_000]) {
      const site = new TestOrchestrator();
      site.node('n1');
      site.request(web({ replicas: 1 }));
      site.converge('n1');
      site.nowMs += gapMs;
      site.step({ type: 'timePassed' });
      site.pass(1_000, 'n1');
      expect(site.states()).toEqual({ 'web-1': 'RUNNING' });
      site.pass(5_000); // but it does notice real silence afterwards
      expect(site.states()['web-1']).toBe('LOST');
    }
  });

  it.each(['open', 'closed'])(
    'excuses a node during overload if its link is %s (orchestrator/count-observed-silence)',
    (link) => {
      const site = new TestOrchestrator();
      site.node('n1');
      site.request(web({ replicas: 1 }));
      site.converge('n1');
      site.node('n2');
      if (link === 'closed') site.step({ type: 'childLinkClosed', child: 'n1' });
      // One turn of the event loop: five seconds of other inputs, while the link of n1 is not read.
      for (let second = 0; second < 5; second++) {
        site.nowMs += 1_000;
        site.report('n2');
      }
      site.step({ type: 'timePassed', lateMs: 4_500 });
      site.pass(3_000, 'n2');
      expect(site.states()).toEqual({ 'web-1': 'RUNNING' });
      site.pass(1_000, 'n2'); // now it has been able to listen for more than four seconds
      expect(site.states()['web-1']).toBe('LOST');
    },
  );

  it('gives children that it has not heard since its own start the time that their pauses between dials may take', () => {
    const site = new TestOrchestrator();
    site.node('n1');
    site.request(web({ replicas: 1 }));
    site.converge('n1');
    const restarted = new Orchestrator(INIT);
    let nowMs = site.nowMs + 1_000;
    restarted.step(nowMs, {
      type: 'snapshotRestored',
      snapshot: JSON.stringify(site.core.state),
      index: 10,
    });
    const proposals = [...restarted.step(nowMs, { type: 'leadershipChanged', leadership: ALONE })];
    const pass = (ms: number) => {
      for (const endMs = nowMs + ms; nowMs < endMs;) {
        nowMs += 500;
        proposals.push(...restarted.step(nowMs, { type: 'timePassed' }));
      }
      return proposals.filter(({ type }) => type === 'propose').length;
    };
    expect(pass(30_000)).toBe(0);
    expect(pass(1_000)).toBe(1); // lost after all
  });

  it('tries its next choice when a node refuses', () => {
    const site = new TestOrchestrator();
    site.node('n1');
    site.node('n2');
    site.request(web({ replicas: 1 }));
    const first = site.on('n1').length === 1 ? 'n1' : 'n2';
    site.report(first, [reportOf('web-1', 'REFUSED', 'no room after all')]);
    expect(site.on(first)).toEqual([]);
    expect(site.on(first === 'n1' ? 'n2' : 'n1')).toEqual(['web-1']);
  });

  it('tries its next choice also when a node refuses after settings have changed in place (state/unique-versions)', () => {
    const site = new TestOrchestrator();
    site.node('n1');
    site.node('n2');
    for (const stopGrace of ['1s', '2s', '3s']) site.request(web({ replicas: 1, stopGrace }));
    const first = site.on('n1').length === 1 ? 'n1' : 'n2';
    site.report(first, [reportOf('web-1', 'REFUSED', 'the program is missing')]);
    expect(site.on(first === 'n1' ? 'n2' : 'n1')).toEqual(['web-1']);
    assertState(site.core.state);
  });

  it('updates one copy at a time, and stops an old one only when its successor has run for a while (reconcile/ready-before-stop)', () => {
    const site = new TestOrchestrator();
    site.node('n1');
    site.node('n2');
    site.request(web());
    site.converge('n1', 'n2');
    site.request(web({ env: { VERSION: '2' } }));
    expect(Object.values(site.states()).sort()).toEqual(['RUNNING', 'RUNNING', 'SCHEDULED_NODE']);
    const running = () =>
      [...site.core.state.instances.values()].filter((one) => site.states()[one.id] === 'RUNNING');
    for (let round = 0; round < 6; round++) {
      expect(running().length).toBeGreaterThanOrEqual(2);
      site.converge('n1', 'n2');
      site.pass(10_000, 'n1', 'n2');
    }
    expect([...site.core.state.instances.values()].map((one) => one.generation)).toEqual([2, 2]);
    expect(Object.values(site.states())).toEqual(['RUNNING', 'RUNNING']);
  });

  it('keeps every old copy while the new ones crash', () => {
    const site = new TestOrchestrator();
    site.node('n1');
    site.node('n2');
    site.request(web());
    site.converge('n1', 'n2');
    site.request(web({ env: { VERSION: 'broken' } }));
    const child = site.on('n1').includes('web-3') ? 'n1' : 'n2';
    for (let restarts = 0; restarts < 4; restarts++) {
      site.report(child, [{ ...reportOf('web-3', 'RUNNING'), restarts }]);
      site.pass(1_000, 'n1', 'n2');
      site.report(child, [{ ...reportOf('web-3', 'FAILED'), restarts }]);
      expect([...site.on('n1'), ...site.on('n2')].sort()).toEqual(['web-1', 'web-2', 'web-3']);
    }
  });

  it('migrates start-new-then-stop-old, and stays when the move finds no place in time', () => {
    const site = new TestOrchestrator();
    site.node('n1');
    site.node('n2');
    site.request(web({ replicas: 1, placement: { node: 'n1' } }));
    site.converge('n1');
    site.request({ type: 'migrateInstance', instance: 'web-1', node: 'n2' });
    expect(site.on('n2')).toEqual(['web-2']);
    expect(site.states()['web-1']).toBe('MIGRATING');
    site.converge('n2');
    expect(site.on('n1')).toEqual(['web-1']);
    site.pass(10_000, 'n1', 'n2');
    expect(site.on('n1')).toEqual([]);
    site.request({ type: 'migrateInstance', instance: 'web-2', node: 'n9' });
    site.pass(121_000, 'n1', 'n2');
    expect(site.states()['web-2']).toBe('RUNNING');
    expect(site.core.state.instances.get('web-2')?.move).toBeNull();
  });

  it('goes on with a move while the successor starts, until update.deadline', () => {
    const moving = () => {
      const site = new TestOrchestrator();
      site.node('n1');
      site.node('n2');
      site.request(web({ replicas: 1, update: { deadline: '10m' } }));
      const [from = '', to = ''] = site.on('n1').length > 0 ? ['n1', 'n2'] : ['n2', 'n1'];
      site.converge(from);
      site.pass(11_000, 'n1', 'n2');
      site.request({ type: 'migrateInstance', instance: 'web-1' });
      site.report(to, [reportOf('web-2', 'STARTING', 'fetches its image')]);
      site.pass(500_000, 'n1', 'n2');
      expect([site.on(from), site.on(to)]).toEqual([['web-1'], ['web-2']]);
      return { site, from, to };
    };
    const slow = moving();
    slow.site.converge(slow.to);
    expect([slow.site.on(slow.from), slow.site.on(slow.to)]).toEqual([[], ['web-2']]);

    const { site, from, to } = moving();
    site.pass(101_000, 'n1', 'n2');
    expect([site.on(from), site.on(to)]).toEqual([['web-1'], []]);
    expect(site.core.eventsAfter(0).map(({ message }) => message)).toContain(
      `stays: web-2 failed on ${to}`,
    );
  });

  it('scales down by what it misses least', () => {
    const site = new TestOrchestrator();
    site.node('n1');
    site.request(web({ replicas: 3, placement: { node: 'n1' } }));
    site.report('n1', [
      reportOf('web-1', 'RUNNING'),
      reportOf('web-2', 'FAILED'),
      reportOf('web-3', 'RUNNING'),
    ]);
    site.request({ type: 'scaleService', name: 'web', replicas: 2 });
    expect(site.on('n1')).toEqual(['web-1', 'web-3']);
    site.request({ type: 'scaleService', name: 'web', replicas: 1 });
    expect(site.on('n1')).toEqual(['web-1']);
  });

  it('forgets a deleted service when the last copy is confirmed gone', () => {
    const site = new TestOrchestrator();
    site.node('n1');
    site.request(web({ replicas: 1 }));
    site.converge('n1');
    site.request({ type: 'deleteService', name: 'web' });
    const service = site.core.state.services.get('web');
    expect(service && serviceView(service, site.core.viewContext(site.nowMs)).phase).toBe(
      'STOPPING',
    );
    site.converge('n1');
    expect(site.core.state.services.size + site.core.state.instances.size).toBe(0);
  });

  it('empties a draining node, and a removed one at once', () => {
    const site = new TestOrchestrator();
    for (const name of ['n1', 'n2', 'n3']) site.node(name);
    site.request(web({ replicas: 3 }));
    site.converge('n1', 'n2', 'n3');
    site.request({ type: 'drainChild', child: 'n1', draining: true });
    for (let round = 0; round < 4; round++) {
      site.converge('n1', 'n2', 'n3');
      site.pass(10_000, 'n1', 'n2', 'n3');
    }
    expect(site.on('n1')).toEqual([]);
    site.request({ type: 'removeChild', child: 'n2' });
    expect(site.on('n3').length).toBe(3);
  });

  it('answers a repeated request as before and applies it once', () => {
    const site = new TestOrchestrator();
    expect(site.request(web(), 'key-1')).toMatchObject({ ok: true, value: { effect: 'created' } });
    expect(site.request(web(), 'key-1')).toMatchObject({ ok: true, value: { effect: 'created' } });
    expect(site.request(web())).toMatchObject({ ok: true, value: { effect: 'unchanged' } });
  });

  it('does not let anybody wait for what it cannot know any more: whether a later leader commits it', () => {
    const site = Object.assign(new TestOrchestrator(), { log: 'keeps' });
    site.request(web(), 'key-1');
    site.step({ type: 'leadershipChanged', leadership: { leads: false, term: 1, leader: null } });
    site.pass(1_500);
    expect(site.answers).toHaveLength(1);
    site.pass(500);
    expect(site.answers.at(-1)).toMatchObject({ ok: false, error: { code: 'unavailable' } });
  });

  it('is the same after a snapshot', () => {
    const site = new TestOrchestrator();
    site.node('n1');
    for (let round = 0; round < 40; round++) site.request(web({ replicas: (round % 3) + 1 }));
    expect(site.snapshot).not.toBe('');
    const state = OrchestratorState.fromJSON(JSON.parse(JSON.stringify(site.core.state)), sha256);
    expect(JSON.stringify(state)).toBe(JSON.stringify(site.core.state));
    assertState(state);
  });

  it('waits when its log takes no decision until time has passed, and then decides the same', () => {
    const site = new TestOrchestrator();
    for (const name of ['n1', 'n2']) site.node(name);
    site.request(web({ replicas: 1 }));
    const [first, other] = site.on('n1').length === 1 ? ['n1', 'n2'] : ['n2', 'n1'];
    site.log = 'drops';
    site.report(first, [reportOf('web-1', 'REFUSED', 'no room after all')]);
    expect(site.dropped).toBe(1);
    site.log = 'commits';
    expect(site.on(other)).toEqual([]);
    site.step({ type: 'timePassed' });
    expect(site.on(other)).toEqual(['web-1']);
  });

  it('decides nothing more when all is as it should be (reconcile/idempotent-decisions)', () => {
    const site = new TestOrchestrator();
    site.node('n1');
    site.request(web());
    site.converge('n1');
    site.pass(10_000, 'n1'); // then its version has worked
    const before = site.core.logPosition.index;
    site.pass(60_000, 'n1');
    expect(site.core.logPosition.index).toBe(before);
  });
});

describe('the records of its decisions', () => {
  const records = (site: TestOrchestrator) =>
    site.core.state.decisions.list(limits.decisionRecords);

  it('say what was seen, what was chosen, by whom and on whose request', () => {
    const site = new TestOrchestrator();
    for (const name of ['n1', 'n2', 'n3', 'n4', 'n5']) site.node(name);
    site.node('gone');
    site.request({ type: 'cordonChild', child: 'gone', cordoned: true });
    site.request(web({ replicas: 1 }), 'key-1');
    const [record] = records(site);
    expect(record).toMatchObject({
      number: 1,
      cause: 'create',
      service: 'web',
      instance: 'web-1',
      request: 'key-1',
    });
    expect(record).toMatchObject({
      atMs: site.nowMs,
      term: 1,
      leader: 'site',
      votes: [],
      before: sha256('e1'),
    });
    expect(record?.seen).toMatchObject({ policy: 'spread', others: 2, rejected: { cordoned: 1 } });
    expect(record?.seen?.candidates).toHaveLength(limits.decisionCandidates);
    expect(record?.seen?.candidates[0]).toMatchObject({
      name: record?.choice,
      cpuMilli: 1_000,
      memoryBytes: 2 ** 30,
    });
  });

  it('say why a place was needed: update, move, refusal, loss', () => {
    const site = new TestOrchestrator();
    for (const name of ['n1', 'n2']) site.node(name);
    const settle = () => {
      for (let round = 0; round < 3; round += 1) {
        site.converge('n1', 'n2');
        site.pass(10_000, 'n1', 'n2');
      }
    };
    const present = () =>
      [...site.core.state.instances.values()].find(({ leaving }) => leaving === null);
    const newest = () => records(site).at(-1);
    site.request(web({ replicas: 1 }), 'key-1');
    settle();
    site.request(web({ replicas: 1, env: { VERSION: '2' } }), 'key-2');
    expect(newest()).toMatchObject({
      number: 2,
      cause: 'update',
      replaces: 'web-1',
      request: 'key-2',
    });
    settle();
    site.request({ type: 'migrateInstance', instance: present()?.id ?? '' }, 'key-3');
    expect(newest()).toMatchObject({
      number: 3,
      cause: 'migrate',
      replaces: 'web-2',
      request: 'key-3',
    });
    const moved = newest();
    site.report(moved?.choice ?? '', [
      reportOf(moved?.instance ?? '', 'REFUSED', 'no room after all'),
    ]);
    site.request({ type: 'deleteService', name: 'web' });
    settle();
    site.request(web({ replicas: 1 }));
    const first = newest();
    site.report(first?.choice ?? '', [
      reportOf(first?.instance ?? '', 'REFUSED', 'no room after all'),
    ]);
    expect(newest()).toMatchObject({ cause: 'refused', instance: first?.instance, request: null });
    expect(newest()?.seen?.rejected).toEqual({ excluded: 1 });
    site.converge('n1', 'n2');
    site.pass(6_000, first?.choice ?? '');
    expect(newest()).toMatchObject({ cause: 'replace', replaces: first?.instance, request: null });
    expect(site.core.state.decisions.verify('e1')).toMatchObject({ ok: true, problem: null });
  });

  it('show in a replay when an entry of the log was altered, checksum and all (decisions/entry-names-tip)', () => {
    const site = new TestOrchestrator();
    for (const name of ['n1', 'n2']) site.node(name);
    site.request(web({ replicas: 1 }));
    site.request(web({ replicas: 2 }));
    const verdictWith = (alter: (entry: string) => string) => {
      const state = new OrchestratorState(sha256);
      for (const entry of site.entries) apply(state, decodeCommand(alter(entry)));
      return state.decisions.verify('e1');
    };
    expect(verdictWith((entry) => entry)).toMatchObject({ ok: true, records: 2 });
    const altered = verdictWith((entry) =>
      entry.replace(/("do":"create","id":"web-1".*"policy":)"spread"/, '$1"best-fit"'),
    );
    expect(altered.problem).toMatchObject({ number: 1, what: expect.stringContaining('altered') });
  });
});

describe('a child that speaks of what is not its own', () => {
  it('changes nothing, shows in no event and takes no room', () => {
    const site = new TestOrchestrator();
    for (const name of ['n1', 'n2']) site.node(name);
    site.request(web());
    const [own = ''] = site.on('n1');
    const [foreign = ''] = site.on('n2');
    site.converge('n1', 'n2');
    const before = { states: site.states(), events: site.core.eventsAfter(0).length };
    const madeUp = Array.from({ length: 1_000 }, (_, index) =>
      reportOf(`made-up-${index}`, 'RUNNING'),
    );
    site.report('n1', [reportOf(foreign, 'FAILED'), ...madeUp], [foreign]);
    site.pass(5_000, 'n1', 'n2');
    expect({ states: site.states(), events: site.core.eventsAfter(0).length }).toEqual(before);
    const known = site.core.viewContext(site.nowMs).observations.children.get('n1')?.instances;
    expect([...(known?.keys() ?? [])]).toEqual([own]);
  });
});

describe('what a child is told', () => {
  it('fits into messages that it takes, however large the scripts are', () => {
    const site = new TestOrchestrator();
    site.node('n1');
    const script = 'é'.repeat(250_000);
    const resources = { cpu: 0.01, memory: 0 };
    const large = serviceSpecSchema.parse({ runtime: 'python', script, replicas: 10, resources });
    site.hello('n1', [], {}, ['python']);
    site.request({ type: 'applyService', name: 'web', labels: {}, spec: large });
    expect(site.on('n1')).toHaveLength(10);
    site.versions.delete('n1');
    site.told.delete('n1');
    site.hello('n1', [], {}, ['python']); // it has lost its disk
    expect(site.on('n1')).toHaveLength(10);
    for (const message of site.saidToChildren)
      expect(new TextEncoder().encode(JSON.stringify(message)).length).toBeLessThan(
        limits.uplinkMessageBytes,
      );
  });
});

describe('a cluster', () => {
  it('spreads the copies of what is one service to the user, though each is an assignment of its own', () => {
    const site = new TestOrchestrator();
    for (const name of ['n1', 'n2', 'n3']) site.node(name);
    const spec = serviceSpecSchema.parse({ runtime: 'process', command: ['web'] });
    const set = ['web-1', 'web-2', 'web-3'].map((id) => ({ id, service: 'web', spec }));
    site.step({ type: 'uplinkOpened', session: 'up' });
    const message = {
      type: 'desired',
      session: 'up',
      epoch: 'root',
      from: 0,
      to: 3,
      more: false,
      heartbeatMs: 1_000,
    } as const;
    site.step({ type: 'uplinkMessageReceived', message: { ...message, set, unset: [] } });
    expect(['n1', 'n2', 'n3'].map((name) => site.on(name).length)).toEqual([1, 1, 1]);
  });

  it('says nothing that its parent would refuse, whatever its nodes say: that would cost it the link', () => {
    const site = new TestOrchestrator();
    site.node('n1');
    site.step({ type: 'uplinkOpened', session: 'up' });
    const spec = serviceSpecSchema.parse({ runtime: 'process', command: ['web'] });
    const set = ['web-1', 'web-2'].map((id) => ({ id, service: 'web', spec }));
    const message = {
      type: 'desired',
      session: 'up',
      epoch: 'root',
      from: 0,
      to: 2,
      more: false,
      heartbeatMs: 1_000,
    } as const;
    site.step({ type: 'uplinkMessageReceived', message: { ...message, set, unset: [] } });
    const [first = '', second = ''] = site.on('n1');
    const refused = { ...reportOf(first, 'REFUSED'), reason: 'x'.repeat(1024) };
    site.report('n1', [refused, { ...reportOf(second, 'RUNNING'), node: 'y'.repeat(255) }]);
    site.pass(1_000, 'n1');
    expect(site.saidToParent.length).toBeGreaterThan(1);
    for (const said of site.saidToParent)
      expect(upMessageSchema.safeParse(said).error).toBeUndefined();
    expect(JSON.stringify(site.saidToParent)).toContain('REFUSED');
  });
});

it('sends a child the time with its greeting, and again only after a step', () => {
  const site = new TestOrchestrator();
  const times = () => site.saidToChildren.flatMap(({ clockMs }) => clockMs ?? []);
  site.node('n1');
  const greetedMs = site.nowMs;
  const messages = site.saidToChildren.length;
  site.pass(600_000, 'n1');
  expect([times(), site.saidToChildren.length]).toEqual([[greetedMs], messages]);
  site.setClock(site.nowMs + 3_600_000);
  site.pass(10_000, 'n1');
  expect(times()).toHaveLength(2);
});
