/** Manifests with variants, and the plain specs that come from them. */
import { expect, test } from 'vitest';
import { validate } from '../validation.ts';
import { API_VERSION, serviceSchema, serviceSpecSchema } from './service.ts';
import { changeOf } from './spec-change.ts';
import { readSpec, writeSpec } from './stored-spec.ts';
import { plainSpecsOf } from './variants.ts';

const container = { runtime: 'container', image: 'web:1' };
const vm = { runtime: 'vm', kernel: 'linux' };
const process = { runtime: 'process', command: ['./web'] };

function manifestOf(spec: object) {
  return { apiVersion: API_VERSION, kind: 'Service', metadata: { name: 'web' }, spec };
}

const specOf = (spec: object) => serviceSchema.parse(manifestOf(spec)).spec;

test('a variant and the shared fields make the same spec as a plain manifest', () => {
  const [own, shared] = ['own', 'shared'].map((name) => ({ name, path: name }));
  const variants = [container, { ...process, architecture: 'arm64', artifacts: [own] }];
  const spec = specOf({ variants, artifacts: [shared], stopGrace: '1s' });
  const plain = (fields: object) => serviceSpecSchema.parse({ ...fields, stopGrace: '1s' });
  expect(plainSpecsOf(spec)).toEqual([
    { ...plain({ ...container, artifacts: [shared] }), variant: 'container' },
    { ...plain({ ...process, artifacts: [own, shared] }), variant: 'process/arm64' },
  ]);
});

test.each<[object, string]>([
  [{ variants: [] }, 'spec.variants: expected at least 1'],
  [{ variants: Array(5_000).fill(container) }, 'spec.variants: expected at most 8'],
  [{ variants: [{ runtime: 'docker' }] }, 'spec.variants[0].runtime: runtime must be one of'],
  [{ variants: [vm, { runtime: 'container' }] }, 'spec.variants[1].image: is missing'],
  [{ variants: [{ ...vm, image: 'a' }] }, 'spec.variants[0].image: unknown field'],
  [{ variants: [{ ...vm, image: 'a' }] }, 'commandLine, noNetwork, user, isolation, artifacts'],
  [{ variants: [{ runtime: 'vm' }] }, 'spec.variants[0].kernel: is missing'],
  [{ variants: [{ ...process, command: ['\0'] }] }, 'spec.variants[0].command[0]: contains a NUL'],
  [{ variants: [{ ...process, artifacts: 1 }] }, 'spec.variants[0].artifacts: expected a list'],
  [{ variants: [{ ...process, variants: [] }] }, 'spec.variants[0].variants: unknown field'],
  [
    { variants: [{ ...process, env: {} }] },
    'spec.variants[0].env: must be the same for all variants',
  ],
  [{ variants: [vm, { ...vm, architecture: 'arm' }] }, 'spec.variants[1]: is never selected'],
  [{ ...container, variants: [vm] }, 'spec.variants: unknown field'],
  [{ image: 'a', variants: [vm] }, 'spec.image: unknown field'],
])('is refused with the place of the mistake, case %#', (spec, problem) => {
  const outcome = validate(serviceSchema, manifestOf(spec));
  const [first] = outcome.ok ? [] : outcome.error;
  expect(`${first?.field}: ${first?.message}`).toContain(problem);
});

test.each([
  ['vm', { gpu: 1 }, vm, 'use a GPU'],
  ['wasm', { serial: 1 }, { runtime: 'wasm', module: 'a' }, 'use devices'],
])(
  'the abilities of a variant with %s limit the shared fields',
  (runtime, devices, variant, what) => {
    const spec = { variants: [container, variant], resources: { devices } };
    const outcome = validate(serviceSchema, manifestOf(spec));
    expect(outcome.ok ? null : outcome.error[0]).toMatchObject({
      field: `spec.resources.devices.${Object.keys(devices)[0]}`,
      message: expect.stringMatching(`^runtime ${runtime} cannot ${what}.*for variants\\[1\\]`),
    });
  },
);

test('is stored whole', () => {
  const spec = specOf({ variants: [container, vm] });
  expect(writeSpec(spec)).toEqual({ variants: [container, vm] });
  expect(readSpec(writeSpec(spec))).toEqual(spec);
});

test('a stored variant that no node could read is refused where it comes in', () => {
  expect(() => readSpec({ variants: [{ runtime: 'container' }] })).toThrow();
});

test('a change of any variant is an update, and a change of a setting is none', () => {
  const before = specOf({ variants: [container, vm] });
  const changeTo = (spec: object) => changeOf(before, specOf(spec));
  expect(changeTo({ variants: [container, { ...vm, kernel: 'newer' }] })).toBe('instances');
  expect(changeTo({ variants: [container, vm], stopGrace: '1s' })).toBe('settings');
});
