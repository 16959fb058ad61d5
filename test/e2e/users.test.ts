/** A user of the root works at a site, also while the site is cut off (ADR 0017). */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import { asHolderOf } from '../rig/token-holder.ts';

let deployment: Deployment;
beforeAll(async () => {
  deployment = await startDeployment({ clusters: { garching: 0 }, wires: true });
});
afterAll(() => deployment?.close());

test("the root's token works at a site that is cut off, until a revocation arrives", async () => {
  const create = ['user', 'create', 'alice', '--role', 'developer', '--namespace', 'default'];
  const created = await deployment.cli('--context', 'root', ...create);
  expect(created.stderr).toContain('user/alice created: developer in namespace default');
  const token = created.stdout.trim();
  const alice = asHolderOf(deployment, 'garching', token);
  await deployment.until('the site knows alice', () => alice.whoami(), 20_000);

  deployment.wire('garching').refuse();
  await deployment.cluster('garching').stop();
  await deployment.cluster('garching').start();
  const { id = '' } = (await asHolderOf(deployment, 'root', token).whoami()).token ?? {};
  await deployment.api('root').revokeToken(id);
  expect(await alice.whoami()).toMatchObject({
    name: 'alice of the parent',
    roles: [{ role: 'developer', namespaces: ['default'] }],
  });

  deployment.wire('garching').heal();
  await deployment.until(
    'the site refuses the token',
    () =>
      alice.whoami().then(
        () => false,
        ({ code }) => code === 'token_unknown',
      ),
    30_000,
  );
});
