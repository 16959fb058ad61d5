import { expect, test } from 'vitest';
import { assert } from '../../../core/base/assert.ts';
import type { SitePatch } from '../../../core/model/spec/site-table-schema.ts';
import { TestOrchestrator } from '../../../core/orchestrator/testing/site.ts';
import { childView } from '../../../core/orchestrator/views/views.ts';
import { refuseHeldPorts } from './held-ports.ts';
import { isServiceMember } from './member-requests.ts';
import { applicationRequest } from './testing/manifests.ts';

const WEB = { ports: [{ hostPort: 8080 }] };

function refusalAt(
  site: TestOrchestrator,
  name: string,
  specs: Record<string, object>,
  patches: Record<string, SitePatch> = {},
) {
  const plain = applicationRequest(name, specs);
  assert(plain.type === 'applyApplication', 'the request applies an application');
  const sitePatches = Object.entries(patches).map(([path, patch]) => ({
    paths: [path],
    patch: JSON.stringify(patch),
  }));
  const members = plain.members
    .filter(isServiceMember)
    .map((one) => ({ ...one, spec: { ...one.spec, sitePatches } }));
  const request = { ...plain, members };
  const { state } = site.core;
  const context = site.core.viewContext(site.nowMs);
  const children = () => [...state.children.keys()].map((child) => childView(child, context));
  return refuseHeldPorts(state, request, children)?.what;
}

test('a port is refused only while every possible node has it in use', () => {
  const site = new TestOrchestrator();
  site.node('n1', { tier: 'shop' });
  site.request(applicationRequest('shop', { web: WEB }));
  site.converge('n1');
  const refusal = 'blog-web needs host port 8080/tcp, which service shop-web holds on n1';
  expect(refusalAt(site, 'blog', { web: WEB })).toBe(refusal);
  expect(refusalAt(site, 'blog.team', { web: WEB })).toContain('which another service holds');
  expect(refusalAt(site, 'shop', { renamed: WEB })).toBeUndefined();
  site.node('n2');
  expect(refusalAt(site, 'blog', { web: WEB })).toBeUndefined();
  const placement = { labels: { tier: 'shop' } };
  expect(refusalAt(site, 'blog', { web: { ...WEB, placement } })).toBe(refusal);
});

test.each([
  [['box'], true],
  [['box', 'spare'], false],
])('at a site with the nodes %j, a held port is refused: %s', (nodes, isRefused) => {
  const site = new TestOrchestrator();
  site.cluster('ulm', nodes);
  const members = { web: { ...WEB, replicas: 'per-site' } };
  site.request(applicationRequest('shop', members));
  site.converge('ulm');
  expect(refusalAt(site, 'blog', members) !== undefined).toBe(isRefused);
});

test('a per-site project is judged by its selected sites, with the ports that it has there', () => {
  const site = new TestOrchestrator();
  site.cluster('ulm', ['box']);
  const members = { web: { ...WEB, replicas: 'per-site' } };
  site.request(applicationRequest('shop', members));
  site.converge('ulm');
  const ports = [{ hostPort: 8081, protocol: 'tcp' }];
  expect(refusalAt(site, 'blog', members, { ulm: { fields: { ports } } })).toBeUndefined();
  site.cluster('graz', ['till']);
  const shop = applicationRequest('till', { web: { ports, placement: { site: 'ulm' } } });
  site.request(shop);
  site.converge('ulm');
  const other = { web: { ports, replicas: 'per-site' } };
  expect(refusalAt(site, 'blog', other)).toBeUndefined();
  expect(refusalAt(site, 'blog', other, { ulm: {}, '': { isExcluded: true } })).toContain(
    'till-web holds on ulm',
  );
});
