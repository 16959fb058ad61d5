/** backups/policy-outlives-versions */
import { expect, test } from 'vitest';
import { assignment } from '../../core/agent/testing.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import { type TestOrchestrator, web } from '../../core/orchestrator/testing/site.ts';
import { applicationRequest } from '../../services/applications/core/testing/manifests.ts';
import { TestTree } from '../../services/sites/core/testing/tree.ts';
import { Fleet } from '../../services/values/core/testing/fleet.ts';
import { readDeclaration } from './backup-orders.ts';
import { findExemption, readBackupOrder } from './backup-settings.ts';

const volumes = [{ name: 'data', path: 'data' }];
const HOURLY = { schedule: '0 * * * *' };
const hourly = { schedule: [{ cron: '0 * * * *' }] };

const assignmentAt = (parent: TestOrchestrator, child = 'box') =>
  [...(parent.told.get(child)?.values() ?? [])].find(({ isStaging }) => !isStaging);
const orderAt = (parent: TestOrchestrator, child = 'box') =>
  assignmentAt(parent, child)?.backup?.[0]?.order;

function shop(path: string) {
  const tree = new TestTree();
  if (path !== 'ulm') tree.add('south', 'region');
  const site = tree.add(path);
  tree.pass(2_000);
  const release = (version: string, backup?: unknown) => {
    const update = { provenAfter: '1s' };
    tree.root.request(web({ replicas: 'per-site', command: [version], volumes, update, backup }));
    tree.pass(30_000);
  };
  return { release, root: tree.root, site, tree };
}

test.each(['ulm', 'south/ulm'])('a rollback does not bring back an earlier none at %s', (path) => {
  const { release, root, site, tree } = shop(path);
  release('v1', 'none');
  expect(orderAt(site)?.none).toContain('web/*');
  release('v2');
  root.request({ type: 'rollbackService', name: 'web' });
  tree.pass(30_000);
  expect(assignmentAt(site)).toMatchObject({ spec: { command: ['v1'] }, backup: [] });
});

test('a release that crashes leaves its schedule behind', () => {
  const fleet = new Fleet('ulm');
  fleet.pos({ volumes });
  fleet.run();
  fleet.pos({ volumes, command: ['crash'], backup: HOURLY });
  fleet.run(60_000);
  expect(assignmentAt(fleet.root, 'ulm')?.spec).toMatchObject({ command: ['pos'] });
  expect(orderAt(fleet.root, 'ulm')).toEqual(hourly);
});

test('a pinned site gets the policy of a release that it does not run', () => {
  const { release, root, site } = shop('ulm');
  release('v1');
  root.request({ type: 'pinSite', kind: 'Service', name: 'web', site: 'ulm', version: 1 });
  release('v2', HOURLY);
  expect(assignmentAt(site)?.spec).toMatchObject({ command: ['v1'] });
  expect(orderAt(site)).toEqual(hourly);
});

test('the settings of a member without an instance apply to the others', () => {
  const { root, site, tree } = shop('ulm');
  root.request(
    applicationRequest('shop', { db: { volumes }, job: { replicas: 0, backup: HOURLY } }),
  );
  tree.pass(30_000);
  expect(orderAt(site)).toEqual(hourly);
});

test("a node gets its own site's time zone and budget, also below a region", () => {
  const { release, site, tree } = shop('south/ulm');
  tree.declare('south', { timeZone: 'Europe/Rome', monthlyBudget: '100Gi' });
  release('v1');
  expect(orderAt(site)).toEqual({ timeZone: 'Europe/Rome' });
  tree.declare('south/ulm', { timeZone: 'Europe/Berlin', monthlyBudget: '1Gi' });
  tree.pass(5_000);
  expect(orderAt(site)).toEqual({ timeZone: 'Europe/Berlin', monthlyBudget: 2 ** 30 });
});

test('each site of a per-site project has the settings from its own values', () => {
  const patchFor = (schedule: string) => JSON.stringify({ fields: { backup: { schedule } } });
  const sitePatches = [
    { patch: '{}', paths: ['', 'graz'] },
    { patch: patchFor('0 5 * * *'), paths: ['ulm'] },
  ];
  const spec: ServiceSpec = { ...assignment('db-1', { backup: HOURLY }).spec, sitePatches };
  expect(readDeclaration([{ name: 'db', spec }])).toEqual([
    { sites: [''], order: hourly },
    { sites: ['ulm'], order: { schedule: [{ cron: '0 5 * * *' }] } },
  ]);
});

test('none and cache exempt only the data that they name', () => {
  const member = (owner: string, fields: object) => {
    const container = { runtime: 'container', image: 'a', ...fields };
    return { owner, spec: { ...assignment('a-1', container).spec, application: { name: 'shop' } } };
  };
  const shared = (name: string, more = {}) => ({ name, owner: 'shop', path: `/${name}`, ...more });
  const mounts = [{ source: '/srv/tmp', target: '/t', cache: true }];
  const order = readBackupOrder([
    member('shop-db', { volumes: [shared('pg'), shared('logs', { backup: 'none' })], mounts }),
    member('shop-web', { backup: 'none', volumes: [shared('pg'), shared('pages')] }),
  ]);
  const exemptionOf = (name: string, ...folders: string[]) =>
    findExemption(order, { name, folders });
  const names = ['shop.1/pg', 'shop.1/logs', 'shop.1/pages', 'shop-web.1/image-volumes'];
  expect(names.map((name) => exemptionOf(name))).toEqual([undefined, 'none', 'none', 'none']);
  expect(exemptionOf('shop-db.1/host-folders', '/srv/tmp')).toBe('cache');
  expect(exemptionOf('shop-db.1/host-folders', '/srv/pg')).toBeUndefined();
  expect(findExemption({ hostFolders: false }, { name: 'db/host-folders' })).toBe('none');
});
