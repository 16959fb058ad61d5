import { afterAll, beforeAll, expect, test } from 'vitest';
import { BUILT_IN_ROLES, type Permission } from '../../core/access/permissions.ts';
import { type Principal, principalOfRole } from '../../core/access/principal.ts';
import { serviceKind } from '../../core/kinds/service/kind.ts';
import { applicationKind } from '../../services/applications/core/kind.ts';
import { type ApiRig, call, startApi } from '../testing/api-rig.ts';
import { VIEWER } from '../testing/memory-backend.ts';
import { UserBackend } from './user-backend.ts';

const service = (name: string, env: object, plainEnvironment: boolean | null = true) => ({
  apiVersion: 'tendril/v1',
  kind: 'Service',
  metadata: { name },
  spec: { runtime: 'container', image: 'db', env, plainEnvironment: plainEnvironment ?? undefined },
});
const shop = (...resources: object[]) => ({
  apiVersion: 'tendril/v1',
  kind: 'Application',
  metadata: { name: 'shop' },
  spec: { resources },
});
const userWith = (permissions: readonly Permission[], namespaces: string[] | null = null) => ({
  name: 'ann',
  identity: { name: 'ann', level: 0 },
  grants: [{ permissions, namespaces, level: 0 }],
});
const DEPLOYER = userWith(['services.read', 'services.write']);
const ENV = { USER: 'sesame', PASSWORD: 'sesame2' };

let rig: ApiRig;
const apply = (resource: object, query = '', token?: string) =>
  call(rig, `/v1/apply${query}`, {
    method: 'POST',
    body: { resources: [resource] },
    ...(token && { token }),
  });

beforeAll(async () => {
  rig = await startApi();
  await apply(shop(service('db', { ...ENV, PASSWORD: 'sesame1' })));
  await apply(shop(service('db', ENV), service('web', { COLOUR: 'green' }, null)));
  await apply(service('till', ENV, false));
  const { spec } = rig.backend.service('till') ?? expect.fail('the service');
  rig.backend.versionsOfServices = [{ spec } as (typeof rig.backend.versionsOfServices)[number]];
});
afterAll(() => rig.close());

function backendOf(principal: Principal): UserBackend {
  const init = {
    sender: () => undefined,
    accepted: () => [],
    senderHeader: () => ({}),
    traceHeader: () => ({}),
    actionsChanged() {},
  };
  return new UserBackend({ backend: rig.backend, features: [] }, { ...init, principal });
}

const elsewhere = userWith(BUILT_IN_ROLES.developer, ['blog']).grants;

test.each<[string, Principal, boolean]>([
  ['a viewer', userWith(BUILT_IN_ROLES.viewer), false],
  ["a viewer's token without a user", principalOfRole('token', 'viewer'), false],
  ["another team's developer", { ...DEPLOYER, grants: [...DEPLOYER.grants, ...elsewhere] }, false],
  ['a reader of secrets', userWith(['services.read', 'secrets.read'], ['default']), true],
  ['an administrator', principalOfRole('token', 'admin'), true],
])('access/private-environment: %s', async (name, principal, seesValues) => {
  const user = backendOf(principal);
  const watched: unknown[] = [];
  const stop = user.subscribe((change) => watched.push(change));
  await apply(service('watched', { PASSWORD: `sesame of ${name}` }));
  stop();
  const views = [
    user.resource(applicationKind, 'shop')?.spec,
    user.resources(applicationKind).map((one) => ({ ...one, spec: null })), // the history
    user.resource(serviceKind, 'till'),
    user.resources(serviceKind),
    user.services(),
    user.versions('till'),
    watched,
  ].map((view) => JSON.stringify(view));
  for (const view of views) {
    expect(view).toContain('PASSWORD');
    expect(view.includes('sesame'), view).toBe(seesValues);
  }
  expect(views[0]).toContain('green');
});

test('a preview shows that an environment differs, but not which guess is right', async () => {
  rig.backend.principals.set(VIEWER, DEPLOYER);
  const preview = async (resource: object) =>
    (await apply(resource, '?dryRun=true', VIEWER)).json.items[0];
  for (const wrap of [
    (env: object) => service('till', env, false),
    (env: object) => shop(service('db', env), service('web', { COLOUR: 'green' }, null)),
  ]) {
    await apply(wrap(ENV), '', VIEWER); // which marks the containers as a developer's
    expect((await preview(wrap(ENV))).effect).toBe('unchanged');
    const halfRight = await preview(wrap({ ...ENV, USER: 'a' }));
    expect(halfRight).toEqual(await preview(wrap({ USER: 'a', PASSWORD: 'b' })));
    expect(halfRight.effect).toBe('changed');
    expect(JSON.stringify(halfRight)).not.toContain('sesame');
  }
});

test('a hidden value is never written back', async () => {
  const { spec } = backendOf(DEPLOYER).resource(applicationKind, 'shop') ?? expect.fail('shop');
  const { json } = await apply({ ...shop(), spec });
  expect(json.error.details).toContainEqual({
    field: 'resources[0].spec.resources[0].spec.env.PASSWORD',
    message: expect.stringContaining('was hidden from you'),
  });
});

test('access/no-guess-is-confirmed', async () => {
  rig.backend.principals.set(VIEWER, userWith(['secrets.read', 'secrets.write']));
  const secret = (data: object) => ({ ...service('pay', {}), kind: 'Secret', spec: { data } });
  const set = async (PIN: string, query = '') => {
    const options = { method: 'POST', body: { keys: { PIN } }, token: VIEWER };
    return (await call(rig, `/v1/secrets/pay/keys${query}`, options)).json;
  };
  const preview = async (PIN: string) =>
    (await apply(secret({ PIN, USER: 'till' }), '?dryRun=true', VIEWER)).json;
  await apply(secret({ PIN: '1234', USER: 'till' }));
  expect(await preview('1234')).toEqual(await preview('0000'));
  const wrong = await set('0000', '?dryRun=true');
  expect(wrong.items[0].after.spec.data).toEqual({ PIN: 'a new value', USER: null });
  expect(await set('1234', '?dryRun=true')).toEqual(wrong);
  expect((await set('1234')).items[0].effect).toBe('changed');
  // An administrator's file still changes nothing.
  const { json } = await apply(secret({ PIN: '1234', USER: 'till' }));
  expect(json.items[0].effect).toBe('unchanged');
});
