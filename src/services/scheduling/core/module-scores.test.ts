import { expect, test } from 'vitest';
import { must } from '../../../core/base/assert.ts';
import { ok, refused } from '../../../core/base/result.ts';
import type { PolicyQuery, PolicyResponse } from '../../../core/model/policy-module.ts';
import { apply } from '../../../core/orchestrator/state/apply.ts';
import { decodeCommand } from '../../../core/orchestrator/state/commands.ts';
import { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { INIT, summary, TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';
import { serviceView } from '../../reconcile/core/service-views.ts';

const NODES = ['n1', 'n2', 'n3'];
const HANGS = refused({ problem: 'did not respond within 2 s', isDown: true });

type TestModule = (question: PolicyQuery) => PolicyResponse;

const scoring =
  (scores: Record<string, number>): TestModule =>
  ({ candidates }) =>
    ok(new Map(Object.entries(scores).filter(([name]) => candidates.some((c) => c.name === name))));

class Site extends TestOrchestrator {
  constructor() {
    super({ hasPolicyModule: true });
    for (const name of NODES) this.node(name);
  }

  answer(module: TestModule): void {
    const answer = module(must(this.question, 'a question'));
    this.question = null;
    this.step({ type: 'policyModuleAnswered', answer });
  }

  /** Returns the services that the questions were about. */
  answerAll(module: TestModule): string[] {
    const services: string[] = [];
    while (this.question && services.length < 100) {
      services.push(this.question.service.name);
      this.answer(module);
    }
    return services;
  }

  get counts(): number[] {
    return NODES.map((name) => this.on(name).length);
  }

  get moduleEvents(): string[] {
    const events = this.core.eventsAfter(0).filter(({ subject }) => subject === 'policy-module');
    return events.map(({ message }) => message);
  }

  get lastFacts() {
    return this.core.state.decisions.list(1)[0]?.seen;
  }
}

test('the module narrows and ranks, and a replay has the same records without it', () => {
  const site = new Site();
  site.request(web({ replicas: 3, resources: { cpu: 0.5 }, env: { PASSWORD: 'hunter2' } }));
  expect(JSON.stringify(site.question)).not.toMatch(/hunter2|PASSWORD|command/);
  expect(site.counts).toEqual([0, 0, 0]);
  site.answer(scoring({ n2: 1, n3: 7 }));
  expect(site.lastFacts).toMatchObject({
    candidates: [{ name: 'n3' }, { name: 'n2' }],
    others: 0,
    module: { effect: 'ranked', scores: [7, 1], excluded: 1 },
  });
  expect(site.question?.candidates[2]).toMatchObject({ instances: 1, free: { cpuMilli: 500 } });
  site.answerAll(scoring({ n2: 1, n3: 7 }));
  expect(site.counts).toEqual([0, 1, 2]);

  const replayed = new OrchestratorState(INIT.hash);
  for (const entry of site.entries) apply(replayed, decodeCommand(entry));
  expect(JSON.stringify(replayed.decisions)).toBe(JSON.stringify(site.core.state.decisions));
  expect(site.core.state.decisions.verify('e1').ok).toBe(true);
});

test('the default policy settles equal scores', () => {
  const site = new Site();
  site.request(web({ replicas: 4 }));
  site.answerAll(scoring({ n1: 1, n2: 1, n3: 0 }));
  expect(site.counts).toEqual([2, 2, 0]);
});

test('the own policy of a service ranks the candidates that the module leaves', () => {
  const site = new Site();
  site.request(web({ placement: { policy: 'first-fit' } }));
  site.answerAll(scoring({ n2: 1, n3: 7 }));
  expect(site.counts).toEqual([0, 2, 0]);
  expect(site.lastFacts?.module?.effect).toBe('narrowed');
});

test('the module is not asked where the place is given', () => {
  const site = new Site();
  site.request(web({ replicas: 'per-node' }));
  expect([site.question, site.counts]).toEqual([null, [1, 1, 1]]);
});

test('policy-module/one-query-in-flight: services take turns', () => {
  const site = new Site();
  site.request(web({ replicas: 4 }, 'large'));
  site.request(web({ replicas: 1 }, 'small'));
  const services = site.answerAll(scoring({ n1: 1 }));
  expect(services).toEqual(['large', 'small', 'large', 'large', 'large']);
  expect(site.counts).toEqual([5, 0, 0]);
});

test('policy-module/scores-expire: an instance says that the module excludes all, until a candidate changes', () => {
  const site = new Site();
  site.request(web({ replicas: 1 }));
  expect(site.answerAll(scoring({}))).toHaveLength(1);
  expect(site.view('web-1').reason).toBe('3 nodes are excluded by the policy module');
  site.report('n1', [], [], { summary: summary('n1') });
  site.pass(20_000, ...NODES);
  site.report('n1', [], [], { summary: summary('n1') });
  site.pass(1_000, ...NODES);
  expect(site.question).toBeNull();
  site.report('n2', [], [], { summary: summary('n2', { power: 'solar' }) });
  site.pass(500, ...NODES);
  site.answerAll(scoring({ n2: 1 }));
  expect(site.counts).toEqual([0, 1, 0]);
});

test('policy-module/scores-expire: an edit of the module reaches an instance that it has excluded everywhere', () => {
  const site = new Site();
  site.request(web({ replicas: 1 }));
  site.answerAll(scoring({}));
  site.pass(31_000, ...NODES);
  expect(site.answerAll(scoring({}))).toHaveLength(1);
  site.pass(31_000, ...NODES);
  site.answerAll(scoring({ n2: 1 }));
  expect(site.counts).toEqual([0, 1, 0]);
});

test('policy-module/scores-expire: a change during the question neither delays the placement nor gets lost', () => {
  const site = new Site();
  site.request(web({ replicas: 1 }));
  site.report('n1', [], [], { summary: { ...summary('n1'), load: 0.5 } });
  site.answer(scoring({ n1: 1 }));
  expect(site.counts).toEqual([1, 0, 0]);

  site.request(web({ replicas: 1 }, 'late'));
  site.report('n2', [], [], { summary: summary('n2', { power: 'solar' }) });
  site.answer(scoring({}));
  site.pass(6_000, ...NODES);
  expect(site.question?.candidates[1]?.labels).toEqual({ power: 'solar' });
});

test('policy-module/skip-when-down, policy-module/few-failure-events: placements wait once for a module that hangs, and one event says so', () => {
  const site = new Site();
  site.request(web({ replicas: 3 }));
  site.answer(() => HANGS);
  expect(site.counts).toEqual([1, 1, 1]);
  expect(site.lastFacts?.module?.effect).toBe('failed');
  for (const replicas of [6, 9]) {
    site.pass(60_000, ...NODES);
    site.request(web({ replicas })); // while the retry is open
    expect(site.counts).toEqual(NODES.map(() => replicas / 3));
    site.answer(() => HANGS);
  }
  site.pass(60_000, ...NODES);
  site.answer(scoring({ n1: 1 }));
  expect(site.moduleEvents).toEqual([
    'did not respond within 2 s; the built-in policy decides',
    'is responding again',
  ]);
  site.request(web({ replicas: 10 }));
  site.answerAll(scoring({ n1: 1 }));
  expect(site.counts).toEqual([4, 3, 3]);
});

test('policy-module/few-failure-events: a module that throws something new each time causes few events', () => {
  const site = new Site();
  site.request(web({ replicas: 21 }));
  let calls = 0;
  site.answerAll(() => refused({ problem: `threw ${++calls}`, isDown: false }));
  expect([calls, site.counts, site.moduleEvents.length]).toEqual([21, [7, 7, 7], 5]);
});

test('reconcile/ready-before-stop: an update stops no instance while the module has not answered, or excludes its node', () => {
  const site = new Site();
  site.request(web({ replicas: 1 }));
  site.answerAll(scoring({ n1: 1 }));
  site.converge('n1');
  site.request(web({ replicas: 1, command: ['new'] }));
  expect(site.on('n1')).toEqual(['web-1']);
  site.answerAll(scoring({}));
  site.pass(6_000, ...NODES);
  site.report('n2', [], [], { summary: summary('n2', { a: 'b' }) });
  site.pass(2_000, ...NODES);
  expect(site.answerAll(scoring({}))).toEqual(['web']);
  expect(site.on('n1')).toEqual(['web-1']);
});

test('a service is MIGRATING already while the module is asked, so --wait does not end early', () => {
  const site = new Site();
  site.request(web({ replicas: 1 }));
  site.answerAll(scoring({ n1: 1 }));
  site.converge('n1');
  site.request({ type: 'migrateInstance', instance: 'web-1' });
  const context = site.core.viewContext(site.nowMs);
  expect(serviceView(must(context.state.services.get('web'), 'web'), context).phase).toBe(
    'MIGRATING',
  );
});

test('a leader that returns uses the answer to its earlier question', () => {
  const site = new Site();
  site.request(web({ replicas: 1 }));
  site.step({ type: 'leadershipChanged', leadership: { leads: false, term: 2, leader: 'other' } });
  site.answer(scoring({ n3: 1 }));
  site.step({ type: 'leadershipChanged', leadership: { leads: true, term: 3, leader: 'site' } });
  site.nowMs += 1;
  for (const name of NODES) site.hello(name);
  site.pass(500, ...NODES);
  expect([site.question, site.counts]).toEqual([null, [0, 0, 1]]);
});
