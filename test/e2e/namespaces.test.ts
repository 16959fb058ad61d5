/** Two teams share three nodes (ADR 0017). test/security/namespaces.test.ts has twelve. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import { expectHidden, shareNodes, Team } from '../rig/two-teams.ts';

let site: Deployment;
let shop: Team;
let blog: Team;
beforeAll(async () => {
  site = await startDeployment({ rootWorks: true, nodes: 2 });
  [shop, blog] = await Promise.all([Team.create(site, 'shop'), Team.create(site, 'blog')]);
});
afterAll(async () => {
  await Promise.all([shop?.api.close(), blog?.api.close()]);
  await site?.close();
});

test('two teams have the same names, and reach each other only while they share', async () => {
  await shareNodes([shop, blog], { db: 'root-1', web: 'root-2' });
  await expectHidden(blog, shop);
  expect((await blog.cli('logs', 'web', '-n', '1')).stdout).toMatch(/\bweb-\d+.* of-blog\n$/);

  expect(await blog.applyClient('reader', 'db.shop', 'root')).toContain('sharedWith: [blog]');
  await shop.applyDb('root-1', ['blog']);
  await blog.applyClient('reader', 'db.shop', 'root');
  await blog.prints('reader', 'of-shop');
  await shop.applyDb('root-1', []);
  await blog.prints('reader', 'refused');
});
