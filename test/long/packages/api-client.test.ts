/** The typed API client, installed from its package into a project, against a real root. */
import { execFile } from 'node:child_process';
import { copyFile, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { buildPackage } from '../../rig/packages.ts';
import { root } from '../../tidy/source-files.ts';

vi.setConfig({ testTimeout: 300_000, hookTimeout: 600_000 });

const PRELUDE = "import { createClient } from 'tendril-cli/api'; const api = createClient();";
let edge: Deployment;

async function run(program: string, words: readonly string[], changes = {}): Promise<string> {
  const { server, token } = await edge.target('root');
  const env = { ...process.env, TENDRIL_SERVER: server, TENDRIL_TOKEN: token, ...changes };
  return (await promisify(execFile)(program, words, { cwd: edge.directory, env })).stdout;
}

const write = (name: string, text: string) => writeFile(join(edge.directory, name), text);
const evaluate = (code: string) =>
  run('node', ['--expose-gc', '--input-type=module', '--eval', PRELUDE + code]);

beforeAll(async () => {
  edge = await startDeployment({});
  await write('package.json', '{}');
  const file = await buildPackage('cli', edge.directory);
  await run('npm', ['install', '--offline', '--cache', 'empty-cache', file]);
  await copyFile(join(root, 'examples/add-sites.mjs'), join(edge.directory, 'add-sites.mjs'));
  await copyFile(
    join(root, 'examples/banners/controller.mjs'),
    join(edge.directory, 'control.mjs'),
  );
  const guide = await readFile(join(root, 'docs/how-to/api.md'), 'utf8');
  await write('guide.mjs', /```js\n(.*?)```/s.exec(guide)?.[1] ?? '');
});
afterAll(() => edge?.close());

test("the example adds sites, and the guide's program lists them", async () => {
  const listing = 'bonn: never-connected\nulm: never-connected\n';
  expect(await run('node', ['add-sites.mjs', 'bonn', 'ulm', 'bonn'])).toBe(listing);
  expect(await run('node', ['guide.mjs'])).toBe(listing);
});

test('TypeScript accepts the programs, and finds each mistake in another', async () => {
  await write(
    'wrong.mts',
    `${PRELUDE}
    await api.GET('/v1/shops');
    await api.GET('/v1/sites/{name}');
    await api.GET('/v1/sites', { params: { query: { limit: 'all' } } });
    (await api.GET('/v1/sites')).data?.items[0]?.colour;
    (await api.GET('/v1/sites')).error?.error.code === 'no_such_code';`,
  );
  const flags = '--noEmit --strict --checkJs --module nodenext --types node --typeRoots'.split(' ');
  const files = ['add-sites.mjs', 'control.mjs', 'guide.mjs', 'wrong.mts'];
  const words = [...flags, join(root, 'node_modules/@types'), ...files];
  const output = await run(join(root, 'node_modules/.bin/tsc'), words).catch((one) => one.stdout);
  const expected = [2, 3, 4, 5, 6].map((line) => `wrong.mts(${line}`);
  expect(output.match(/^\S+\(\d+/gm), output).toEqual(expected);
});

test('a server with another CA is refused', async () => {
  const other = await startDeployment({});
  onTestFinished(() => other.close());
  const { server } = await other.target('root');
  await expect(run('node', ['guide.mjs'], { TENDRIL_SERVER: server })).rejects.toThrow('wrong_ca');
});

test('a signal ends a stream, even after a garbage collection', async () => {
  const output = await evaluate(`const stop = new AbortController();
    const { data } = await api.GET('/v1/watch', { parseAs: 'stream', signal: stop.signal });
    try {
      for await (const chunk of data) setImmediate(() => { gc(); stop.abort(); });
    } catch {
      console.log(stop.signal.aborted);
    }`);
  expect(output).toBe('true\n');
});

test.each([
  ['lock', 'UpdateLock'],
  ['client', 'FollowingClient'],
  ['server', 'Moves'],
])('tendril-cli/%s exports %s', async (path, name) => {
  expect(await evaluate(`console.log(await import('tendril-cli/${path}'))`)).toContain(name);
});
