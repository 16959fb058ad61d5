import { afterAll, beforeAll, expect, test } from 'vitest';
import { VIEWER } from '../api/testing/memory-backend.ts';
import { BUILT_IN_ROLES } from '../core/access/permissions.ts';
import { CliRig } from './testing/cli-rig.ts';

let rig: CliRig;
beforeAll(async () => {
  rig = await CliRig.open();
});
afterAll(() => rig.close());

function runAs(role: 'developer' | 'provider', namespaces: string[] | null, words: string) {
  const grants = [{ permissions: BUILT_IN_ROLES[role], namespaces, level: 0 }];
  rig.backend.principals.set(VIEWER, { name: 'bob', grants });
  return rig.run(`--token ${VIEWER} ${words}`);
}

test.each(['get services -n shop', 'get instances', 'get configs -n shop -w', 'events -n shop'])(
  '%s does not call a namespace empty that the user may not read',
  async (words) => {
    expect(await runAs('developer', ['blog'], words)).toMatchObject({
      code: 4,
      stderr: expect.stringContaining('hint: Add -n blog.'),
    });
  },
);

test('the own namespace can be empty', async () => {
  expect(await runAs('developer', ['blog'], 'get services -n blog')).toMatchObject({
    code: 0,
    stderr: 'There are no services in the namespace blog.\n',
  });
});

test('status says which services it counts', async () => {
  const [developer, provider] = [
    await runAs('developer', ['blog'], 'status'),
    await runAs('provider', null, 'status'),
  ];
  expect(developer.stdout).toMatch(/^Services: +0 \(in your namespaces\)$/m);
  expect(provider.stdout).toMatch(/^Services: +hidden by your roles$/m);
});
