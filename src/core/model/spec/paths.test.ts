import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { checkProgram, taskSpecSchema } from '../../../features/tasks/core/task.ts';
import { hostAllowanceSchema } from '../host-allowance.ts';
import { validate } from '../validation.ts';
import { readFolder, writeFolder } from './artifact.ts';
import { isImageName } from './image-name.ts';
import { findPathProblem, partsOf, requirePath } from './paths.ts';
import { serviceSchema } from './service.ts';
import { readSpec } from './stored-spec.ts';

const CONTAINER = { runtime: 'container', image: 'nginx' };
const PROCESS = { runtime: 'process', command: ['true'] };

/** The fields that are refused in a service with this spec. */
function refusedInService(spec: object): string[] {
  const service = { apiVersion: 'tendril/v1', kind: 'Service', metadata: { name: 'a' }, spec };
  const outcome = validate(serviceSchema, service);
  return outcome.ok ? [] : outcome.error.map(({ field }) => field);
}

function refusedInTask(spec: object): string[] {
  const outcome = validate(taskSpecSchema.check(checkProgram), spec);
  return outcome.ok ? [] : outcome.error.map(({ field }) => field);
}

type FieldsWith = (path: string) => object;

/** Each takes an absolute path, and becomes a mount in a container. */
const MOUNTED: Readonly<Record<string, FieldsWith>> = {
  'volumes[0].path': (path) => ({ volumes: [{ name: 'v', path }] }),
  'artifacts[0].path': (path) => ({ artifacts: [{ name: 'a', path }] }),
  'files[0].path': (path) => ({ files: [{ path, text: '' }] }),
  'configs[0].folder': (folder) => ({ configs: [{ name: 'c', folder }] }),
  'secrets[0].folder': (folder) => ({ secrets: [{ name: 's', folder }] }),
  'mounts[0].source': (source) => ({ mounts: [{ source, target: '/a' }] }),
  'mounts[0].target': (target) => ({ mounts: [{ source: '/a', target }] }),
  'tmpfs[0].path': (path) => ({ tmpfs: [{ path }] }),
  'devices[0].source': (path) => ({ devices: [{ source: `/dev${path}` }] }),
  'devices[0].target': (target) => ({ devices: [{ source: '/dev/null', target }] }),
};
const WRITTEN: Readonly<Record<string, FieldsWith>> = {
  workingDir: (workingDir) => ({ workingDir }),
};

const ESCAPES = ['/..', '/a/../b', '/a\n/../../b', '/a\r/../b', '/a\u2028/../b'];
const CONTROLS = ['/a\nb', '/a\0b', '/a\tb', '/a\u0085b', '/a\u2029b', '/a\ud800b'];
const ORDINARY = ['/My Files/a.txt', '/données/数据/🙂', '/node_modules/@a/c++', '/a..b/.../x=1/'];

describe.each(Object.entries({ ...MOUNTED, ...WRITTEN }))('spec.%s', (field, fieldsWith) => {
  const refused = (path: string) => refusedInService({ ...CONTAINER, ...fieldsWith(path) });

  test('paths/no-traversal: refuses ".." and control characters', () => {
    for (const path of [...ESCAPES, ...CONTROLS]) expect(refused(path)).toContain(`spec.${field}`);
  });

  test('accepts the paths of real Compose files', () => {
    expect(ORDINARY.flatMap(refused)).toEqual([]);
  });

  test('paths/no-engine-syntax: refuses the syntax of an engine only where an engine parses the path', () => {
    for (const path of ['/host,source=/', '/a"b'])
      expect(refused(path)).toEqual(field in MOUNTED ? [`spec.${field}`] : []);
    const isMountPoint = field in MOUNTED && !field.endsWith('source');
    expect(refused('/pci-0000:00:14.0')).toEqual(isMountPoint ? [`spec.${field}`] : []);
  });
});

test('a process may have a comma in any path, but not if it has a container variant', () => {
  const artifacts = [{ name: 'a', path: 'sales,2026.csv' }];
  expect(refusedInService({ ...PROCESS, artifacts })).toEqual([]);
  expect(refusedInService({ variants: [PROCESS, CONTAINER], artifacts })).toEqual([
    'spec.artifacts[0].path',
  ]);
});

test('the rules apply to the fields of a variant and to a module', () => {
  const variants = [{ ...CONTAINER, tmpfs: [{ path: '/a:exec' }] }];
  expect(refusedInService({ variants })).toEqual(['spec.variants[0].tmpfs[0].path']);
  const artifacts = [{ name: 'a', path: 'a' }];
  expect(refusedInService({ runtime: 'wasm', module: 'a/\n/../../b', artifacts })).toEqual([
    'spec.module',
  ]);
});

test('the rules apply to tasks', () => {
  const files = (path: string) => [{ object: 'a', path }];
  const path = 'a\n/../../b';
  expect(refusedInTask({ ...PROCESS, inputs: files(path), outputs: files(path) })).toEqual([
    'inputs[0].path',
    'outputs[0].path',
  ]);
  const mounted = '/host,source=/';
  const artifacts = [{ name: 'a', path: mounted }];
  expect(refusedInTask({ ...CONTAINER, inputs: files(mounted), artifacts })).toEqual([
    'artifacts[0].path',
    'inputs[0].path',
  ]);
});

test('the rules apply to the list of a folder and to allowances', () => {
  const listOf = (path: string) => writeFolder([{ path, sha256: '0'.repeat(64), bytes: 0 }]);
  for (const path of ['a\n/../b', '../a', '/a', 'a//b', './a', 'a/', 'a\nb', ''])
    expect(() => readFolder(listOf(path))).toThrow('its list of files is not valid');
  expect(readFolder(listOf('a b/c,d:e'))).toHaveLength(1);
  for (const allow of [{ mounts: [{ path: '/a,source=/' }] }, { devices: ['/dev/../etc'] }])
    expect(validate(hostAllowanceSchema, allow).ok).toBe(false);
});

test('paths/recheck-as-root: a stored spec with a bad path stays readable, but the path cannot be used', () => {
  const path = 'a\n/../../b';
  expect(readSpec({ ...PROCESS, files: [{ path, text: '' }] }).files[0]?.path).toBe(path);
  expect(() => requirePath(path, 'relative')).toThrow('the path "a\\n/../../b"');
});

test('paths/no-traversal: a valid relative path never leaves its folder', async () => {
  const piece = fc.constantFrom('..', '.', '/', 'a', '\n', '\r', '\u2028', ' ');
  await fc.assert(
    fc.property(fc.array(piece), (pieces) => {
      const path = pieces.join('');
      if (findPathProblem(path, 'relative') === null) expect(partsOf(path)).not.toContain('..');
    }),
  );
});

const DIGEST = `sha256:${'ab'.repeat(32)}`;

test.each([
  ...['nginx', 'docker:dind', 'postgres:16.2-alpine3.19', 'my_org/a__b--c.d:V_1', DIGEST],
  ...['localhost:5000/a', 'Registry.Example:443/a/b/c:1', '[fd00::1]:5000/a', '10.0.0.1:5000/a'],
  ...[`nginx@${DIGEST}`, `ghcr.io/a/b:1@${DIGEST}`, 'oci.example/a'],
])('accepts the image %s', (image) => {
  expect(isImageName(image)).toBe(true);
});

test.each([
  ...['', 'Nginx', 'nginx:', 'a b', 'a\n', '-a', '/a', 'a//b', 'a:1:2', 'a@b', 'a,b'],
  ...['../containers/a', 'a/../b', 'a?force=1', 'a#b', 'a%2fb', 'docker://a', `a@${DIGEST}@b`],
  ...['dir:etc', 'docker-archive:a.tar', 'oci-archive:/root/a.tar', 'containers-storage:a'],
])('refuses the image %j', (image) => {
  expect(refusedInService({ ...CONTAINER, image })).toEqual(['spec.image']);
});
