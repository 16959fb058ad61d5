import { expect, test } from 'vitest';
import { serviceSpecSchema } from '../../../core/model/spec/service.ts';
import { createPatch } from '../../../services/values/core/site-patches.ts';
import { refuseSchedules } from './replica.ts';

/** The first site's values make the base of the patches. */
function refusalFor(zones: Record<string, string>) {
  const specOf = (timeZone = '') =>
    serviceSpecSchema.parse({
      runtime: 'process',
      command: ['db'],
      volumes: [{ name: 'data', path: 'data' }],
      backup: { schedule: '0 3 * * *', timeZone },
    });
  const base = specOf(Object.values(zones)[0]);
  const sitePatches = Object.entries(zones).map(([site, zone]) => {
    return { paths: [site], patch: createPatch(base, specOf(zone)) };
  });
  const spec = { ...base, sitePatches };
  return refuseSchedules({ type: 'applyService', name: 'db', labels: {}, spec }, 0);
}

test("the first site's invalid schedule does not block the other sites", () => {
  expect(refusalFor({ graz: 'Europe/Viena', ulm: 'Europe/Berlin' })).toBeNull();
});

test('if no site has a valid schedule, the error names each site', () => {
  expect(refusalFor({ graz: 'Europe/Viena', ulm: 'Ulm' })?.details).toMatchObject([
    { message: expect.stringMatching(/Viena.*\(at graz\)$/) },
    { message: expect.stringMatching(/Ulm.*\(at ulm\)$/) },
  ]);
});
