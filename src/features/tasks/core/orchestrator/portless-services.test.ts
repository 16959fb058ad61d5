/** Where a task runs that uses a service without ports, and which networks it joins there. */
import { expect, test } from 'vitest';
import { must } from '../../../../core/base/assert.ts';
import { serviceSpecSchema } from '../../../../core/model/spec/service.ts';
import { plainSpecsOf } from '../../../../core/model/spec/variants.ts';
import { TestOrchestrator } from '../../../../core/orchestrator/testing/site.ts';
import { runView } from '../run-views.ts';
import { taskSpecSchema, workOf } from '../task.ts';
import { joinUsedNetworks } from '../task-networks.ts';
import { TaskQueue } from '../task-queue.ts';

const CONTAINER = { runtime: 'container', image: 'db:1', resources: { cpu: 0.1 } };
const DB = { ...CONTAINER, networks: [{ name: 'back', aliases: ['sql'] }] };
const TASK = { ...CONTAINER, uses: [{ service: 'db' }] };

/** Runs the service on n2, and returns the parts of the task's run. */
function partsOf(task: object, db: object = DB) {
  const site = new TestOrchestrator();
  site.runtimes = ['container', 'process'];
  const nodes = ['n1', 'n2', 'n3'];
  for (const name of nodes) site.node(name, { box: name });
  const spec = serviceSpecSchema.parse({ ...db, placement: { labels: { box: 'n2' } } });
  site.request({ type: 'applyService', name: 'db', labels: {}, spec });
  site.converge(...nodes);
  site.pass(120_000, ...nodes);
  const works = [workOf(taskSpecSchema.parse(task))];
  site.request({ type: 'submitRuns', runs: [{ id: 'a', name: 'ask', work: 0 }], works });
  site.pass(2_000, ...nodes);
  return runView(must(site.core.state.part(TaskQueue).runs.get('a'), 'the run')).parts;
}

test.for([1, 'per-site', 'per-node'])(
  'with parallel %s, it runs beside the service',
  (parallel) => {
    expect(partsOf({ ...TASK, parallel })).toMatchObject([{ state: 'RUNNING', node: 'n2' }]);
  },
);

test('a service with a port does not tie the task to its node', () => {
  const db = { ...DB, ports: [{ containerPort: 5432, reach: 'network' }] };
  expect(partsOf({ ...TASK, parallel: 'per-node' }, db)).toHaveLength(3);
});

test.for([
  ['only a container', { runtime: 'process', command: ['psql'], uses: TASK.uses }, DB],
  ['without hostNetwork', { ...TASK, hostNetwork: true, parallel: 'per-site' }, DB],
  ['do not resolve the names', { ...TASK, uses: [{ service: 'db', names: ['pg'] }] }, DB],
  ['no container network', TASK, CONTAINER],
] as const)('it fails with the cause: %s', ([cause, task, db]) => {
  const reason = expect.stringContaining(cause);
  expect(partsOf(task, db)).toMatchObject([{ state: 'FAILED', attempt: 0, reason }]);
});

function assignmentOf(id: string, service: string, spec: object) {
  return { id, service, spec: must(plainSpecsOf(serviceSpecSchema.parse(spec))[0], 'a spec') };
}

test('tasks/own-scope-networks: it joins no other level, namespace or external network', () => {
  const networks = [...DB.networks, { name: 'lan', external: true }];
  const instances = [assignmentOf('db-1', 'db', { ...DB, networks })];
  const joinedBy = (id: string) => joinUsedNetworks(assignmentOf(id, 'ask', TASK), instances).spec;
  expect(joinedBy('a.0.1')).toMatchObject({ uses: [], env: { DB_HOST: 'db' } });
  expect(Reflect.get(joinedBy('a.0.1'), 'networks')).toEqual([{ name: 'back' }]);
  for (const id of ['a.0.1.0.1', 'other_a.0.1'])
    expect(Reflect.get(joinedBy(id), 'networks')).toBeUndefined();
});
