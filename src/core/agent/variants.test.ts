/** Which variant a node runs. The test node is amd64, and has only the runtime process. */
import { expect, test } from 'vitest';
import { readSpec } from '../model/spec/stored-spec.ts';
import { readStoredAssignments, writeStoredAssignments } from './stored-assignments.ts';
import { TestNode } from './testing.ts';

const container = { runtime: 'container', image: 'web:1' };
const processFor = (architecture: string) => ({
  runtime: 'process',
  architecture,
  command: [`./web-${architecture}`],
});
const variants = [container, processFor('arm64'), processFor('x86_64')];

function sent(id: string, spec: object = { variants }) {
  return { id, service: 'web', spec: readSpec(spec) };
}

function connectedNode(...restored: ConstructorParameters<typeof TestNode>): TestNode {
  const node = new TestNode(...restored);
  node.connect();
  return node;
}

test('starts the first variant that it can run, as a plain spec, and reports it', () => {
  const node = connectedNode();
  node.want([sent('web-1')]);
  expect(node.effectsOf('startInstance')).toMatchObject([
    { assignment: { spec: { runtime: 'process', command: ['./web-x86_64'] } } },
  ]);
  expect(node.core.reports.get('web-1')?.variant).toBe('process/x86_64');
});

test('an instance keeps its variant across a restart, although a better runtime appears', () => {
  const before = connectedNode();
  before.want([sent('web-1')]);
  const saved = before.saved && readStoredAssignments(writeStoredAssignments(before.saved));
  const found = { id: 'web-1', running: true, exitCode: null, endpoints: [] };
  const node = connectedNode(saved, [{ ...found, runtime: 'process' }]);
  node.step({ type: 'runtimeAppeared', runtime: 'container', found: [] });
  node.want([sent('web-1', { variants, stopGrace: 1 }), sent('web-2')]);
  expect(node.effectsOf('removeInstance')).toEqual([]);
  expect([...node.core.reports.values()].map(({ variant }) => variant)).toEqual([
    'process/x86_64',
    'container',
  ]);
});

test('refuses a service of which it can run no variant', () => {
  const node = connectedNode();
  node.want([sent('web-1', { variants: [processFor('arm64'), container] })]);
  expect(node.core.reports.get('web-1')).toMatchObject({
    state: 'REFUSED',
    reason: 'the node lacks the runtime container',
  });
});
