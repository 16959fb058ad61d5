/** A custom kind on a real root, with the controller of examples/banners. */
import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { cp, mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { createClient } from '../../../src/cli/api/typed-client.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { root } from '../../tidy/source-files.ts';

vi.setConfig({ testTimeout: 600_000, hookTimeout: 300_000 });

const WAIT_MS = 60_000;
let edge: Deployment;
let kindFile: string;
let controller: { server: string; token: string };

const manifest = (kind: string, name: string, spec: object) =>
  `---\n${JSON.stringify({ apiVersion: 'tendril/v1', kind, metadata: { name }, spec })}\n`;
const run = (words: string, input = '') =>
  edge.cliWithInput(input, '--context', 'root', ...words.split(' '));

async function tendril(words: string, input = ''): Promise<string> {
  const { exitCode, stderr, stdout } = await run(words, input);
  if (exitCode !== 0) throw new Error(stderr + stdout);
  return stdout;
}

const sale = async () => JSON.parse(await tendril('get banner sale -n shop -o json'));

beforeAll(async () => {
  edge = await startDeployment({});
  await cp(join(root, 'examples/banners'), edge.directory, { recursive: true });
  kindFile = await readFile(join(edge.directory, 'kind.yaml'), 'utf8');
  // test/long/packages/api-client.test.ts installs the real package.
  const folder = join(edge.directory, 'node_modules/tendril-cli');
  await mkdir(folder, { recursive: true });
  await writeFile(join(folder, 'package.json'), '{"exports":{"./api":"./api.mjs"}}');
  await writeFile(join(folder, 'api.mjs'), `export * from '${root}/src/cli/api/typed-client.ts';`);
});
afterAll(() => edge?.close());

test('one file registers a kind and creates its resources, or does neither', async () => {
  const rest = `---\n${kindFile}${manifest('Namespace', 'shop', { quota: { kinds: { Banner: 1 } } })}`;
  const bad = await run('apply -f -', manifest('Banner', 'sale.shop', { text: 1 }) + rest);
  expect(bad.stderr).toContain('spec.text: expected the type string');
  const file = manifest('Banner', 'sale.shop', { text: 'Sale' }) + rest;
  expect(await tendril('apply -f - --dry-run', file)).toContain('Banner/sale.shop created (dry');
  expect((await run('get banners -n shop')).exitCode).not.toBe(0);
  expect(await tendril('apply -f -', file)).toContain('kind/Banner created');
  expect(await tendril('get banners -n shop')).toMatch(/^sale +1 /m);
  const written = `${await tendril('get kinds -o yaml')}---\n${await tendril('get Banner/sale.shop -o yaml')}`;
  expect(await tendril('apply -f -', written)).toBe(
    'kind/Banner unchanged\nBanner/sale.shop unchanged\n',
  );
  const diff = await run('diff -f -', manifest('Banner', 'sale.shop', { text: 'Open' }));
  expect(diff.stdout).toContain('-  text: Sale\n+  text: Open');
  const more = await run('apply -f -', manifest('Banner', 'more.shop', { text: 'More' }));
  expect(more.stderr).toContain('Quota exceeded');
  expect(await tendril('quota shop Banner=5')).toMatch(/^Banner +1 +5$/m);
});

test("the controller's token reads its kind and writes its status, and nothing else", async () => {
  const other = manifest('Kind', 'Other', { schema: { type: 'object' } });
  await tendril('apply -f -', other + manifest('Other', 'hidden', { data: null }));
  const token = /tdl1\.\S+/.exec(await tendril('token create --user banner-controller'))?.[0];
  controller = { server: (await edge.target('root')).server, token: token ?? '' };
  expect(await tendril(`get banners -n shop --token ${token}`)).toContain('sale');
  // biome-ignore lint/suspicious/noExplicitAny: the paths are typed only in the package.
  const api: any = createClient(controller);
  const body = (kind: string) => JSON.parse(manifest(kind, 'sale.shop', { text: 'x' }).slice(4));
  const status = { observedGeneration: 1, status: {} };
  for (const [method, path, sent] of [
    ['PUT', 'resources/Banner/sale.shop', body('Banner')],
    ['POST', 'apply', { resources: [body('Banner')] }],
    ['DELETE', 'resources/Banner/sale.shop'],
    ['PUT', 'resources/Other/sale.shop', body('Other')],
    ['PUT', 'resources/Other/hidden/status', status],
    ...[
      'resources/Other',
      'watch?kind=Other',
      'kinds',
      'configs',
      'services',
      'nodes',
      'audit',
    ].map((read) => ['GET', read]),
  ])
    expect((await api[method](`/v1/${path}`, { body: sent })).response.status, path).toBe(403);
  const { data } = await api.GET('/v1/events');
  expect(data.items).toMatchObject([{ subject: 'Banner/sale.shop' }]);
  // biome-ignore lint/suspicious/noExplicitAny: as above.
  const admin: any = createClient(await edge.target('root'));
  expect((await admin.GET('/v1/resources/Secret')).error.error.code).toBe('unknown_kind');
});

test('the example follows changes, a restart of the root and a deletion', async () => {
  const env = { TENDRIL_SERVER: controller.server, TENDRIL_TOKEN: controller.token };
  const program = spawn(process.execPath, ['controller.mjs', 'out'], { cwd: edge.directory, env });
  onTestFinished(() => void program.kill());
  const observed = (generation: number) =>
    edge.until('a status', async () => (await sale()).observedGeneration === generation, WAIT_MS);
  await observed(1);
  await edge.root.kill();
  await edge.root.start();
  await tendril('apply -f -', manifest('Banner', 'gone', { text: 'Bye' }));
  await tendril('apply -f -', manifest('Banner', 'sale.shop', { text: 'Open' }));
  await observed(2);
  const file = (name: string) => join(edge.directory, `out/${name}.banner`);
  expect(await readFile(file('sale.shop'), 'utf8')).toBe('#000000 Open\n');
  expect(existsSync(file('gone'))).toBe(true);
  await tendril('delete banner gone');
  await edge.until('the file is deleted', () => !existsSync(file('gone')), WAIT_MS);
  expect(await tendril('describe banner sale -n shop')).toContain('file: out/sale.shop.banner');
  const { items } = JSON.parse(await tendril('audit list banner/sale -n shop -o json'));
  expect(items).toMatchObject(
    ['create', 'status', 'change', 'status'].map((action) => ({ action })),
  );
});

test('a stricter schema needs the resources in the same file, and a backup has both', async () => {
  const stricter = kindFile.replace('required: [text]', 'required: [text, colour]');
  const refused = await run('apply -f -', stricter);
  expect(refused.stderr).toContain('Banner/sale.shop: spec.colour is missing');
  const spec = { text: 'Open', colour: '#ff0000' };
  await tendril('apply -f -', stricter + manifest('Banner', 'sale.shop', spec));
  expect((await run('delete kind Banner')).stderr).toContain('still has resources');
  const before = await sale();
  expect(before).toMatchObject({ generation: 3, observedGeneration: 2, spec });
  await tendril('backup setup --key recovery.key');
  await tendril('backup hq.age');
  await edge.root.kill();
  await rm(edge.root.directory, { recursive: true });
  await edge.cli('restore', 'hq.age', '--key', 'recovery.key', '--data-dir', 'root');
  await edge.root.start();
  expect(await sale()).toEqual(before);
});
