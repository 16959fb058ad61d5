import { afterAll, beforeAll, expect, test } from 'vitest';
import { type ApiRig, call, startApi } from '../../../api/testing/api-rig.ts';
import { VIEWER } from '../../../api/testing/memory-backend.ts';
import { BUILT_IN_ROLES } from '../../../core/access/permissions.ts';
import type { ActiveAlert } from '../../../core/model/views/active-alert.ts';
import { BELOW, type Problem } from '../core/problems.ts';

const problems = (
  [
    ['ServiceDown', 'pos.shop', 0],
    ['ServiceDown', 'pos.shop', BELOW],
    ['ServiceDown', 'cms.blog', 0],
    ['SiteOffline', 'ulm', 0],
    ['TaskFailed', 'backup.shop', 0],
  ] as const
).map(
  ([type, name, level]): Problem => ({ type, name, level, sources: [''], reason: '', sinceMs: 0 }),
);

let rig: ApiRig;
beforeAll(async () => {
  rig = await startApi({ problems });
});
afterAll(() => rig.close());

function sendAs(
  role: keyof typeof BUILT_IN_ROLES,
  namespaces: string[] | null,
  url: string,
  body?: object,
) {
  const grants = [{ permissions: BUILT_IN_ROLES[role], namespaces, level: 0 }];
  rig.backend.principals.set(VIEWER, { name: 'bob', grants });
  return call(rig, url, { method: body ? 'PUT' : 'GET', token: VIEWER, body });
}

test.each([
  ['developer', ['shop'], ['ServiceDown:pos.shop', 'TaskFailed:backup.shop']],
  ['provider', null, ['SiteOffline:ulm']],
] as const)('a %s of %j sees only %j', async (role, namespaces, ids) => {
  const response = await sendAs(role, namespaces && [...namespaces], '/v1/active-alerts');
  expect(response.json.items.map(({ id }: ActiveAlert) => id)).toEqual(ids);
});

test.each([
  ['provider', 'silent', 200],
  ['provider', 'health', 403],
  ['admin', 'health', 200],
] as const)('a %s who sends %s alerts to a webhook gets %i', async (role, metric, status) => {
  const metadata = { name: `${role}-${metric}` };
  const spec = { metric, webhook: 'https://example.org' };
  const manifest = { apiVersion: 'tendril/v1', kind: 'Alert', metadata, spec };
  const response = await sendAs(role, null, `/v1/alerts/${metadata.name}`, manifest);
  expect(response.status).toBe(status);
});

test.each([
  ['provider', 403],
  ['admin', 200],
] as const)('a %s who lets a webhook reach local addresses gets %i', async (role, status) => {
  const spec = { metric: 'silent', webhook: 'https://example.org', allowLocal: true };
  const manifest = { apiVersion: 'tendril/v1', kind: 'Alert', metadata: { name: 'local' }, spec };
  const dryRun = { method: 'POST', token: VIEWER, body: { resources: [manifest] } } as const;
  expect((await sendAs(role, null, '/v1/alerts/local', manifest)).status).toBe(status);
  expect((await call(rig, '/v1/apply?dryRun=true', dryRun)).status).toBe(status);
});
