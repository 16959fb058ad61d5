import { beforeEach, describe, expect, test } from 'vitest';
import {
  assignedTargets,
  findUsedService,
} from '../../../services/connections/core/used-services.ts';
import { must } from '../../base/assert.ts';
import { kindNamed } from '../../kinds/registry.ts';
import { resolveNames } from '../../kinds/resolve-names.ts';
import type { ServiceSpec } from '../../model/spec/service.ts';
import { TestOrchestrator } from '../testing/site.ts';

let site: TestOrchestrator;
beforeEach(() => {
  site = new TestOrchestrator();
  for (const name of ['shop', 'blog']) apply('Namespace', name, {});
});

/** As the API does it. */
function apply(kindName: string, name: string, spec: object) {
  const kind = must(kindNamed(kindName), kindName);
  const manifest = { apiVersion: 'tendril/v1', kind: kindName, metadata: { name }, spec };
  const resolved = resolveNames(kind.schema.parse(manifest), 'default');
  const resource = must(resolved.ok ? resolved.value : null, 'a valid resource');
  return site.request(kind.applyRequest({ ...resource.metadata, spec: resource.spec }));
}
const service = (name: string, more: object = {}) =>
  apply('Service', name, { runtime: 'process', command: ['run'], ...more });
const remove = (kind: string, name: string) => site.request({ type: 'deleteResource', kind, name });
const refusal = (what: string) => ({ ok: false, error: { what: expect.stringContaining(what) } });
const BLOB = { sha256: 'a'.repeat(64), bytes: 1 };

function specOf(name: string): ServiceSpec {
  const { generation, specs } = must(site.core.state.services.get(name), name);
  return must(specs.get(generation), 'a spec');
}

/** Whether the instance of `user` on n1 finds the service. */
function finds(user: string, used: string): boolean {
  const instance = site.core.state.instancesOf(user)[0]?.id;
  const context = site.core.viewContext(site.nowMs);
  try {
    return findUsedService(context, { child: 'n1', instance, service: used }) !== null;
  } catch (error) {
    expect(error).toMatchObject({ code: 'not_found' });
    return false;
  }
}

describe('namespaces/must-exist', () => {
  test('nothing is declared in a namespace that does not exist', () => {
    const missing = { ok: false, error: { code: 'namespace_missing', what: 'wiki' } };
    expect(service('web.wiki')).toMatchObject(missing);
    expect(apply('Config', 'web.wiki', { data: {} })).toMatchObject(missing);
    const objects = [{ key: 'wiki:a', ...BLOB }];
    expect(site.request({ type: 'setObjects', objects })).toMatchObject(missing);
    const runs = [{ id: 'wiki_a', name: 'a.wiki' }];
    expect(site.request({ type: 'submitRuns', runs, works: [] })).toMatchObject(missing);
  });

  test('only an empty namespace can be deleted, and never default', () => {
    apply('Config', 'web.shop', { data: {} });
    site.request({ type: 'setObjects', objects: [{ key: 'shop:a', ...BLOB }] });
    expect(remove('Namespace', 'shop')).toMatchObject(refusal('shop has config web, object a'));
    expect(remove('Namespace', 'blog')).toMatchObject({ ok: true });
    expect(remove('Namespace', 'default')).toMatchObject(refusal('cannot be deleted'));
  });
});

test('two teams have services of the same name on one node, with their own configs and volumes', () => {
  site.node('n1');
  for (const team of ['shop', 'blog']) {
    apply('Config', `web.${team}`, { data: { TEAM: team } });
    service(`web.${team}`, { configs: [{ name: 'web' }], volumes: [{ name: 'a', path: 'a' }] });
  }
  const told = [...must(site.told.get('n1'), 'assignments').values()];
  expect(told.map(({ id, spec }) => [id, spec.env.TEAM])).toEqual([
    ['shop_web-1', 'shop'],
    ['blog_web-2', 'blog'],
  ]);
  expect(site.core.state.volumes.all().map(({ owner }) => owner)).toEqual(['web.shop', 'web.blog']);
});

test('a service does not get the config of default in the place of its own', () => {
  apply('Config', 'web', { data: {} });
  expect(service('web.shop', { configs: [{ name: 'web' }] })).toMatchObject(refusal('web.shop'));
});

describe('namespaces/owner-shares', () => {
  const uses = [{ service: 'db.shop' }];

  test('a service is used only while it is shared, also after a rollback', () => {
    site.node('n1');
    const unknown = service('web.blog', { uses });
    service('db.shop');
    expect(service('web.blog', { uses })).toEqual(unknown);
    expect(unknown).toMatchObject(
      refusal('not shared: service db.shop with sharedWith: [blog]; check the name, and ask'),
    );

    service('db.shop', { sharedWith: ['blog'] });
    expect(site.core.state.services.get('db.shop')?.generation).toBe(1);
    service('web.blog', { uses });
    expect(finds('web.blog', 'db.shop')).toBe(true);

    service('db.shop', { command: ['next'] });
    expect(finds('web.blog', 'db.shop')).toBe(false);
    const rollback = site.request({ type: 'rollbackService', name: 'db.shop', to: 1 });
    expect(rollback).toMatchObject({ ok: true, value: { effect: 'changed' } });
    expect(finds('web.blog', 'db.shop')).toBe(false);
  });

  test('a service loses an artifact that is shared no longer, also after a rollback', () => {
    const artifacts = [{ name: 'model.shop', path: 'model' }];
    apply('Artifact', 'model.shop', BLOB);
    expect(service('web.blog', { artifacts })).toMatchObject(refusal('sharedWith: [blog]'));
    apply('Artifact', 'model.shop', { ...BLOB, sharedWith: ['blog'] });
    service('web.blog', { artifacts });
    expect(specOf('web.blog').blobs).toEqual([{ ...artifacts[0], ...BLOB, folder: false }]);

    apply('Artifact', 'model.shop', BLOB);
    expect(specOf('web.blog').blobs).toBeUndefined();
    site.request({ type: 'rollbackService', name: 'web.blog', to: 1 });
    expect(specOf('web.blog').blobs).toBeUndefined();
    expect(remove('Artifact', 'model.shop')).toMatchObject({ ok: true });
  });

  test('a run gets an object only while it is shared, and new contents stay shared', () => {
    const set = (more: object) =>
      site.request({ type: 'setObjects', objects: [{ key: 'shop:a', ...BLOB, ...more }] });
    const inputs = [{ object: 'shop:a', path: 'a' }];
    const declare = () => apply('Task', 'sum.blog', { runtime: 'process', command: ['a'], inputs });
    const run = (id: string) =>
      site.request({ type: 'submitRuns', works: [], runs: [{ id, name: 'sum.blog' }] });
    set({});
    expect(declare()).toMatchObject(refusal('object shop:a that is shared with blog'));
    set({ sharedWith: ['blog'] });
    set({ sha256: 'b'.repeat(64) });
    declare();
    expect(run('blog_one')).toMatchObject({ ok: true });
    set({ sharedWith: [] });
    expect(run('blog_two')).toMatchObject(refusal('needs the object shop:a'));
  });
});

describe('a cluster and its parent', () => {
  const ofParent = (id: string, name: string, more: object = {}) => ({
    id,
    service: name,
    spec: { ...specOf('template.shop'), ...more },
  });
  beforeEach(() => {
    site.node('n1');
    service('template.shop', { replicas: 0 });
  });

  test("a namespace of the cluster does not reach the parent's one of the same name", () => {
    site.fromParent(ofParent('shop_db-7', 'db.shop'));
    service('web.shop', { uses: [{ service: 'db' }] });
    service('web', { uses: [{ service: 'db' }] });
    expect([finds('web.shop', 'db.shop'), finds('web', 'db')]).toEqual([false, true]);
  });

  test('a cluster gets only services of default for its own instances', () => {
    site.cluster('milan', ['m1']);
    service('db.shop', { sharedWith: ['default'] });
    const use = { child: 'milan', service: 'db.shop' };
    expect(() => findUsedService(site.core.viewContext(site.nowMs), use)).toThrow('db.shop');
  });

  test('a cluster that is cut off knows with whom the parent shares a service', () => {
    site.fromParent(ofParent('shop_db-7', 'db.shop', { sharedWith: ['blog'] }));
    const targets = (user: string) => assignedTargets(site.core.state, user, 'db.shop').length;
    expect(['shop_web-1', 'blog_web-2', 'wiki_web-3'].map(targets)).toEqual([1, 1, 0]);
  });
});

test('a team cannot publish the port or the host of another team', () => {
  const publish = (name: string, port: object) => service(name, { ports: [{}], publish: [port] });
  publish('web.shop', { port: 443, host: 'shop.example.org' });
  expect(publish('web.blog', { port: 443, host: 'shop.example.org' })).toMatchObject(
    refusal('another namespace publishes shop.example.org:443'),
  );
  expect(publish('web.blog', { port: 443 })).toMatchObject(refusal('port 443'));
  expect(publish('web.blog', { port: 443, host: 'blog.example.org' })).toMatchObject({ ok: true });
  expect(publish('api.blog', { port: 443, at: ['milan'] })).toMatchObject({ ok: true });
});
