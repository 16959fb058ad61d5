import { expect, test } from 'vitest';
import { serviceSpecSchema } from './service.ts';
import { patchedSpecsOf } from './site-table-schema.ts';

test('the specs of the sites do not expand again', () => {
  const sitePatches = ['ulm', 'bonn'].map((site) => ({
    patch: JSON.stringify({ env: { SHOP: site } }),
    paths: [site],
  }));
  const spec = serviceSpecSchema.parse({ runtime: 'process', command: ['till'] });
  const specs = patchedSpecsOf({ ...spec, sitePatches }).flatMap(patchedSpecsOf);
  expect(specs.map(({ env }) => env.SHOP)).toEqual([undefined, 'ulm', 'bonn']);
});
