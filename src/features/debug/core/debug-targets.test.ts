import { expect, test } from 'vitest';
import { must } from '../../../core/base/assert.ts';
import { serviceSpecSchema } from '../../../core/model/spec/service.ts';
import { accessIndexOf } from '../../../core/orchestrator/access/access-state.ts';
import { putBinding, putUser } from '../../../core/orchestrator/testing/access.ts';
import { TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';
import { chooseTarget, findForParent, findForUser } from './debug-targets.ts';
import type { DebugOrder } from './schema.ts';

const ORDER: DebugOrder = {
  instance: '',
  actor: 'ada',
  action: { type: 'exec', command: ['sh'], hasInput: false },
};

function enter({ core, nowMs }: TestOrchestrator, name: string, order: Partial<DebugOrder> = {}) {
  const candidates = findForUser(core.state, name, () => true);
  return chooseTarget(core.viewContext(nowMs), candidates, { ...ORDER, ...order });
}

function startRoot(spec: Record<string, unknown>, ...sites: string[]): TestOrchestrator {
  const root = new TestOrchestrator();
  for (const site of sites) root.cluster(site, ['box']);
  root.request(web(spec, 'pos'));
  root.converge(...sites);
  return root;
}

/** A one-box site that runs its parent's `pos` as the Linux user `pi`. */
function startSite(): TestOrchestrator {
  const site = new TestOrchestrator();
  site.node('box');
  const spec = { runtime: 'process', command: ['run'], user: 'pi', replicas: 'per-site' };
  site.fromParent({ id: 'pos-4', service: 'pos', spec: serviceSpecSchema.parse(spec) });
  site.converge('box');
  return site;
}

test('debug/no-arbitrary-site: the sites are listed, even if only one is online', () => {
  const root = startRoot({ replicas: 'per-site' }, 'ulm', 'graz');
  root.step({ type: 'childLinkClosed', child: 'graz' });
  expect(() => enter(root, 'pos')).toThrow(
    'choose one with --site: graz, ulm; or run it at each with --all-sites',
  );
  expect(() => enter(root, 'pos', { path: 'south' })).toThrow('south/graz, south/ulm');
  expect(enter(root, must(root.on('ulm')[0], 'an instance')).path).toBe('ulm');
  expect(() => enter(root, must(root.on('graz')[0], 'an instance'))).toThrow(
    'graz, which is offline',
  );
});

test('a service with one site, or with interchangeable instances, needs no --site', () => {
  expect(enter(startRoot({ replicas: 'per-site' }, 'ulm'), 'pos').path).toBe('ulm');
  expect(enter(startRoot({ replicas: 4 }, 'ulm', 'graz'), 'pos').instance).toMatch(/^pos-/);
});

test('host-access/allowed-or-permitted: the site checks the version that it runs', () => {
  // The root's version is irrelevant, because the site may have rolled it back.
  expect(enter(startRoot({ replicas: 'per-site', user: 'pi' }, 'ulm'), 'pos').path).toBe('ulm');
  const site = startSite();
  const fromRoot = (hostPermissions: string[]) =>
    chooseTarget(site.core.viewContext(site.nowMs), findForParent(site.core.state, 'pos-4'), {
      ...ORDER,
      hostPermissions,
      path: 'ulm',
    });
  expect(() => fromRoot(['host.mounts'])).toThrow('host access that ada may not grant');
  expect(fromRoot(['host.user']).path).toBe('ulm/box');
});

test("a site knows what its parent's namespaces allow their users", () => {
  const [root, site] = [new TestOrchestrator(), startSite()];
  const allow = (name: string, users: string[]) => {
    const spec = { allow: { users } };
    root.request({ type: 'applyResource', kind: 'Namespace', name, labels: {}, spec });
    const set = [...accessIndexOf(root.core.state).entriesFor('ulm')];
    site.core.state.access.applyOrders({ all: true, set, unset: [] });
    return set.filter(({ type }) => type === 'allowance').map((entry) => entry.name);
  };
  root.request(putUser('ada'));
  root.request(putBinding('ada', 'developer', { users: ['ada'], namespaces: ['default'] }));
  expect(allow('lab', ['pi'])).toEqual([]);
  expect(() => enter(site, 'pos')).toThrow('host access');
  expect(allow('default', ['pi'])).toEqual(['default']);
  expect(enter(site, 'pos').path).toBe('box');
  allow('default', []);
  expect(() => enter(site, 'pos')).toThrow('host access');
});
