import { expect, test } from 'vitest';
import { serviceSpecSchema } from '../../../core/model/spec/service.ts';
import { validate } from '../../../core/model/validation.ts';
import { taskSchema } from '../../../features/tasks/core/kinds/task/schema.ts';

const plain = { runtime: 'container', image: 'app:1' };
const portsUpTo = (length: number) =>
  Array.from({ length }, (_, at) => ({ name: `p${at}`, containerPort: at + 1 }));

test.each<[object, string]>([
  [{ hostNetwork: true, ports: [{ containerPort: 80 }] }, 'ports[0].containerPort'],
  [{ devices: [{ source: 'ttyUSB0' }] }, 'devices[0].source'],
  [{ capabilities: { add: ['net_admin'] } }, 'capabilities.add[0]'],
  [{ capabilities: { drop: Array(65).fill('KILL') } }, 'capabilities.drop'],
  [{ tmpfs: [{ path: 'tmp' }] }, 'tmpfs[0].path'],
  [{ tmpfs: [{ path: '/a', options: ['rw,bind'] }] }, 'tmpfs[0].options[0]'],
  [{ dns: ['fe80::1%\nsearch a'] }, 'dns[0]'],
  [{ dns: Array(65).fill('192.0.2.1') }, 'dns'],
  [{ extraHosts: [{ name: 'a:b', address: 'host-gateway' }] }, 'extraHosts[0].name'],
  [{ containerLabels: { 'tendril.node': 'a' } }, 'containerLabels["tendril.node"]'],
  [{ sysctls: { 'vm.swappiness': 1 } }, 'sysctls["vm.swappiness"]'],
  [{ sysctls: { 'kernel.sem': 1 }, ipc: 'host' }, 'sysctls["kernel.sem"]'],
  [{ sysctls: { 'net.core.somaxconn': 1 }, hostNetwork: true }, 'sysctls["net.core.somaxconn"]'],
  [{ ulimits: { nofile: { soft: -1, hard: 9 } } }, 'ulimits.nofile.soft'],
  [{ resources: { memory: '1Gi', limits: { memory: '1Mi' } } }, 'resources.limits.memory'],
  [{ resources: { limits: { memorySwap: '1Gi' } } }, 'resources.limits.memorySwap'],
  [{ ports: [{ hostAddress: '192.0.2.1', reach: 'node' }] }, 'ports[0].hostAddress'],
  [{ ports: [{}], plainEnvironment: true }, 'ports[0]'],
  [{ ports: portsUpTo(513) }, 'ports'],
])('refuses %j', (fields, field) => {
  expect(validate(serviceSpecSchema, { ...plain, ...fields })).toMatchObject({
    error: [{ field }],
  });
});

test.each([{ runtime: 'process', command: ['true'], user: 'ada', isolation: 'none' }])(
  'refuses a task that could never run: %j',
  (spec) => {
    const task = { apiVersion: 'tendril/v1', kind: 'Task', metadata: { name: 'a' }, spec };
    expect(validate(taskSchema, task)).toMatchObject({
      error: [{ message: expect.stringContaining('remove') }],
    });
  },
);

test('a container may have a range of ports, and any variable name', () => {
  const fields = { ports: portsUpTo(512), env: { 'discovery.type': 'a', 'a-b[0]': 'c' } };
  expect(validate(serviceSpecSchema, { ...plain, ...fields }).ok).toBe(true);
});

test.each<[object, string]>([
  [{ env: { 'a.b': 'c' } }, 'env["a.b"]'],
  [{ resources: { limits: { cpu: 1 } } }, 'resources.limits'],
  [{ ports: [{ hostAddress: '192.0.2.1' }] }, 'ports[0].hostAddress'],
])('refuses %j outside a container', (fields, field) => {
  const spec = { runtime: 'process', command: ['true'], ...fields };
  expect(validate(serviceSpecSchema, spec)).toMatchObject({ error: [{ field }] });
});
