/** `tendril plan` with real processes, a real engine and a real registry. */
import { randomBytes } from 'node:crypto';
import { mkdir, readdir, stat, writeFile } from 'node:fs/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { planResponseSchema } from '../../../src/features/plans/api/schemas.ts';
import { Distribution } from '../../rig/distribution.ts';
import { containerService, ImageSite, manifestOf, succeeds } from '../../rig/image-site.ts';

const rig = new ImageSite();
let registry: Distribution;
let firstBytes = 0;

beforeAll(async () => {
  registry = await Distribution.start();
  const first = await rig.image('one');
  for (const layer of first.layers) firstBytes += (await stat(layer)).size;
  await registry.push('till:1', first);
  // Half of it compresses, so the size in the manifest would be too small.
  const data = Buffer.concat([randomBytes(100_000), Buffer.alloc(100_000)]);
  await registry.push('till:2', await rig.image('two', data));
});
afterAll(() => registry?.stop());

async function plan(...words: string[]) {
  const { exitCode, stderr, stdout } = await rig.cli('plan', '-o', 'json', ...words);
  expect(stdout, stderr).not.toBe('');
  const { preview: _, ...response } = JSON.parse(stdout);
  return { exitCode, ...planResponseSchema.parse(response) };
}

/** The audit trails, the images and the blobs of all machines. */
async function traces() {
  const audits = ['root', 'ulm'].map((name) =>
    succeeds(rig.site.cli('--context', name, 'audit', 'list', '-o', 'json')),
  );
  const files = await readdir(rig.site.directory, { recursive: true });
  return [
    await Promise.all(audits),
    await rig.images(),
    files.filter((one) => /blobs\/.*\w{64}|image-downloads/.test(one)),
  ];
}

function till(tag: number, fields: object = {}) {
  const volumes = [{ name: 'data', path: '/var/data' }];
  return [
    manifestOf('Secret', 'key', { data: { KEY: 'tiger' } }),
    containerService('till', `${registry.host}/till:${tag}`, {
      replicas: 'per-site',
      secrets: [{ name: 'key' }],
      volumes,
      ...fields,
    }),
  ];
}

/** Allows for headers, and for the whole blocks in which the entries of a folder are counted. */
function expectAbout(bytes: number | null | undefined, least: number): void {
  expect(bytes).toBeGreaterThanOrEqual(least);
  expect(bytes).toBeLessThan(least + 4 * 4_096);
}

test('predicts a first deployment and its download, and changes nothing', async () => {
  const before = await traces();
  const first = await plan('-f', await rig.file(...till(1)));
  expect(first).toMatchObject({
    exitCode: 0,
    resources: [{ effect: 'created' }, { effect: 'created' }],
    sites: [{ name: 'ulm', changes: [{ service: 'till', action: 'start', count: 1 }] }],
  });
  expectAbout(first.sites[0]?.downloadBytes, firstBytes);
  expect(await traces()).toEqual(before);
  await succeeds(rig.apply(...till(1)));
  expect(await plan('-f', await rig.file(...till(1)))).toMatchObject({ exitCode: 0, sites: [] });
});

test('counts only the layers that the site lacks', async () => {
  const { sites } = await plan('-f', await rig.file(...till(2)));
  expect(sites).toMatchObject([{ changes: [{ action: 'restart', count: 1 }] }]);
  expectAbout(sites[0]?.downloadBytes, 200_000);
  await rig.runs('till', 'one');
});

test('exits with 1 for a missing value, and refuses what apply refuses', async () => {
  const env = { VAT: `\${site.values.VAT}` };
  const lacking = await rig.cli('plan', '-f', await rig.file(...till(1, { env })));
  expect(lacking.stdout).toContain('skipped      till: lacks the value VAT');
  expect(lacking.exitCode).toBe(1);
  const huge = await rig.file(...till(1, { resources: { memory: '900Gi' } }));
  const refused = await rig.cli('plan', '-f', huge);
  expect(refused.exitCode).toBe(4);
  expect(refused.stderr).toBe((await rig.cli('apply', '-f', huge)).stderr);
});

test('plans a per-site Compose project with a folder, and a change of its values', async () => {
  await mkdir(rig.path('shop/prices'), { recursive: true });
  await writeFile(rig.path('shop/prices/list'), randomBytes(2_000_000));
  const web = {
    image: `${registry.host}/till:1`,
    command: ['sleep', `\${PAUSE:-100000}`],
    stop_grace_period: '1s',
    volumes: ['./prices:/prices:ro'],
  };
  await writeFile(rig.path('shop/compose.yaml'), JSON.stringify({ services: { web } }));
  await succeeds(rig.apply(manifestOf('Site', 'ulm', {})));
  const words = ['-f', rig.path('shop/compose.yaml'), '--per-site'];
  const before = await traces();
  const { sites } = await plan(...words);
  expect(sites).toMatchObject([{ changes: [{ service: 'shop-web', action: 'start' }] }]);
  expectAbout(sites[0]?.downloadBytes, 2_000_000);
  expect(await traces()).toEqual(before);
  await succeeds(rig.cli('apply', '--wait', ...words));
  const values = await rig.file(manifestOf('Site', 'ulm', { values: { PAUSE: '200000' } }));
  expect((await plan('-f', values)).sites).toMatchObject([
    { changes: [{ service: 'shop-web', action: 'restart' }], downloadBytes: 0 },
  ]);
});

test('shows the data on a lost node, and an offline site as unknown', async () => {
  const [node] = (await rig.site.api('ulm').nodes()).items;
  const lost = await rig.cli('plan', '--lose', `ulm/${node?.name}`);
  expect(lost.stdout).toContain(`till: has volumes on ${node?.name}: data`);
  expect(lost.exitCode).toBe(1);
  expect((await rig.cli('plan', '--lose', 'ulm/nowhere')).exitCode).toBe(3);
  await rig.site.cluster('ulm').stop();
  const file = await rig.file(...till(2));
  expect(await plan('-f', file)).toMatchObject({
    exitCode: 0,
    sites: [{ name: 'ulm', unknown: 'offline' }],
  });
  expect((await plan('-f', file, '--strict')).exitCode).toBe(1);
  expect((await rig.cli('plan', '--lose', 'ulm/nowhere')).stderr).toContain('ulm is offline');
  await rig.site.cluster('ulm').start();
});
