import { expect, test } from 'vitest';
import { assert } from '../../../core/base/assert.ts';
import { packProject } from './pack-project.ts';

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
