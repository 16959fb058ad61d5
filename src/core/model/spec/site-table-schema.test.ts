import { expect, test } from 'vitest';
import { serviceSpecSchema } from './service.ts';
import { patchedSpecsOf } from './site-table-schema.ts';

test('the specs of the sites do not expand again', () => {
  const sitePatches = ['ulm', 'bonn'].map((site) => ({
    patch: JSON.stringify({ fields: { workingDir: site } }),
    paths: [site],
  }));
  const spec = serviceSpecSchema.parse({ runtime: 'process', command: ['till'] });
  const specs = patchedSpecsOf({ ...spec, sitePatches }).flatMap(patchedSpecsOf);
  expect(specs.map((one) => Reflect.get(one, 'workingDir'))).toEqual([undefined, 'ulm', 'bonn']);
});

test('sites that differ only in variables and files share a spec', () => {
  const sitePatches = Array.from({ length: 100 }, (_, at) => ({
    patch: JSON.stringify({ fields: { user: `till${at % 2}` }, env: { SHOP: `${at}` } }),
    paths: [`shop${at}`],
  }));
  const spec = serviceSpecSchema.parse({ runtime: 'process', command: ['till'] });
  const users = patchedSpecsOf({ ...spec, sitePatches }).map((one) => Reflect.get(one, 'user'));
  expect(users).toEqual([undefined, 'till0', 'till1']);
});
