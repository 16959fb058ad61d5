import { expect, test } from 'vitest';
import type { RunningInstance } from '../../../core/agent/contract.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { serviceSpecSchema } from '../../../core/model/spec/service.ts';
import { findLocalTargets, type LocalUse, planRoutes } from './local-targets.ts';

const ports = [
  { name: 'sql', containerPort: 5432 },
  { name: 'admin', containerPort: 80 },
];
const endpoints = ports.map(({ name }, at) => ({ name, address: '127.0.0.1', port: 7000 + at }));
const use: LocalUse = { client: 'till-1', service: 'db' };

function running(id: string, fields: object = {}, service = 'db'): RunningInstance {
  const spec = serviceSpecSchema.parse({ runtime: 'container', image: 'x', ports });
  return { assignment: { id, service, spec: { ...spec, ...fields } }, endpoints, isServing: true };
}

test('connections/kernel-as-proxy: the proxy keeps what the node cannot decide alone', () => {
  const db = running('db-1');
  expect(findLocalTargets(use, [db, running('db-2.1'), running('x-1', {}, 'x')])).toEqual([db]);
  expect(findLocalTargets({ ...use, choose: 'round-robin' }, [db])).toEqual([]);
  const shared = running('shop_db-1', { sharedWith: ['default'] }, 'db.shop');
  expect(findLocalTargets({ ...use, service: 'db.shop' }, [shared])).toEqual([]);
  expect(findLocalTargets(use, [db, running('db-2', { selfOrganising: {} })])).toEqual([]);
  const many = Array.from({ length: limits.kernelTargets + 1 }, (_, at) => running(`db-${at}`));
  expect(findLocalTargets(use, many)).toEqual([]);
});

test('routes lead to the serving instances, at the named or the dialled port', () => {
  const instances = [running('db-1'), { ...running('db-2'), isServing: false }];
  const portsOf = (fields: Partial<LocalUse>) =>
    planRoutes({ ...use, ...fields }, instances).map(
      ({ dialled = 'any', targets }) => `${dialled}: ${targets.map((one) => one.containerPort)}`,
    );
  expect(portsOf({})).toEqual(['any: 5432']);
  expect(portsOf({ portName: 'admin' })).toEqual(['any: 80']);
  expect(portsOf({ defaultNumber: 9 })).toEqual(['5432: 5432', '80: 80', '9: 5432']);
});
