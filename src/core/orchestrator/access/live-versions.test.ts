/** host-access/live-versions: a developer replaces a privileged program, and plants a secret. */
import { expect, test } from 'vitest';
import { applicationRequest } from '../../../services/applications/core/testing/manifests.ts';
import { Fleet, PAYMENT, shops } from '../../../services/values/core/testing/fleet.ts';
import { BUILT_IN_ROLES } from '../../access/permissions.ts';
import { Prng, pick } from '../../base/prng.ts';
import type { ClientRequest } from '../../model/requests.ts';

const DEVELOPER = {
  name: 'ada',
  grants: [{ permissions: BUILT_IN_ROLES.developer, namespaces: ['default'], level: 0 }],
};
const AS_PI = { ...PAYMENT, user: 'pi' };
const HELD = { rollout: { waves: [{ name: 'one', approval: 'manual' }] } };
const POS = { kind: 'Service', name: 'pos' } as const;
const EARLIER = /^an earlier version of (service|task) \S+, /;

/** Sends all further requests as the developer, except for those with which a site joins. */
function asDeveloper(fleet: Fleet): Fleet {
  const { root } = fleet;
  const step = root.step.bind(root);
  root.step = (input) =>
    step(
      input.type === 'requestReceived' && !/Token|register/.test(input.request.type)
        ? { ...input, rights: DEVELOPER }
        : input,
    );
  return fleet;
}

test('a held wave protects the secret until the harmless version has worked', () => {
  const fleet = asDeveloper(shops(AS_PI));
  fleet.pos({ ...PAYMENT, ...HELD });
  fleet.run();
  expect(fleet.key('ulm', 'planted')).toMatch(EARLIER);
  fleet.root.request({ type: 'steerRollout', action: 'promote', ...POS });
  fleet.run(120_000);
  expect(fleet.key('ulm', 'rotated')).toBe('changed');
});

test('a pin protects the secret, even after its version has left the history', () => {
  const fleet = shops(AS_PI);
  fleet.root.request({ type: 'pinSite', site: 'ulm', version: 1, ...POS });
  asDeveloper(fleet);
  for (let version = 2; version < 15; version += 1) {
    fleet.pos({ ...PAYMENT, command: ['pos', `${version}`] });
    fleet.run();
  }
  expect(fleet.key('ulm', 'planted')).toMatch(EARLIER);
});

test('a failing release neither scales, shares nor starts the version that it returns to', () => {
  const fleet = new Fleet('ulm');
  const send = (request: ClientRequest) => fleet.root.request(request);
  const refused = { error: { what: expect.stringMatching(EARLIER) } };
  const harmless = { replicas: 1, command: ['harmless'] };
  fleet.pos({ user: 'pi', replicas: 1 });
  fleet.run();
  asDeveloper(fleet);
  expect(fleet.pos({ ...harmless, replicas: 2 })).toMatch(EARLIER);
  expect(fleet.pos({ ...harmless, sharedWith: ['other'] })).toMatch(EARLIER);
  expect(fleet.pos({ command: ['harmless'], autoscale: { min: 4, max: 4, cpu: 50 } })).toMatch(
    EARLIER,
  );
  expect(fleet.pos(harmless)).toBe('changed');
  expect(send({ type: 'scaleService', name: 'pos', replicas: 2 })).toMatchObject(refused);
  fleet.run(60_000);
  expect(send({ type: 'scaleService', name: 'pos', replicas: 2 })).toMatchObject({ ok: true });

  const idle = asDeveloper(shops({ user: 'pi', replicas: 1 }));
  idle.root.request({ type: 'scaleService', name: 'pos', replicas: 0 });
  expect(idle.pos({ ...harmless, replicas: 'per-site' })).toMatch(EARLIER);

  const stopped = asDeveloper(shops(AS_PI));
  stopped.root.request({ type: 'stopService', name: 'pos' });
  expect(stopped.pos(harmless)).toBe('changed');
  expect(stopped.root.request({ type: 'startService', name: 'pos' })).toMatchObject(refused);
});

test.for([
  ['admin', { user: 'pi' }, false],
  ['admin', {}, true],
  ['developer', { user: 'pi' }, true],
] as const)('host-access/source-can-reapply: as %s, with %o', ([role, web, ok]) => {
  const fleet = new Fleet('ulm');
  fleet.apply('User', 'deployer', {});
  fleet.apply('RoleBinding', 'deployer', { role, users: ['deployer'] });
  const source = { repository: 'https://git.example.com/shop', user: 'deployer' };
  expect(fleet.apply('GitSource', 'shop', source)).toBe('created');
  for (const fields of [{ command: ['first'] }, web]) {
    fleet.root.request(applicationRequest('shop', { web: fields }));
    fleet.run();
  }
  const { root } = asDeveloper(fleet);
  const deletion = { type: 'deleteApplication', name: 'shop' } as const;
  const replacement = applicationRequest('shop', { web: { command: ['harmless'] } });
  expect(root.request({ type: 'rollbackApplication', name: 'shop', to: 1 })).toMatchObject({ ok });
  for (const request of [replacement, deletion])
    expect(root.request(request)).toMatchObject({ ok });
  if (ok) return;
  expect(root.request({ type: 'stopApplication', name: 'shop' })).toMatchObject({ ok: true });
  expect(fleet.delete('GitSource', 'shop')).toBe('deleted');
  expect(root.request(deletion)).toMatchObject({ ok: true });
});

test('a version on trial protects the configs of the version before it', () => {
  const fleet = shops();
  fleet.apply('Config', 'menu', { data: {} });
  fleet.pos({ ...AS_PI, configs: [{ name: 'menu' }] });
  fleet.run();
  asDeveloper(fleet).pos({ command: ['crash'] });
  expect(fleet.apply('Config', 'menu', { data: { BASH_ENV: 'planted' } })).toMatch(EARLIER);
  expect(fleet.delete('Config', 'menu')).toBe('deleted');
  fleet.run(); // the rollback drops the declaration, because its config is gone
  expect(fleet.key('ulm', 'planted')).toMatch(/^service pos requests host access/);
});

test('an application on trial protects the secret of a task that it has removed', () => {
  const fleet = shops({});
  fleet.root.request(applicationRequest('shop', { web: {}, 'Task/flash': AS_PI }));
  fleet.run();
  asDeveloper(fleet).root.request(applicationRequest('shop', { web: { command: ['two'] } }));
  expect(fleet.key('ulm', 'planted')).toMatch(EARLIER);
  fleet.run(120_000);
  expect(fleet.key('ulm', 'rotated')).toBe('changed');
});

test('a developer can replace the program of an application, but not yet its config', () => {
  const fleet = new Fleet('ulm');
  const release = (web: object, MODE = 'good') =>
    fleet.root.request(
      applicationRequest('shop', {
        'Config/menu': { data: { MODE } },
        web: { configs: [{ name: 'menu' }], ...web },
      }),
    );
  release({}, 'planted');
  fleet.run();
  release({ user: 'pi' });
  fleet.run();
  asDeveloper(fleet);
  const refused = { error: { code: 'forbidden' } };
  for (const program of ['crash', 'fixed'])
    expect(release({ command: [program] })).toMatchObject({ ok: true });
  expect(release({}, 'planted')).toMatchObject(refused);
  expect(fleet.root.request({ type: 'rollbackApplication', name: 'shop', to: 1 })).toMatchObject(
    refused,
  );
});

test.for([
  [{ user: 'pi' }, 'good'],
  [{}, 'earlier'],
] as const)('a failure leaves an outside reader with %o the %s config', ([fields, MODE]) => {
  const fleet = new Fleet('ulm');
  const release = (program: string, data: object) =>
    fleet.root.request(
      applicationRequest('shop', { 'Config/menu': { data }, web: { command: [program] } }),
    );
  release('one', { MODE: 'earlier' });
  fleet.run();
  release('crash', { MODE: 'good' });
  fleet.pos({ ...fields, configs: [{ name: 'shop-menu' }] });
  fleet.run(60_000);
  const sent = [...(fleet.root.told.get('ulm')?.values() ?? [])].map(({ spec }) => spec);
  expect(sent).toMatchObject([{ command: ['one'] }, { command: ['pos'], env: { MODE } }]);
});

test.for([
  [{ user: 'pi' }, 'good'],
  [{}, 'planted'],
] as const)('a failure leaves a site that is pinned to %o the %s secret', ([fields, KEY]) => {
  const fleet = new Fleet('ulm', 'graz');
  const release = (web: object, data: object) =>
    fleet.root.request(
      applicationRequest('shop', {
        'Secret/key': { data },
        web: { replicas: 'per-site', secrets: [{ name: 'key' }], ...web },
      }),
    );
  release({}, { KEY: 'planted' });
  fleet.run();
  release({ ...fields, command: ['crash'] }, { KEY: 'good' });
  const pin = { kind: 'Application', name: 'shop', site: 'ulm', version: 2 } as const;
  expect(fleet.root.request({ type: 'pinSite', ...pin })).toMatchObject({ ok: true });
  fleet.run(60_000);
  expect(JSON.stringify([...(fleet.root.told.get('graz') ?? [])])).not.toContain('crash');
  expect(JSON.stringify(fleet.root.core.state.resource('Secret', 'shop-key'))).toContain(KEY);
});

test('the same contents for another site or name count as a change', () => {
  const fleet = asDeveloper(shops(AS_PI));
  expect(fleet.key('ulm', 'key-ulm')).toBe('unchanged');
  const spec = { site: 'graz', data: { KEY: 'planted' } };
  expect(fleet.apply('Secret', 'own', spec)).toBe('created');
  expect(fleet.apply('Secret', 'own', { ...spec, provides: 'payment' })).toContain('host access');
  const moved = { provides: 'payment', site: 'graz', data: { KEY: 'key-ulm' } };
  expect(fleet.apply('Secret', 'payment-ulm', moved)).toContain('host access');
});

test("a site's secret can be withdrawn only after its service is deleted", () => {
  const fleet = asDeveloper(shops(AS_PI));
  expect(fleet.delete('Secret', 'payment-ulm')).toContain('host access');
  fleet.root.request({ type: 'deleteService', name: 'pos' });
  expect(fleet.delete('Secret', 'payment-ulm')).toBe('deleted');
});

const STEPS: readonly ((fleet: Fleet, at: number) => unknown)[] = [
  ...[{}, HELD].flatMap((rollout) =>
    ['pos', 'crash'].map(
      (program) => (fleet: Fleet, at: number) =>
        fleet.pos({ ...PAYMENT, ...rollout, command: [program, `${at}`] }),
    ),
  ),
  ...(['pause', 'resume', 'promote', 'skip', 'abort'] as const).map(
    (action) => (fleet: Fleet) => fleet.root.request({ type: 'steerRollout', action, ...POS }),
  ),
  ...(['stopService', 'startService', 'rollbackService', 'deleteService'] as const).map(
    (type) => (fleet: Fleet) => fleet.root.request({ type, name: 'pos' }),
  ),
  (fleet, at) => fleet.join(`new-${at}`),
  (fleet) => Object.assign(fleet, { offline: ['ulm'] }),
  (fleet) => fleet.reconnect(),
];

test('no random sequence sends a planted secret to a privileged version', () => {
  let planted = 0;
  for (let seed = 1; seed <= 20; seed += 1) {
    const random = new Prng(seed);
    const fleet = asDeveloper(shops(AS_PI));
    for (let at = 0; at < 10; at += 1) {
      pick(random, STEPS)(fleet, at);
      fleet.run(pick(random, [0, 1_000, 40_000]));
      const data = { KEY: `planted-${at}` };
      const effect = pick(random, [true, false])
        ? fleet.key('ulm', data.KEY)
        : fleet.apply('Secret', 'payment', { data });
      if (effect === 'changed') planted += 1;
      fleet.run(500);
      for (const assignments of fleet.root.told.values())
        for (const text of [...assignments.values()].map((one) => JSON.stringify(one)))
          if (text.includes('"user":"pi"')) expect(text, `seed ${seed}`).not.toContain('planted');
    }
  }
  expect(planted).toBeGreaterThan(0);
});
