import { expect, onTestFinished, test } from 'vitest';
import { startTeams, TO_SITE } from '../../../api/testing/team-rig.ts';

test('the clusters on the way may fetch a package only if the user may upgrade there', async () => {
  const allowed: string[] = [];
  const allowPackage = (cluster: string) => void allowed.push(cluster);
  const teams = await startTeams({ upgrades: { allowPackage } });
  onTestFinished(() => teams.close());
  const file = { sha256: 'ab'.repeat(32), bytes: 1 };
  const body = { step: 'report', version: '1.0.0', package: file };
  const order = { method: 'POST', path: '/v1/upgrades/node', body };
  await teams.as('visitor', TO_SITE)(order);
  expect(allowed).toEqual([]);
  await teams.as('admin', TO_SITE)(order);
  expect(allowed).toEqual(TO_SITE);
});
