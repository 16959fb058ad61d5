import { describe, expect, it } from 'vitest';
import { scalingPolicySchema } from '../../features/micro-clouds/core/kinds/scaling-policy/schema.ts';
import { topologySpecSchema } from '../../features/micro-clouds/core/topology.ts';
import { waitingRunView } from '../../features/tasks/core/orchestrator/task-places.ts';
import { taskSpecSchema, workOf } from '../../features/tasks/core/task.ts';
import { TaskQueue } from '../../features/tasks/core/task-queue.ts';
import { serviceView } from '../../services/reconcile/core/service-views.ts';
import { must } from '../base/assert.ts';
import { limits } from '../base/limits/limits.ts';
import { namespaceKind } from '../kinds/namespace/kind.ts';
import { namespaceSchema } from '../kinds/namespace/schema.ts';
import type { ClientRequest } from '../model/requests.ts';
import { apply } from '../orchestrator/state/apply.ts';
import type { Command } from '../orchestrator/state/commands.ts';
import { OrchestratorState } from '../orchestrator/state/state.ts';
import { INIT, reportOf, TestOrchestrator, web } from '../orchestrator/testing/site.ts';
import { useOf } from './namespace-use.ts';

const WEB = 'web.shop';
const HASH = 'a'.repeat(64);

class QuotaSite extends TestOrchestrator {
  constructor(quota?: object, ...nodes: readonly string[]) {
    super();
    this.setQuota(quota);
    for (const node of nodes) this.node(node);
  }

  setQuota(quota?: object): void {
    const { spec } = namespaceSchema.shape;
    this.request(resource('Namespace', 'shop', spec.parse({ quota })));
  }

  /** Empty: it was applied. */
  refusalOf(request: ClientRequest): string {
    const answer = must(this.request(request), 'an answer');
    return answer.ok ? '' : answer.error.what;
  }

  get use() {
    return useOf(this.core.state, 'shop');
  }

  reasonOf(key: string): string {
    const service = must(this.core.state.services.get(key), key);
    return serviceView(service, this.core.viewContext(this.nowMs)).reason;
  }

  submit(id: string, more: object = {}): string {
    const works = [workOf(taskSpecSchema.parse({ runtime: 'process', command: ['a'], ...more }))];
    return this.refusalOf({ type: 'submitRuns', runs: [{ id, name: 'a', work: 0 }], works });
  }

  partOf(id: string) {
    const run = must(this.core.state.part(TaskQueue).runs.get(id), id);
    return must(waitingRunView(this.core.viewContext(this.nowMs), run).parts[0], 'a part');
  }

  /** The cluster reports about its only assignment. */
  reportCopies(cluster: string, present: number, wanted: number): void {
    const [id = ''] = this.on(cluster);
    this.report(cluster, [{ ...reportOf(id, 'RUNNING'), copies: { present, wanted } }]);
    this.pass(500, ...this.versions.keys());
  }

  allowedAt(cluster: string): number | undefined {
    return [...(this.told.get(cluster)?.values() ?? [])][0]?.allowedCopies;
  }
}

function resource(kind: string, name: string, spec: unknown): ClientRequest {
  return { type: 'applyResource', kind, name, labels: {}, spec };
}

const scale = (replicas: number): ClientRequest => ({ type: 'scaleService', name: WEB, replicas });
const withCpu = (cpu: number, replicas = 1) => web({ replicas, resources: { cpu } }, WEB);

describe('services', () => {
  it('are refused with the numbers, and other namespaces are not (quota/never-exceeded)', () => {
    const site = new QuotaSite({ cpu: 0.3, memory: '200Mi' });
    expect(site.refusalOf(web({ replicas: 3 }, WEB))).toBe('');
    expect(site.refusalOf(scale(4))).toBe(
      'namespace shop, cpu: needs 100m more, 300m of 300m in use; memory: needs 64Mi more, 192Mi of 200Mi in use',
    );
    expect(site.refusalOf(web({ replicas: 1 }, 'db.shop'))).toMatch(/cpu: needs 100m more/);
    expect(site.refusalOf(web({ replicas: 9 }))).toBe('');
    expect(site.use).toMatchObject({ cpu: 0.3, instances: 3 });
  });

  it('go on below a smaller quota, which warns and allows them to shrink (quota/stops-nothing)', () => {
    const site = new QuotaSite(undefined, 'n1');
    site.request(web({ replicas: 4 }, WEB));
    const declaration = { name: 'shop', labels: {}, spec: { quota: { instances: 1 } } };
    expect(
      namespaceKind.warning?.(declaration as never, site.core.viewContext(site.nowMs)),
    ).toMatch(/^exceeds its quota \(instances 4 of 1\); nothing is stopped/);
    site.setQuota({ instances: 1 });
    expect(site.core.eventsAfter(0).at(-1)).toMatchObject({ level: 'warning' });
    expect(site.on('n1')).toHaveLength(4);
    expect(site.refusalOf(scale(3))).toBe('');
    expect(site.refusalOf(web({ replicas: 3, env: { A: 'b' } }, WEB))).toBe('');
    expect(site.refusalOf(scale(4))).toMatch(/instances: needs 1 more, 3 of 1 in use/);
  });

  it('that organise themselves count with their max (quota/count-maximum-size)', () => {
    const site = new QuotaSite({ instances: 4, cpu: 1 });
    const selfOrganising = (max: number) =>
      web({ ports: [{ hostPort: 80 }], selfOrganising: { max } }, WEB);
    expect(site.refusalOf(selfOrganising(5))).toMatch(/instances: needs 5 more/);
    expect(site.refusalOf(selfOrganising(3))).toBe('');
    expect(site.use).toMatchObject({ instances: 3, cpu: 0.3 });
  });

  it('count with the old version until an update has worked, and cannot roll back beyond (quota/count-maximum-size)', () => {
    const site = new QuotaSite({ cpu: 0.6 }, 'n1');
    const settle = () => {
      for (let round = 0; round < 4; round++) {
        site.converge('n1');
        site.pass(6_000, 'n1');
      }
    };
    site.request(withCpu(0.6));
    settle();
    expect(site.refusalOf(withCpu(0.1, 2))).toMatch(/cpu: needs 600m more/);
    site.request(withCpu(0.1));
    expect(site.use.cpu).toBe(0.6);
    settle();
    expect(site.refusalOf(scale(2))).toBe('');
    expect(site.refusalOf({ type: 'rollbackService', name: WEB })).toMatch(
      /cpu: needs 1 more, 200m of 600m in use/,
    );
  });
});

describe('instances for each node', () => {
  const perNode = web({ replicas: 'per-node' }, WEB);

  it('wait for the quota, and start when it has room', () => {
    const site = new QuotaSite({ instances: 2 }, 'n1', 'n2');
    site.request(perNode);
    site.node('n3');
    site.converge('n1', 'n2');
    site.pass(500, 'n1', 'n2', 'n3');
    expect(site.on('n3')).toEqual([]);
    expect(site.reasonOf(WEB)).toBe(
      '1 instance is waiting for the quota of shop, instances: needs 1 more, 2 of 2 in use',
    );
    site.setQuota({ instances: 3 });
    site.converge('n3');
    expect([site.on('n3').length, site.reasonOf(WEB)]).toEqual([1, '']);
  });

  it.each([{ order: 'stop-first' }, { strategy: 'recreate' }])(
    'return after an update with %j, also above the quota (quota/stops-nothing)',
    (update) => {
      const nodes = ['n1', 'n2', 'n3'];
      const site = new QuotaSite({ instances: 2 }, 'n2', 'n3');
      site.request(perNode);
      site.node('n1');
      site.setQuota({ instances: 1 });
      site.converge(...nodes);
      site.request(web({ replicas: 'per-node', command: ['new'], update }, WEB));
      for (let round = 0; round < 6; round++) {
        site.converge(...nodes);
        site.pass(6_000, ...nodes);
      }
      const instances = [...site.core.state.instances.values()];
      expect(instances.map(({ child, generation }) => [child, generation]).sort()).toEqual([
        ['n2', 2],
        ['n3', 2],
      ]);
      expect(site.use.instances).toBe(2);
    },
  );

  it('of two services do not take the same room in one round (quota/never-exceeded)', () => {
    const site = new QuotaSite({ instances: 3 }, 'n1');
    for (const name of ['a.shop', 'b.shop']) site.request(web({ replicas: 'per-node' }, name));
    site.node('n2');
    site.pass(1_500, 'n1', 'n2');
    expect([site.use.instances, site.on('n2').length]).toEqual([3, 1]);
  });

  it('are divided among clusters, and return only when a cluster has confirmed it (quota/copies-need-allowance)', () => {
    const site = new QuotaSite({ instances: 4 });
    for (const name of ['east', 'west']) site.cluster(name, ['a', 'b', 'c']);
    site.request(perNode);
    const allowed = () => [site.allowedAt('east'), site.allowedAt('west')];
    expect(allowed()).toEqual([1, 1]);
    site.reportCopies('east', 1, 3);
    site.reportCopies('west', 1, 3);
    expect(allowed()).toEqual([3, 1]);
    expect(site.reasonOf(WEB)).toMatch(/^2 instances are waiting for the quota of shop/);
    site.report('east', [
      { ...reportOf(site.on('east')[0] ?? '', 'RUNNING'), copies: { present: 2, wanted: 2 } },
    ]);
    expect([site.use.instances, ...allowed()]).toEqual([4, 2, 1]);
    site.pass(1_000, 'east', 'west');
    expect(allowed()).toEqual([2, 2]);
    site.setQuota(undefined);
    expect(allowed()).toEqual([undefined, undefined]);
  });

  it('that a cluster has when the quota is set stay, and count (quota/stops-nothing)', () => {
    const site = new QuotaSite();
    site.cluster('east', ['a', 'b', 'c']);
    site.request(perNode);
    site.reportCopies('east', 3, 3);
    site.setQuota({ instances: 2 });
    expect([site.allowedAt('east'), site.use.instances]).toEqual([3, 3]);
  });

  it('wait in a cluster that is cut off (quota/copies-need-allowance)', () => {
    const parent = new QuotaSite({ instances: 2 });
    parent.cluster('east', ['n1', 'n2']);
    parent.request(perNode);
    parent.reportCopies('east', 1, 2);
    const assignment = must([...must(parent.told.get('east'), 'east').values()][0], 'one');
    const site = new QuotaSite(undefined, 'n1');
    site.fromParent(assignment);
    site.step({ type: 'uplinkClosed' });
    for (const node of ['n2', 'n3']) site.node(node);
    site.converge('n1');
    site.pass(500, 'n1', 'n2', 'n3');
    site.converge('n2');
    expect(['n1', 'n2', 'n3'].map((node) => site.on(node).length)).toEqual([1, 1, 0]);
    expect(site.reasonOf(`parent:${assignment.service}`)).toBe(
      '1 instance is waiting for the quota at the parent',
    );
    expect(site.use.instances).toBe(0);
    site.fromParent(assignment);
    expect(site.reportToParent(assignment.id)?.copies).toEqual({ present: 2, wanted: 3 });
  });
});

it('limits reserve nothing on a node, but count against the quota', () => {
  const site = new QuotaSite({ cpu: 250 });
  site.runtimes = ['container'];
  site.node('n1');
  const resources = { limits: { cpu: 100, memory: '1Ti' } };
  const program = { runtime: 'container', image: 'a', command: [], resources };
  site.request(web({ ...program, replicas: 1 }, WEB));
  site.pass(61_000, 'n1');
  for (const id of ['shop_a', 'shop_b']) site.submit(id, program);
  expect(site.on('n1')).toHaveLength(1);
  expect(site.use).toMatchObject({ cpu: 200, memory: 2 * 2 ** 40, tasks: 1 });
  expect(site.partOf('shop_b').reason).toMatch(/cpu: needs 100 more/);
  expect(site.refusalOf(scale(2))).toMatch(/cpu: needs 100 more/);
});

describe('tasks', () => {
  it('wait above the quota, while those of other namespaces pass', () => {
    const site = new QuotaSite({ tasks: 2 }, 'n1');
    for (const id of ['shop_a', 'shop_b', 'shop_c']) site.submit(id);
    site.pass(61_000, 'n1');
    site.submit('other');
    expect(site.partOf('shop_c')).toMatchObject({
      state: 'QUEUED',
      reason: 'waiting for the quota of shop, tasks: needs 1 more, 2 of 2 in use',
    });
    expect(site.partOf('other').state).toBe('RUNNING');
    const restored = OrchestratorState.fromJSON(
      JSON.parse(JSON.stringify(site.core.state)),
      INIT.hash,
    );
    expect(useOf(restored, 'shop')).toEqual(site.use);
    site.report('n1', [], [], { tasks: [{ id: 'shop_a.0.1', outcome: 'succeeded' }] });
    expect(site.partOf('shop_c').state).toBe('RUNNING');
  });

  it('share the CPU with services, also if a request comes between round and commit (quota/never-exceeded)', () => {
    const site = new QuotaSite({ cpu: 0.5 });
    site.submit('shop_a', { resources: { cpu: 0.3 } });
    site.request(withCpu(0.3));
    const command: Command = {
      type: 'tasks',
      steps: [{ do: 'lease', child: 'n1', attempts: ['shop_a.0.1'] }],
    };
    apply(site.core.state, { atMs: 0, command });
    expect(site.use).toMatchObject({ cpu: 0.3, tasks: 0 });
  });

  it('for each node count with the nodes of a cluster', () => {
    const site = new QuotaSite({ tasks: 4 });
    for (const name of ['east', 'west']) site.cluster(name, ['a', 'b', 'c']);
    site.pass(30_000, 'east', 'west');
    site.submit('shop_a', { parallel: 'per-node' });
    expect(site.use.tasks).toBe(3);
  });

  it('cannot fill the queue of all namespaces', () => {
    const { state } = new QuotaSite({ tasks: 0 }).core;
    const parallel = limits.quotaWaitingParts / 2;
    const works = [workOf(taskSpecSchema.parse({ runtime: 'process', command: ['a'], parallel }))];
    const runs = ['shop_a', 'shop_b', 'shop_c'].map((id) => ({ id, name: 'a', work: 0 }));
    const request = { type: 'submitRuns', runs, works } as const;
    expect(apply(state, { atMs: 0, command: { type: 'request', request } }).answer).toMatchObject({
      error: {
        code: 'limit_reached',
        what: expect.stringContaining('run parts can be queued in namespace shop'),
      },
    });
  });
});

it('objects, artifacts and the outputs of tasks count as disk', () => {
  const site = new QuotaSite({ disk: 100 }, 'n1');
  const set = (key: string, bytes: number): ClientRequest => ({
    type: 'setObjects',
    objects: [{ key, bytes, sha256: String(bytes).padEnd(64, 'a') }],
  });
  const folder = resource('Artifact', 'a.shop', { sha256: HASH, bytes: 1, folder: true });
  expect(site.refusalOf(set('shop:a', 60))).toBe('');
  expect(site.refusalOf(set('shop:b', 60))).toMatch(/disk: needs 60 more, 60 of 100 in use/);
  expect(site.refusalOf(set('shop:a', 70))).toBe('');
  expect(site.refusalOf({ ...folder, folderBytes: 40 } as ClientRequest)).toMatch(/needs 40 more/);
  expect(site.refusalOf({ ...folder, folderBytes: 20 } as ClientRequest)).toBe('');
  site.submit('shop_a', { outputs: [{ path: 'out', object: 'shop:out' }] });
  const report = {
    id: 'shop_a.0.1',
    outcome: 'succeeded' as const,
    outputs: [{ sha256: HASH, bytes: 11 }],
  };
  site.report('n1', [], [], { tasks: [report] });
  site.step({ type: 'outputsFetched', child: 'n1', report });
  expect(site.partOf('shop_a').reason).toMatch(/output files exceed the quota of shop, disk/);
  site.request({ type: 'deleteObjects', pattern: 'shop:a' });
  expect(site.use.disk).toBe(20);
});

it('topologies count with their nodes, and with the max of their scaling policies (quota/count-maximum-size)', () => {
  const site = new QuotaSite({ nodes: 5 });
  const topology = (name: string, count: number) => ({
    name,
    labels: {},
    spec: topologySpecSchema.parse({ regions: { r: { c: { select: 'a=b', count } } } }),
  });
  const policy = (max: number) =>
    resource(
      'ScalingPolicy',
      'p.shop',
      scalingPolicySchema.shape.spec.parse({ cluster: 'a.shop/r/c', min: 1, max }),
    );
  for (const node of ['f1', 'f2', 'f3']) site.freeNode(node, { a: 'b' });
  const items = [topology('a.shop', 3), topology('b.shop', 3)];
  expect(site.refusalOf({ type: 'applyTopologies', items })).toMatch(/nodes: needs 6 more/);
  expect(site.refusalOf({ type: 'applyTopologies', items: items.slice(0, 1) })).toBe('');
  expect(site.refusalOf(policy(6))).toMatch(/nodes: needs 3 more, 3 of 5 in use/);
  expect([site.refusalOf(policy(5)), site.use.nodes]).toEqual(['', 5]);
});
