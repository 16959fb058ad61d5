/** host-access/single-tenant-node: a node that cannot isolate processes keeps namespaces apart. */
import { expect, test } from 'vitest';
import { OTHER_TENANT } from '../access/tenants.ts';
import { ZERO } from '../capacity/vectors.ts';
import { serviceSpecSchema } from '../model/spec/service.ts';
import { assignment, TestNode } from './testing.ts';

const spec = serviceSpecSchema.parse({ runtime: 'container', image: 'web' });
const container = (id: string) => ({ id, service: 'web', spec });

function startNode(isUnisolated: boolean): TestNode {
  const node = new TestNode(null, [], new Set(), {
    isUnisolated,
    runtimes: ['container', 'process'],
  });
  node.connect();
  return node;
}

test.for([
  ['two namespaces', assignment('shop_web-1'), assignment('lab_web-1'), true],
  ['a namespace of the parent', assignment('shop_web-1'), assignment('shop_web-1.1'), true],
  ['a container after a process', assignment('shop_web-1'), container('lab_web-1'), true],
  ['a process after a container', container('shop_web-1'), assignment('web-1'), true],
  ['two containers', container('shop_web-1'), container('lab_web-1'), false],
  ['one namespace', assignment('shop_web-1'), assignment('shop_db-1'), false],
  ['default of two levels', assignment('web-1'), assignment('web-1.1'), false],
] as const)('%s', ([_name, first, second, isRefused]) => {
  for (const isUnisolated of [true, false]) {
    const node = startNode(isUnisolated);
    node.want([first, second]);
    expect(node.stateOf(first.id)).toBe('STARTING');
    expect(node.core.reports.get(second.id)).toMatchObject(
      isRefused && isUnisolated
        ? { state: 'REFUSED', reason: OTHER_TENANT }
        : { state: 'STARTING' },
    );
  }
});

test('a task of another namespace counts until it ends', () => {
  const node = startNode(true);
  const status = { type: 'featureStatusChanged', room: ZERO, status: {} } as const;
  const scope = { namespace: 'lab', level: 0 };
  node.step({ ...status, tenants: [{ scope, runtime: 'python' }] });
  node.want([assignment('shop_web-1')]);
  node.step({ ...status, tenants: [] });
  node.want([assignment('shop_web-2')]);
  expect(['shop_web-1', 'shop_web-2'].map((id) => node.stateOf(id))).toEqual([
    'REFUSED',
    'STARTING',
  ]);
});
