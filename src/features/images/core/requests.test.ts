import { expect, test } from 'vitest';
import { serviceSpecSchema } from '../../../core/model/spec/service.ts';
import { TestOrchestrator } from '../../../core/orchestrator/testing/site.ts';
import { ImageTable, type ResolvedImage } from './image-table.ts';
import { findAssignedImages } from './image-uses.ts';
import { imageLimits } from './limits.ts';
import { normaliseImage } from './names.ts';

const digestOf = (version: number) => `sha256:${String(version).padStart(64, '0')}`;

function tag(root: TestOrchestrator, version: number, fields: Partial<ResolvedImage> = {}) {
  const image = {
    namespace: 'default',
    name: `till:${version}`,
    digest: digestOf(version),
    platforms: [],
    signedBy: [],
    ...fields,
  };
  return root.request({ type: 'tagImage', image });
}

function release(root: TestOrchestrator, version: number): void {
  tag(root, version);
  const spec = serviceSpecSchema.parse({
    runtime: 'container',
    image: `till:${version}`,
    imageDigest: digestOf(version),
    replicas: 0,
  });
  root.request({ type: 'applyService', name: 'till', labels: {}, spec });
}

const namesIn = (root: TestOrchestrator) =>
  root.core.state
    .part(ImageTable)
    .all()
    .map(({ name }) => name);

test('unused images expire, unless a stored version names them (images/keep-rollback-images)', () => {
  const root = new TestOrchestrator();
  release(root, 1);
  release(root, 2);
  tag(root, 3);
  tag(root, 4);
  root.request({ type: 'removeUnusedImages' });
  expect(namesIn(root)).toContain('till:3');
  root.pass(imageLimits.imageKeptMs);
  tag(root, 5);
  root.request({ type: 'removeUnusedImages' });
  expect(namesIn(root)).toEqual(['till:1', 'till:2', 'till:5']);
  root.node('idle');
  expect(findAssignedImages(root.core.state, 'idle')).toEqual([]);
});

test('the latest pushed images of a repository are kept', () => {
  const root = new TestOrchestrator();
  tag(root, 100, { name: 'other:1', pushedWith: [] });
  for (let version = 0; version <= imageLimits.unusedPushedImages; version++)
    tag(root, version, { pushedWith: [] });
  root.pass(imageLimits.imageKeptMs);
  tag(root, 101);
  root.request({ type: 'removeUnusedImages' });
  expect(namesIn(root).slice(0, 2)).toEqual(['other:1', 'till:1']);
});

test('a quota counts a shared layer once, and a deleted namespace leaves no images', () => {
  const root = new TestOrchestrator();
  const team = { kind: 'Namespace', name: 'blog' };
  root.request({ type: 'applyResource', ...team, labels: {}, spec: { quota: { disk: 100 } } });
  const push = (version: number) =>
    tag(root, version, {
      namespace: 'blog',
      platforms: [{ architecture: 'amd64', sizes: { base: 80, [version]: 10 } }],
    });
  expect([1, 2, 3].map(push)).toMatchObject([
    { ok: true },
    { ok: true },
    { error: { code: 'quota_exceeded' } },
  ]);
  root.request({ type: 'deleteResource', ...team });
  expect(namesIn(root)).toEqual([]);
});

test.each([
  ['index.docker.io/library/postgres', 'postgres:latest'],
  ['docker.io/shop/till:2', 'shop/till:2'],
  ['docker.io/shop.example/till:2', 'docker.io/shop.example/till:2'],
  ['localhost:5000/library/till', 'localhost:5000/library/till:latest'],
  [`till:2@${digestOf(1)}`, `till@${digestOf(1)}`],
])('%s is %s', (written, normal) => {
  expect(normaliseImage(written)).toBe(normal);
});
