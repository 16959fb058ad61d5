/**
 * host-access/allowed-or-permitted and host-access/stopping-is-allowed: the requests with which a
 * developer could get access to machines.
 */
import { expect, test } from 'vitest';
import { declaredTaskSchema, taskSpecSchema, workOf } from '../../../features/tasks/core/task.ts';
import { applicationRequest } from '../../../services/applications/core/testing/manifests.ts';
import { BUILT_IN_ROLES, type Permission } from '../../access/permissions.ts';
import type { Principal } from '../../access/principal.ts';
import type { HostAllowance } from '../../model/host-allowance.ts';
import type { ClientRequest } from '../../model/requests.ts';
import { serviceSpecSchema, variantsSpecSchema } from '../../model/spec/service.ts';
import { TestOrchestrator } from '../testing/site.ts';
import { refuseEntry, refuseHostAccess } from './host-requests.ts';

const PLAIN = { runtime: 'process', command: ['run'] };
const AS_PI = { ...PLAIN, user: 'pi' };
const ALLOW = { users: ['pi'], actions: true };

function developer(more: readonly Permission[] = [], namespace = 'shop'): Principal {
  const permissions = [...BUILT_IN_ROLES.developer, ...more];
  return { name: 'ada', grants: [{ permissions, namespaces: [namespace], level: 0 }] };
}

const resource = (kind: string, name: string, spec: unknown): ClientRequest => ({
  type: 'applyResource',
  labels: {},
  kind,
  name,
  spec,
});
const allow = (allowance: HostAllowance, name = 'shop') =>
  resource('Namespace', name, { allow: allowance });
const task = (name: string, spec: object) => resource('Task', name, declaredTaskSchema.parse(spec));
const service = (name: string, spec: object): ClientRequest => ({
  type: 'applyService',
  name,
  labels: {},
  spec: ('variants' in spec ? variantsSpecSchema : serviceSpecSchema).parse(spec),
});
const run = (name: string, spec?: object): ClientRequest => ({
  type: 'submitRuns',
  works: spec ? [workOf(taskSpecSchema.parse(spec))] : [],
  runs: [{ id: 'shop_run-1', name, work: spec && 0 }],
});

/** An administrator has declared programs that run as `pi`. `was.shop` did so in version 1. */
function startShop(): TestOrchestrator {
  const site = new TestOrchestrator();
  site.node('n1');
  for (const request of [
    allow({}),
    resource('Config', 'gpio.shop', { data: {} }),
    resource('Config', 'flash.shop', { data: {} }),
    resource('Secret', 'pin.shop', { text: '', digest: '', digests: {} }),
    service('gpio.shop', { ...AS_PI, configs: [{ name: 'gpio.shop' }] }),
    service('door.shop', { ...AS_PI, secrets: [{ name: 'pin.shop' }] }),
    service('was.shop', AS_PI),
    service('was.shop', PLAIN),
    applicationRequest('pins.shop', { web: AS_PI }),
    applicationRequest('old.shop', { web: AS_PI }),
    applicationRequest('old.shop', { web: PLAIN }),
    task('build.shop', PLAIN),
    task('test.shop', { ...PLAIN, after: ['build.shop'] }),
    task('flash.shop', { ...AS_PI, after: ['test.shop'], configs: [{ name: 'flash.shop' }] }),
  ])
    expect(site.request(request)).toMatchObject({ ok: true });
  return site;
}

const WITH_ACCESS: Record<string, ClientRequest> = {
  'a service': service('new.shop', AS_PI),
  'more replicas': { type: 'scaleService', name: 'gpio.shop', replicas: 2 },
  'a restart': { type: 'restartService', name: 'gpio.shop' },
  'a start': { type: 'startService', name: 'gpio.shop' },
  'a promotion': { type: 'steerRollout', action: 'promote', kind: 'Service', name: 'gpio.shop' },
  'a rollback': { type: 'rollbackService', name: 'was.shop', to: 1 },
  'a rollback by one': { type: 'rollbackService', name: 'was.shop' },
  'a member of an application': applicationRequest('new.shop', { web: PLAIN, io: AS_PI }),
  'a task of an application': applicationRequest('new.shop', { 'Task/io': AS_PI }),
  'a rollback of an application': { type: 'rollbackApplication', name: 'old.shop', to: 1 },
  'a rollback of an application by one': { type: 'rollbackApplication', name: 'old.shop' },
  'a restart of an application': { type: 'restartApplication', name: 'pins.shop' },
  'a start of an application': { type: 'startApplication', name: 'pins.shop' },
  'a migration': { type: 'migrateInstance', instance: 'shop_gpio-1' },
  'a config of a service': resource('Config', 'gpio.shop', { data: { LD_PRELOAD: 'x' } }),
  'a config of a task': resource('Config', 'flash.shop', { data: { LD_PRELOAD: 'x' } }),
  'a secret of a service': resource('Secret', 'pin.shop', {}),
  'a secret that replaces it at a site': resource('Secret', 'other.shop', {
    provides: 'pin.shop',
    site: 'ulm',
  }),
  'a config for nodes': resource('Config', 'motd.shop', { data: {}, nodes: { select: '' } }),
  'a secret for nodes': resource('Secret', 'key.shop', { data: {}, nodes: { select: '' } }),
  'a task': task('new.shop', AS_PI),
  'a task before another': task('build.shop', { ...PLAIN, schedule: { cron: '* * * * *' } }),
  'a run of a task': run('flash.shop'),
  'a run before a task': run('build.shop'),
  'a run with a program': run('new.shop', AS_PI),
  'a run on each node': run('new.shop', { ...PLAIN, parallel: 'per-node' }),
  'an allowance': allow(ALLOW),
};

test.for(Object.entries(WITH_ACCESS))(
  'host-access/allowed-or-permitted: %s needs a permission or an allowance',
  ([, request]) => {
    const site = startShop();
    const refusalFor = (sender: Principal) => refuseHostAccess(site.core.state, sender, request);
    const permissions = ['host.user', 'host.actions'] as const;
    site.request(allow(ALLOW, 'lab'));
    expect(refusalFor(developer())).toMatchObject({ code: 'forbidden' });
    expect(refusalFor(developer(permissions, 'lab'))).toMatchObject({ code: 'forbidden' });
    expect(refusalFor(developer(permissions))).toBeNull();
    site.request(allow(ALLOW));
    expect(refusalFor(developer())).toBeNull();
  },
);

const WITH_PROGRAM = Object.entries(WITH_ACCESS).filter(
  ([name]) => !/for nodes|allowance/.test(name),
);

test.for(WITH_PROGRAM)('host-access/meets-requirements: %s', ([, request]) => {
  const site = startShop();
  const refusalWith = (require: object) => {
    site.request(resource('Namespace', 'shop', { allow: ALLOW, require }));
    return refuseHostAccess(site.core.state, developer(), request)?.details[0]?.message;
  };
  expect(refusalWith({ runtimes: ['container'] })).toContain('process is not allowed');
  expect(refusalWith({ nodeLabels: { team: 'shop' } })).toContain('team=shop');
  expect(refusalWith({ runtimes: ['process'] })).toBeUndefined();
});

test('host-access/meets-requirements: a privileged user keeps control of older programs', () => {
  const site = startShop();
  site.request(
    resource('Namespace', 'shop', { allow: ALLOW, require: { runtimes: ['container'] } }),
  );
  const refusalOf = (request: ClientRequest) =>
    refuseHostAccess(site.core.state, developer(['host.privileged']), request);
  expect(refusalOf(resource('Secret', 'pin.shop', {}))).toBeNull();
  expect(refusalOf({ type: 'rollbackApplication', name: 'old.shop', to: 1 })).toBeNull();
  const variants = [
    { name: 'a', runtime: 'container', image: 'a' },
    { name: 'b', ...PLAIN },
  ];
  expect(refusalOf(service('new.shop', { variants }))).toMatchObject({ code: 'forbidden' });
});

test('host-access/stopping-is-allowed: a developer can stop, replace and delete such programs', () => {
  const { state } = startShop().core;
  for (const request of [
    { type: 'scaleService', name: 'gpio.shop', replicas: 0 },
    { type: 'stopService', name: 'gpio.shop' },
    { type: 'deleteService', name: 'gpio.shop' },
    { type: 'stopApplication', name: 'pins.shop' },
    { type: 'deleteApplication', name: 'pins.shop' },
    { type: 'deleteResource', kind: 'Task', name: 'flash.shop' },
    service('gpio.shop', PLAIN),
    resource('Config', 'unused.shop', { data: {} }),
  ] as const)
    expect(refuseHostAccess(state, developer(), request)).toBeNull();
});

test('host-access/allowed-or-permitted: entering an instance needs the access of that instance', () => {
  const site = startShop();
  const enter = (id: string) => refuseEntry(site.core.state, { name: 'ada', permitted: [] }, id);
  expect(enter('shop_gpio-1')).toEqual({
    code: 'forbidden',
    what: 'instance shop_gpio-1 requests host access that ada may not grant',
    details: [
      { field: '', message: 'the user pi needs host.user, or allow.users in the namespace' },
    ],
  });
  site.request(allow(ALLOW));
  expect(enter('shop_gpio-1')).toBeNull();
  site.fromParent({
    id: 'shop_gpio-7',
    service: 'gpio.shop',
    spec: serviceSpecSchema.parse(AS_PI),
  });
  const [copy] = site.core.state.instancesOf('parent:gpio.shop');
  expect(enter(copy?.id ?? '')).toMatchObject({ code: 'forbidden' });
});
