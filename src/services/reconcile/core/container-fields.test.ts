import { expect, test } from 'vitest';
import { serviceSpecSchema } from '../../../core/model/spec/service.ts';
import { validate } from '../../../core/model/validation.ts';
import { taskSchema } from '../../../features/tasks/core/kinds/task/schema.ts';
import { missingContents } from './contents.ts';

const plain = { runtime: 'container', image: 'app:1' };
const specOf = (fields: object) => serviceSpecSchema.parse({ ...plain, ...fields });
const withArtifact = (folder: boolean) => ({
  resourcesOf: () => [],
  resource: () => ({ spec: { sha256: 'a'.repeat(64), bytes: 1, folder } }),
});

test.each<[object, string]>([
  [{ imageArchive: 'a', imagePullPolicy: 'always' }, 'imagePullPolicy'],
  [{ imageArchive: 'a', imageLogin: 'b' }, 'imageLogin'],
  [{ hostNetwork: true, ports: [{ containerPort: 80 }] }, 'ports[0].containerPort'],
  [{ devices: [{ source: 'ttyUSB0' }] }, 'devices[0].source'],
  [{ capabilities: { add: ['net_admin'] } }, 'capabilities.add[0]'],
  [{ capabilities: { drop: Array(65).fill('KILL') } }, 'capabilities.drop'],
  [{ tmpfs: [{ path: 'tmp' }] }, 'tmpfs[0].path'],
])('refuses %j', (fields, field) => {
  expect(validate(serviceSpecSchema, { ...plain, ...fields })).toMatchObject({
    error: [{ field }],
  });
});

test.each([
  { ...plain, imageArchive: 'a', imagePullPolicy: 'never' },
  { runtime: 'process', command: ['true'], user: 'ada', isolation: 'none' },
])('refuses a task that could never run: %j', (spec) => {
  const task = { apiVersion: 'tendril/v1', kind: 'Task', metadata: { name: 'a' }, spec };
  expect(validate(taskSchema, task)).toMatchObject({
    error: [{ message: expect.stringContaining('remove') }],
  });
});

test('an image archive is an artifact that exists and is a file', () => {
  const spec = specOf({ imageArchive: 'a' });
  expect(
    missingContents({ resourcesOf: () => [], resource: () => undefined }, spec, 'default'),
  ).toEqual(['artifact a']);
  expect(missingContents(withArtifact(true), spec, 'default')).toEqual([
    expect.stringContaining('a folder'),
  ]);
  expect(missingContents(withArtifact(false), spec, 'default')).toEqual([]);
});
