import { expect, test } from 'vitest';
import type { AgentEffect, AgentInput, RecoveredInstance } from './contract.ts';
import { assignment, TestNode } from './testing.ts';

const ID = 'web-1';
const ENDPOINTS = [{ name: 'http', address: '10.0.0.1', port: 20_001 }];
const PORTS = { ports: [{ name: 'http' }] };

type Check = Extract<AgentEffect, { type: 'checkHealth' }>;
type Outcome = Extract<AgentInput, { type: 'healthChecked' }>['outcome'];

interface Answer {
  readonly outcome: Outcome;
  readonly tookMs?: number;
  readonly problem?: string;
  /** What the program has printed last. */
  readonly output?: string;
}

/** What the program answers to a check at this time since its start; null: never anything. */
type Program = (kind: Check['kind'], atMs: number) => Answer | null;

const PASS: Answer = { outcome: 'passed' };
const FAIL: Answer = { outcome: 'failed' };
const passes = (...kinds: readonly Check['kind'][]): Program => {
  return (kind) => (kinds.includes(kind) ? PASS : FAIL);
};

/** An instance in virtual time, with the states that its node has reported. */
class CheckedInstance {
  readonly node: TestNode;
  /** `12 RUNNING: reason`: at this second since the beginning. */
  readonly history: string[] = [];
  readonly checks: (Pick<Check, 'kind' | 'withOutput'> & { readonly atMs: number })[] = [];
  readonly #program: Program;
  readonly #beganMs: number;
  #startedMs: number;
  #answers: { readonly atMs: number; readonly input: AgentInput }[] = [];

  constructor(
    health: object,
    program: Program,
    found: readonly RecoveredInstance[] = [],
    unready: ReadonlySet<string> = new Set(),
  ) {
    const wanted = assignment(ID, { ...PORTS, health, stopGrace: '2s' });
    const saved = { epoch: 'e', version: 1, assignments: [wanted], refused: [], leaving: [] };
    this.node = new TestNode(saved, found, unready);
    this.#program = program;
    this.#beganMs = this.node.nowMs;
    this.#startedMs = this.node.nowMs;
    this.#takeEffects();
  }

  /** Lets time pass, without a parent. */
  run(seconds: number): this {
    const endMs = this.node.nowMs + seconds * 1_000;
    while (this.node.nowMs < endMs) {
      const answerMs = Math.min(...this.#answers.map(({ atMs }) => atMs));
      const nextMs = Math.min(endMs, answerMs, this.node.core.nextWakeMs());
      this.node.nowMs = Math.max(nextMs, this.node.nowMs);
      const due = this.#answers.filter(({ atMs }) => atMs <= this.node.nowMs);
      this.#answers = this.#answers.filter((one) => !due.includes(one));
      for (const { input } of due) this.step(input);
      this.step({ type: 'timePassed' });
    }
    return this;
  }

  step(input: AgentInput): void {
    this.node.step(input);
    this.#takeEffects();
  }

  #takeEffects(): void {
    for (const effect of this.node.effects.splice(0)) {
      const { nowMs } = this.node;
      if (effect.type === 'startInstance') {
        this.#startedMs = nowMs;
        this.#later(0, { type: 'instanceStarted', id: ID, endpoints: ENDPOINTS });
      }
      if (effect.type === 'stopInstance')
        this.#later(effect.graceMs, { type: 'instanceStopped', id: ID });
      if (effect.type === 'checkHealth') this.#answer(effect);
    }
    const report = this.node.core.reports.get(ID);
    if (!report) return;
    const ready = report.ready === false ? ', not ready' : '';
    const reason = report.reason === '' ? '' : `: ${report.reason}`;
    const line = `${report.state}${ready}${reason}`;
    const seconds = Math.floor((this.node.nowMs - this.#beganMs) / 1_000);
    if (this.history.at(-1)?.replace(/^\S+ /, '') !== line) this.history.push(`${seconds} ${line}`);
  }

  #answer({ kind, request, withOutput }: Check): void {
    const atMs = this.node.nowMs - this.#startedMs;
    this.checks.push({ kind, atMs, withOutput });
    const answer = this.#program(kind, atMs);
    if (answer === null) return;
    const { outcome, tookMs = 0, problem = outcome === 'passed' ? '' : 'no' } = answer;
    const output = withOutput ? answer.output : undefined;
    this.#later(tookMs, { type: 'healthChecked', id: ID, request, outcome, problem, output });
  }

  #later(delayMs: number, input: AgentInput): void {
    this.#answers.push({ atMs: this.node.nowMs + delayMs, input });
  }
}

const http = { http: {} };
const FOUND: RecoveredInstance = {
  id: ID,
  runtime: 'process',
  running: true,
  exitCode: null,
  endpoints: ENDPOINTS,
};

test.each<[string, object, Program, number, readonly string[]]>([
  [
    'is ready once it listens, and not checked again',
    {},
    (_, atMs) => (atMs < 500 ? FAIL : PASS),
    60,
    ['0 STARTING', '0 RUNNING'],
  ],
  [
    'says after a second why it is not ready',
    {},
    (_, atMs) => (atMs < 3_000 ? FAIL : PASS),
    60,
    ['0 STARTING', '1 STARTING: no', '3 RUNNING'],
  ],
  [
    'is not ready after three failures in a row, and ready after one success',
    { readiness: http },
    (_, atMs) => (atMs > 15_000 && atMs < 45_000 ? FAIL : PASS),
    60,
    ['0 STARTING', '0 RUNNING', '40 RUNNING, not ready: readiness: no', '50 RUNNING'],
  ],
  [
    'stays ready while fewer failures come in a row',
    { readiness: { ...http, interval: '1s' } },
    (_, atMs) => (atMs > 1_000 && Math.floor(atMs / 1_000) % 3 !== 0 ? FAIL : PASS),
    60,
    ['0 STARTING', '0 RUNNING'],
  ],
  [
    'is restarted after three failures of its liveness',
    { liveness: http },
    (kind, atMs) => (kind === 'liveness' && atMs > 15_000 ? FAIL : PASS),
    45,
    [
      '0 STARTING',
      '0 RUNNING',
      '40 FAILED: liveness: no',
      '42 STARTING: liveness: no, restarted',
      '42 RUNNING: liveness: no, restarted',
    ],
  ],
  [
    'has the time of all startup checks to start',
    { startup: http, readiness: http, liveness: { ...http, interval: '1s' } },
    (kind, atMs) => (kind === 'startup' && atMs < 59_000 ? FAIL : PASS),
    70,
    ['0 STARTING', '1 STARTING: startup: no', '59 RUNNING'],
  ],
  [
    'is restarted when it has not started by then, also with a single check',
    { startup: { ...http, interval: '30s', threshold: 1 } },
    passes(),
    31,
    ['0 STARTING', '30 FAILED: startup: no'],
  ],
  [
    'is not restarted because this node cannot check it',
    { readiness: http, liveness: http },
    (_, atMs) => (atMs > 5_000 ? { outcome: 'unknown' } : PASS),
    600,
    ['0 STARTING', '0 RUNNING'],
  ],
])('an instance %s', (_what, health, program, seconds, history) => {
  expect(new CheckedInstance(health, program).run(seconds).history).toEqual(history);
});

test('what the program prints explains why it is not ready, and is not read otherwise', () => {
  const isFailing = (atMs: number) => atMs < 15_000 || atMs > 60_000;
  const printing: Program = (_, atMs) => {
    return isFailing(atMs) ? { ...FAIL, output: `tried for ${Math.floor(atMs / 1_000)} s` } : PASS;
  };
  const instance = new CheckedInstance({ readiness: http, liveness: http }, printing).run(59);
  expect(instance.history).toEqual([
    '0 STARTING',
    '1 STARTING: readiness: no: "tried for 1 s"',
    '11 STARTING: readiness: no: "tried for 11 s"',
    '15 RUNNING',
  ]);
  expect(instance.checks.filter(({ withOutput }) => withOutput)).toHaveLength(2);
  instance.run(60);
  expect(instance.history).toContain('90 FAILED: liveness: no: "tried for 90 s"');
});

test('a check waits for the answer to the one before, and delays no other', () => {
  const never: Program = (kind) => (kind === 'liveness' ? null : { ...PASS, tookMs: 1_500 });
  const health = { readiness: { ...http, interval: '1s' }, liveness: http };
  const { checks } = new CheckedInstance(health, never).run(60);
  expect(checks.filter(({ kind }) => kind === 'liveness')).toHaveLength(1);
  const times = checks.flatMap(({ kind, atMs }) => (kind === 'readiness' ? atMs : []));
  const pauses = times.slice(2).map((atMs, index) => atMs - (times[index + 1] ?? 0));
  expect(new Set(pauses)).toEqual(new Set([1_500]));
});

test.each([-3_600_000, 3_600_000])(
  'a clock that jumps by %d ms neither stops the checks nor fails them',
  (jumpMs) => {
    const health = { startup: http, readiness: http, liveness: http };
    const instance = new CheckedInstance(health, passes('startup', 'readiness', 'liveness'));
    instance.run(30);
    instance.checks.length = 0;
    instance.node.pass(jumpMs); // the driver's timer fires regardless of the wall clock
    instance.run(15);
    expect(instance.checks.length).toBeGreaterThanOrEqual(2);
    expect(instance.checks.length).toBeLessThanOrEqual(4);
    expect(instance.history).toEqual(['0 STARTING', '0 RUNNING']);
  },
);

test('an answer that comes after the instance has ended does not count for its next run', () => {
  const slow: Program = (_, atMs) => ({ ...(atMs < 500 ? FAIL : PASS), tookMs: 300 });
  const instance = new CheckedInstance({ startup: { ...http, threshold: 1 } }, slow).run(0.1);
  instance.step({ type: 'instanceExited', id: ID, exitCode: 1, reason: 'exited with code 1' });
  expect(instance.run(0.3).history.at(-1)).toBe('0 STARTING: exited with code 1, restarted');
});

test('an instance that is stopped during a check is removed, and the answer changes nothing', () => {
  const slow: Program = () => ({ ...FAIL, tookMs: 5_000 });
  const instance = new CheckedInstance({ liveness: { ...http, threshold: 1 } }, slow).run(12);
  const { node } = instance;
  node.connect();
  node.want([]);
  expect(node.effectsOf('removeInstance')).toHaveLength(1);
  expect(instance.run(10).history.at(-1)).toMatch(/ STOPPING$/);
});

test.each<[object, Program, readonly string[]]>([
  [{ readiness: http }, passes('readiness'), ['0 RUNNING']],
  [{ readiness: http }, passes(), ['0 RUNNING', '0 RUNNING, not ready: readiness: no']],
  [
    { readiness: http },
    (_, atMs) => (atMs < 15_000 ? FAIL : PASS),
    ['0 RUNNING', '0 RUNNING, not ready: readiness: no', '20 RUNNING'],
  ],
  [{ startup: http, liveness: http }, passes('liveness'), ['0 RUNNING']],
  [{ startup: http, liveness: http }, passes(), ['0 RUNNING', '30 FAILED: liveness: no']],
])('an adopted instance counts as ready until checks say otherwise: %j', (health, program, all) => {
  expect(new CheckedInstance(health, program, [FOUND]).run(31).history).toEqual(all);
});

test.each<[object, readonly string[]]>([
  [{}, ['0 STARTING', '1 STARTING: no', '5 RUNNING']],
  [{ startup: http }, ['0 STARTING', '1 STARTING: startup: no', '5 RUNNING']],
  [{ startup: http, readiness: http }, ['0 STARTING', '1 STARTING: startup: no', '5 RUNNING']],
])('an adopted instance that was still starting has to become ready: %j', (health, all) => {
  const program: Program = (_, atMs) => (atMs < 5_000 ? FAIL : PASS);
  const adopted = new CheckedInstance(health, program, [FOUND], new Set([ID]));
  expect(adopted.run(31).history).toEqual(all);
});

test('the first time that an instance is ready is noted for the next start of tendril', () => {
  const node = new TestNode();
  node.connect();
  node.want([assignment(ID, { health: { startup: http }, ...PORTS })]);
  node.step({ type: 'instanceStarted', id: ID, endpoints: ENDPOINTS });
  expect(node.effectsOf('noteReady')).toEqual([]);
  for (const request of [1, 2]) {
    node.pass(1_000);
    node.step({ type: 'healthChecked', id: ID, request, outcome: 'passed', problem: '' });
  }
  expect(node.effectsOf('noteReady')).toEqual([{ type: 'noteReady', id: ID }]);
});

test('an instance without checks wakes the node for nothing', () => {
  const { node } = new CheckedInstance({}, passes('readiness')).run(1);
  expect(node.core.nextWakeMs()).toBe(Number.POSITIVE_INFINITY);
});

test('the ports of a container are watched ever more rarely, and only until the deadline', () => {
  const node = new TestNode(null, [], new Set(), { runtimes: ['container'] });
  const ports = [{ containerPort: 80 }, { name: 'tls', containerPort: 443 }];
  node.connect();
  node.want([assignment(ID, { runtime: 'container', image: 'x', ports, health: { engine: {} } })]);
  node.started(ID);
  const countChecks = (seconds: number) => {
    let count = 0;
    for (let step = 0; step < seconds * 10; step++) {
      node.clearEffects();
      node.pass(100);
      for (const { request } of node.effectsOf('checkHealth') as Check[]) {
        const result = { outcome: 'passed', problem: '', hasNoCheck: true } as const;
        node.step({ type: 'healthChecked', id: ID, request, ...result, openPorts: ['80'] });
        count += 1;
      }
    }
    return count;
  };
  expect(countChecks(301)).toBeLessThan(40);
  expect(countChecks(600)).toBe(0);
  expect(node.core.reports.get(ID)).toMatchObject({ state: 'RUNNING', openPorts: ['80'] });
});
