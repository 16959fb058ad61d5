import { expect, test } from 'vitest';
import { assert, must } from '../../../core/base/assert.ts';
import type { ProjectSource } from '../../../services/applications/core/project-source.ts';
import { runConversionJob } from './conversion-job.ts';
import { packProject } from './pack-project.ts';
import { packShop } from './testing/per-site.ts';

test.each([
  { extra_hosts: ['printer:$PRINTER'] },
  { dns: ['$DNS'], mem_limit: '$MEMORY', ports: ['$ADDRESS:5432:5432'] },
  { image: '$REGISTRY/postgres@sha256:$DIGEST' },
  { 'x-tendril': { backup: { schedule: '$CRON', keep: '$KEEP' } } },
])('the survey has the volumes of a service with %j', (fields) => {
  const db = { image: 'postgres:16', volumes: ['data:/data'], ...fields };
  const packed = packProject({
    tree: null,
    files: [
      { path: 'compose.yaml', text: JSON.stringify({ services: { db }, volumes: { data: {} } }) },
    ],
    variables: { shell: {} },
    folderName: 'shop',
    target: { isPerSite: true },
  });
  assert(packed.ok, 'the project is valid');
  expect(packed.value.manifests).toMatchObject([
    { resource: { spec: { volumes: [{ name: 'data', path: '/data' }] } } },
  ]);
});

test("the project's backup settings may require a site's value", () => {
  const text = `
    x-tendril: { perSite: true, backup: { schedule: "\${CRON:?}" } }
    services: { db: { image: postgres:16 } }`;
  const files = [{ path: 'compose.yaml', text }];
  const packed = packProject({ tree: null, files, variables: { shell: {} }, folderName: 'shop' });
  expect(packed).toMatchObject({ ok: true, value: { isPerSite: true } });
});

test('a project that was stored without a revision is converted as it was then', () => {
  const text = `
services:
  order_db: { image: a, user: "7", read_only: true, volumes: ["./conf:/conf:ro"] }`;
  const { revision, ...stored } = must(
    packShop(text, { entries: { conf: 'a' } }).spec.source,
    'it',
  );
  const specOf = (source: ProjectSource) => {
    const { outcome } = runConversionJob({ source, variables: { site: {} } });
    return outcome.ok && outcome.value.manifests[0]?.resource.spec;
  };
  const earlier = specOf(stored);
  expect(earlier).toMatchObject({
    files: [],
    artifacts: [{ path: '/conf', mode: 0o644 }],
    networks: [{ aliases: ['order_db', 'shop-order-db-1'] }],
  });
  expect(earlier).not.toHaveProperty('artifacts.0.uid');
  expect(specOf({ ...stored, revision })).toMatchObject({
    files: [{ path: '/conf', uid: 7, readOnly: true }],
    networks: [{ aliases: expect.arrayContaining(['order_db.shop_default']) }],
  });
});
