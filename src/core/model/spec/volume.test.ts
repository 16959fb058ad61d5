import { expect, test } from 'vitest';
import { validate } from '../validation.ts';
import { serviceSchema } from './service.ts';

const CONTAINER = { runtime: 'container', image: 'a' };
const PROCESS = { runtime: 'process', command: ['a'] };

const check = (spec: object) =>
  validate(serviceSchema, {
    apiVersion: 'tendril/v1',
    kind: 'Service',
    metadata: { name: 'a' },
    spec,
  });
const volume = (more: object, path = '/v') => ({ volumes: [{ name: 'v', path, ...more }] });
const file = (more: object) => ({ files: [{ path: 'f', text: '', ...more }] });

test.each<[string, object]>([
  ['volumes[0].owner', { ...CONTAINER, ...volume({ owner: 'shop.other' }) }],
  ['volumes[0].owner', { ...PROCESS, ...volume({ owner: 'shop' }, 'v') }],
  ['volumes[0].subpath', { ...CONTAINER, ...volume({ subpath: 'a/../..' }) }],
  ['volumes[0].subpath', { ...CONTAINER, ...volume({ subpath: '/etc' }) }],
  ['mounts[0].create', { ...CONTAINER, mounts: [{ source: '/a:b', target: '/a', create: true }] }],
  ['files[0].mode', { ...CONTAINER, ...file({ mode: '4755' }) }],
  ['files[0].mode', { ...CONTAINER, ...file({ mode: 644 }) }],
  ['files[0].mode', { ...CONTAINER, ...file({ mode: 440 }) }],
  ['files[0]', { ...PROCESS, ...file({ uid: 0 }) }],
  ['artifacts[0]', { ...PROCESS, artifacts: [{ name: 'a', path: 'a', mode: '0666' }] }],
])('refuses %s in %j', (field, spec) => {
  expect(check(spec)).toMatchObject({ error: [{ field: `spec.${field}` }] });
});

test.each(['0440', '440', 0o440])('reads the mode %j', (mode) => {
  expect(check({ ...PROCESS, ...file({ mode }) })).toMatchObject({
    value: { spec: { files: [{ mode: 0o440 }] } },
  });
});
