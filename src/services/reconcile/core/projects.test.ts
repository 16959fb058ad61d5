/** Compose projects that use the same names (reconcile/isolated-projects). */
import { expect, test } from 'vitest';
import type { ClientRequest } from '../../../core/model/requests.ts';
import { PROJECT_LABEL } from '../../../core/model/spec/project.ts';
import { serviceSpecSchema } from '../../../core/model/spec/service.ts';
import { TestOrchestrator } from '../../../core/orchestrator/testing/site.ts';

const labelsOf = (project: string | null) => (project ? { [PROJECT_LABEL]: project } : {});
const withVolume = (name: string) => ({ volumes: [{ name, path: name }] });

function db(project: string | null, more: object = {}): ClientRequest {
  const spec = serviceSpecSchema.parse({ runtime: 'process', command: ['db'], ...more });
  return { type: 'applyService', name: 'db', labels: labelsOf(project), spec };
}

function config(project: string): ClientRequest {
  const spec = { data: { name: project } };
  return { type: 'applyResource', kind: 'Config', name: 'motd', labels: labelsOf(project), spec };
}

function siteWith(...requests: readonly ClientRequest[]): TestOrchestrator {
  const site = new TestOrchestrator();
  site.node('n1');
  for (const request of requests) {
    expect(site.request(request)).toMatchObject({ ok: true });
    site.converge('n1');
  }
  return site;
}

const DELETE = { type: 'deleteService', name: 'db' } as const;
const conflict = (what: string) => ({ error: { code: 'other_project', what } });

test.each([
  ['shop', 'project shop'],
  [null, 'no project'],
])('a project neither replaces nor deletes a service of %s', (owner, said) => {
  const site = siteWith(db(owner));
  const refusal = conflict(`service db belongs to ${said}, not to project blog`);
  expect(site.request(db('blog', { command: ['other'] }))).toMatchObject(refusal);
  expect(site.request({ ...DELETE, project: 'blog' })).toMatchObject(refusal);
  expect(site.on('n1')).toEqual(['db-1']);
});

test('a project changes and deletes its own service, and so does a plain request', () => {
  siteWith(db('shop'), db('shop', { command: ['new'] }), { ...DELETE, project: 'shop' });
  siteWith(db('shop'), db(null), DELETE);
});

test('a project does not change, delete or use the config of another one', () => {
  const site = siteWith(config('shop'));
  const refusal = conflict('config motd belongs to project shop, not to project blog');
  const deletion = { type: 'deleteResource', kind: 'Config', name: 'motd' } as const;
  expect(site.request(config('blog'))).toMatchObject(refusal);
  expect(site.request({ ...deletion, project: 'blog' })).toMatchObject(refusal);
  expect(site.request(db('blog', { configs: [{ name: 'motd' }] }))).toMatchObject(refusal);
});

test('a retained volume stays with its project until it is deleted', () => {
  const site = siteWith(db('shop', withVolume('data')), DELETE);
  const refusal = conflict('volume db/data has data of project shop, not of project blog');
  expect(site.request(db('blog', withVolume('data')))).toMatchObject(refusal);
  // Using the name of the service for a while does not make the volume its own.
  expect(site.request(db('blog', withVolume('posts')))).toMatchObject({ ok: true });
  expect(site.request(db('blog', withVolume('data')))).toMatchObject(refusal);
  site.request(DELETE);
  site.converge('n1');
  expect(site.request(db('blog', withVolume('data')))).toMatchObject(refusal);
  site.request({ type: 'deleteVolume', owner: 'db', name: 'data', child: 'n1' });
  expect(site.request(db('blog', withVolume('data')))).toMatchObject({ ok: true });
  siteWith(db('shop', withVolume('data')), DELETE, db('shop', withVolume('data')));
});

test('a container does not inherit the volume of another project through its VOLUME', () => {
  const site = siteWith(db('shop', withVolume('data')), DELETE);
  expect(site.request(db('blog', { runtime: 'container', image: 'postgres' }))).toMatchObject(
    conflict('volume db/data has data of project shop, not of project blog'),
  );
});
