import { describe, expect, test } from 'vitest';
import type { ConnectionScope, ServiceTarget } from '../../../core/model/messages/connections.ts';
import { serviceSpecSchema } from '../../../core/model/spec/service.ts';
import { reportOf, TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';
import { checkLocalInstance, findUsedService, readyForUsers, targetsFor } from './used-services.ts';

const endpoints = [{ name: 'http', address: '192.0.2.1', port: 5_432 }];
const contextOf = (site: TestOrchestrator) => site.core.viewContext(site.nowMs);
const idOn = (site: TestOrchestrator, child: string, service: string) =>
  site.on(child).find((id) => id.startsWith(service)) ?? expect.fail(`${service} on ${child}`);
const specOf = (spec: object) =>
  serviceSpecSchema.parse({ runtime: 'process', command: ['x'], ...spec });

function setDatabase(site: TestOrchestrator, state: 'RUNNING' | 'FAILED', ...children: string[]) {
  for (const child of children)
    site.report(child, [{ ...reportOf(idOn(site, child, 'db'), state), endpoints }]);
}

/** The ids of the instances of `db` that the till on this child may reach. */
function reachedFrom(site: TestOrchestrator, child: string, above: ServiceTarget[] = []) {
  const context = contextOf(site);
  const use = { child, instance: idOn(site, child, 'pos'), service: 'db' };
  const found = findUsedService(context, use);
  const targets = targetsFor(context, use, found, above);
  if (targets.length === 0) checkLocalInstance(context, use, found);
  return targets.map(({ id }) => id);
}

/** A root with the node `hq` and the sites `ulm` and `graz`. */
function chain(db: object, scope?: ConnectionScope): TestOrchestrator {
  const root = new TestOrchestrator();
  root.node('hq');
  for (const name of ['ulm', 'graz']) root.cluster(name, [`${name}-1`]);
  root.request(web({ ports: [{}], ...db }, 'db'));
  root.request(web({ replicas: 'per-site', uses: [{ service: 'db', scope }] }, 'pos'));
  return root;
}

describe.each(['per-site', 'per-node'])(
  'connections/stay-in-site: with replicas %s',
  (replicas) => {
    test("a site and the root's own nodes reach only their own instance", () => {
      const root = chain({ replicas });
      setDatabase(root, 'RUNNING', 'hq', 'ulm', 'graz');
      for (const child of ['hq', 'ulm'])
        expect(reachedFrom(root, child)).toEqual([idOn(root, child, 'db')]);
      setDatabase(root, 'FAILED', 'hq');
      expect(() => reachedFrom(root, 'hq')).toThrow('stay within site');
    });

    test('a site without any instance is refused, and cannot claim another scope', () => {
      const root = chain({ replicas, placement: { cluster: 'graz' } });
      setDatabase(root, 'RUNNING', 'graz');
      expect(() => reachedFrom(root, 'ulm')).toThrow('connections to db stay within ulm');
      const use = { child: 'ulm', instance: idOn(root, 'ulm', 'pos'), service: 'db' };
      expect(findUsedService(contextOf(root), { ...use, scope: 'anywhere' }).instances).toEqual([]);
    });

    test('scope: anywhere reaches other sites', () => {
      const root = chain({ replicas }, 'anywhere');
      setDatabase(root, 'RUNNING', 'graz');
      expect(reachedFrom(root, 'ulm')).toEqual([idOn(root, 'graz', 'db')]);
    });

    test('a region keeps its sites and its own nodes apart, without its parent', () => {
      const region = new TestOrchestrator({ name: 'south' });
      region.node('office');
      for (const name of ['ulm', 'graz']) region.cluster(name, [`${name}-1`]);
      region.fromParent(
        { id: 'db-1', service: 'db', spec: specOf({ replicas, ports: [{}] }) },
        { id: 'pos-2', service: 'pos', spec: specOf({ replicas, uses: [{ service: 'db' }] }) },
      );
      setDatabase(region, 'RUNNING', 'graz');
      expect(reachedFrom(region, 'ulm')).toEqual([idOn(region, 'ulm', 'db')]);
      const outdated = [{ id: 'db-9', isHere: false }];
      expect(() => reachedFrom(region, 'office', outdated)).toThrow('stay within south');
      setDatabase(region, 'RUNNING', 'office');
      expect(reachedFrom(region, 'office')).toEqual([idOn(region, 'office', 'db')]);
    });

    test('DNS names only instances and ports of the own site', () => {
      const root = chain({ replicas, publish: [{ at: ['graz'], port: 80 }] });
      setDatabase(root, 'RUNNING', 'graz');
      root.report('graz', [], [], { publishedAt: [{ at: '', address: '192.0.2.7' }] });
      const directory = () => root.core.directoryOf('db', root.nowMs);
      expect(directory()).toMatchObject({ destinations: [], staysInSite: true });
      expect(directory()?.published).toBeUndefined();
      setDatabase(root, 'RUNNING', 'hq');
      expect(directory()?.destinations).toMatchObject([{ instance: idOn(root, 'hq', 'db') }]);
    });
  },
);

describe('connections/stay-in-site: a published port', () => {
  const users = (root: TestOrchestrator, child: string | null) =>
    readyForUsers(contextOf(root), 'db', child).map((one) => one.child);
  const publishing = (scope: ConnectionScope) => {
    const publish = [{ at: ['site', 'ulm'], port: 80, scope }];
    const root = chain({ replicas: 'per-site', placement: { cluster: 'graz' }, publish });
    setDatabase(root, 'RUNNING', 'graz');
    return root;
  };

  test('leads to no other site, and the service says so', () => {
    const root = publishing(undefined);
    const { published } = contextOf(root);
    expect([users(root, 'ulm'), users(root, null)]).toEqual([[], []]);
    expect(published.portsOf('ulm')).toMatchObject([{ staysInSite: true }]);
    expect(published.problemOf('db')).toContain('port 80 at site has no instance');
  });

  test('leads to other sites with scope: anywhere', () => {
    const root = publishing('anywhere');
    expect([users(root, 'ulm'), users(root, null)]).toEqual([['graz'], ['graz']]);
    expect(contextOf(root).published.problemOf('db')).toBe('');
  });

  test('of an orchestrator without nodes leads to the sites below it', () => {
    const root = new TestOrchestrator();
    root.cluster('graz', ['graz-1']);
    root.request(web({ replicas: 'per-site', ports: [{}], publish: [{ port: 80 }] }, 'db'));
    setDatabase(root, 'RUNNING', 'graz');
    expect(users(root, null)).toEqual(['graz']);
    expect(root.core.directoryOf('db', root.nowMs)?.destinations).toHaveLength(1);
  });
});
