import { expect, test } from 'vitest';
import { must } from '../base/assert.ts';
import { chance, integerBetween, Prng, pick } from '../base/prng.ts';
import type { PolicyQuery, PolicyScores } from '../model/policy-module.ts';
import { PLACEMENT_POLICIES, type PlacementPolicyName } from '../model/spec/service.ts';
import type { RebalanceMove } from '../model/views/rebalance.ts';
import { evaluate } from './filter.ts';
import { type MovableInstances, planRebalance } from './rebalance.ts';
import { type Candidate, demandOf } from './requirement.ts';
import { reserveDemand } from './scoring.ts';
import { cluster, node, wanting } from './testing/candidates.ts';

type TestModule = (question: PolicyQuery) => PolicyScores;

interface TestSite {
  /** With nothing on them. */
  readonly children: readonly Candidate[];
  readonly movable: readonly MovableInstances[];
  readonly module?: TestModule | undefined;
}

function service(
  name: string,
  children: readonly string[],
  policy: PlacementPolicyName | null = null,
  requirement = wanting(),
): MovableInstances {
  const demand = demandOf(requirement);
  return {
    service: { name, labels: {}, runtime: 'process', resources: demand.need, policy },
    demand,
    policy: policy ?? 'spread',
    instances: children.map((child, at) => ({ id: `${name}-${at}`, child })),
  };
}

/** Null if an instance does not fit where it is. */
function occupied({ children, movable }: TestSite): Candidate[] | null {
  const all = new Map(children.map((child) => [child.name, child]));
  for (const { demand, instances } of movable)
    for (const { child } of instances) {
      const candidate = must(all.get(child), child);
      if (typeof evaluate(demand, { ...candidate, cordoned: false }) === 'string') return null;
      const usedHostPorts = new Set([...(candidate.usedHostPorts ?? []), ...demand.hostPorts]);
      all.set(child, { ...candidate, usedHostPorts, summary: reserveDemand(demand, candidate) });
    }
  return [...all.values()];
}

function plan(site: TestSite, maxMoves = 1_000) {
  const { module, movable } = site;
  const candidates = must(occupied(site), 'rebalance/moves-fit: all instances fit');
  const planner = planRebalance({ candidates, movable, maxMoves, hasModule: module !== undefined });
  let step = planner.next();
  while (!step.done) step = planner.next(must(module, 'a module')(step.value));
  return step.value;
}

function after(site: TestSite, moves: readonly RebalanceMove[]): TestSite {
  const targets = new Map(moves.map(({ instance, to }) => [instance, to]));
  const movable = site.movable.map((one) => ({
    ...one,
    instances: one.instances.map(({ id, child }) => ({ id, child: targets.get(id) ?? child })),
  }));
  return { ...site, movable };
}

const routes = (site: TestSite, maxMoves?: number) =>
  plan(site, maxMoves).moves.map(({ from, to }) => `${from}>${to}`);

const children = [node('a'), node('b'), node('c')];

test('a new node gets its share with the fewest moves, from the most crowded node first', () => {
  const site = { children, movable: [service('web', [...'aaaaaabbb'])] };
  expect(routes(site)).toEqual(['a>c', 'a>c', 'a>c']);
  expect(plan(site, 2)).toMatchObject({ moves: { length: 2 }, end: 'budget' });
  expect(plan(site, 3).end).toBe('balanced');
});

test('services with one instance each move to the emptier node', () => {
  const movable = [...'aaaabb'].map((child, at) => service(`s${at}`, [child]));
  expect(routes({ children, movable })).toEqual(['a>c', 'a>c']);
});

test('measured load, a policy that packs, and a cordon move nothing', () => {
  const busy = [node('a', { load: 1 }), node('b')];
  expect(routes({ children: busy, movable: [service('web', ['a'])] })).toEqual([]);
  expect(routes({ children, movable: [service('web', [...'bbb'], 'first-fit')] })).toEqual([]);
  const cordoned = [node('a', {}, { cordoned: true }), node('b')];
  expect(routes({ children: cordoned, movable: [service('web', [...'aa'])] })).toEqual([]);
});

test('instances move between clusters', () => {
  const clusters = [cluster('a', { a1: {}, a2: {} }), cluster('b', { b1: {} })];
  const { moves } = plan({ children: clusters, movable: [service('web', [...'aa'])] });
  expect(moves).toMatchObject([{ instance: 'web-1', to: 'b', kind: 'cluster' }]);
});

test('the module ranks, unless the service has its own policy; it always narrows', () => {
  const module = () => new Map(Object.entries({ b: 1, c: 2 }));
  const reasons = (one: MovableInstances) =>
    plan({ children, module, movable: [one] }).moves.map((m) => `${m.to}: ${m.reason}`);
  expect(reasons(service('web', ['b']))).toEqual(['c: better by the policy module']);
  expect(reasons(service('web', ['b'], 'spread'))).toEqual([]);
  expect(reasons(service('web', ['a'], 'best-fit'))).toEqual(['b: the policy module excludes a']);
});

test('a module that always prefers another node does not keep the planner busy', () => {
  let turn = 0;
  const module: TestModule = () => new Map([[`n${turn++ % 500}`, 1]]);
  const many = Array.from({ length: 500 }, (_, at) => node(`n${at}`));
  const { end, moves } = plan({ children: many, module, movable: [service('web', ['n7'])] });
  expect([end, moves.length <= 1]).toEqual(['effort', true]);
});

function randomSite(random: Prng): TestSite {
  const position = () => ({ latitude: integerBetween(random, 0, 2), longitude: 0 });
  const nodes = Array.from({ length: integerBetween(random, 2, 7) }, (_, at) =>
    node(
      `n${at}`,
      {
        cores: pick(random, [1, 2, 8]),
        labels: { zone: pick(random, ['x', 'y']) },
        position: position(),
      },
      { cordoned: chance(random, 0.1) },
    ),
  );
  const scores = new Map(
    nodes.flatMap(({ name }) => (chance(random, 0.8) ? [[name, pick(random, [1, 1, 2])]] : [])),
  );
  let site: TestSite = {
    children: nodes,
    movable: [],
    module: chance(random, 0.4) ? () => scores : undefined,
  };
  for (let at = 0; at < 12; at += 1) {
    const requirement = wanting(
      { labels: chance(random, 0.3) ? { zone: 'x' } : {}, near: position() },
      {
        resources: { cpu: pick(random, [0.1, 0.25, 0.7]), memory: pick(random, ['64Mi', '2Gi']) },
        ports: chance(random, 0.2) ? [{ name: 'http', hostPort: 8080 }] : [],
      },
    );
    const old = nodes.slice(0, Math.ceil(nodes.length / 2));
    const places = Array.from(
      { length: integerBetween(random, 1, 4) },
      () => pick(random, old).name,
    );
    const policy = chance(random, 0.5) ? null : pick(random, PLACEMENT_POLICIES);
    const more = {
      ...site,
      movable: [...site.movable, service(`s${at}`, places, policy, requirement)],
    };
    if (occupied(more)) site = more;
  }
  return site;
}

test('on random sites, a plan keeps the `rebalance/` invariants, and a second plan moves nothing', () => {
  let moved = 0;
  for (let seed = 1; seed <= 150; seed += 1) {
    const random = new Prng(seed);
    const site = randomSite(random);
    const { end, moves } = plan(site);
    moved += moves.length;
    expect([seed, end, plan(after(site, moves)).moves]).toEqual([seed, 'balanced', []]);
    expect(new Set(moves.map(({ instance }) => instance)).size).toBe(moves.length);
    const accepted = site.module?.({} as PolicyQuery);
    expect(moves.filter(({ to }) => accepted?.has(to) === false)).toEqual([]);
    const budget = integerBetween(random, 1, 4);
    const first = plan(site, budget).moves;
    expect(first.length).toBeLessThanOrEqual(budget);
    expect(occupied(after(site, first))).not.toBeNull();
  }
  expect(moved).toBeGreaterThan(400);
});
