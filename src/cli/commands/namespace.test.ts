import { afterAll, beforeAll, expect, test } from 'vitest';
import { CliRig } from '../testing/cli-rig.ts';

let rig: CliRig;
const manifest = (kind: string, spec: object, metadata: object = {}) =>
  JSON.stringify({ apiVersion: 'tendril/v1', kind, metadata: { name: 'web', ...metadata }, spec });
const CONFIG = manifest('Config', { data: { A: '1' } });
const stdoutOf = async (words: string, stdin = '') => (await rig.run(words, { stdin })).stdout;

beforeAll(async () => {
  rig = await CliRig.open();
  await rig.run('namespace create shop');
  for (const flag of ['', '-n shop']) await rig.run(`apply -f - ${flag}`, { stdin: CONFIG });
});
afterAll(() => rig.close());

test('a list shows one namespace with short names, or all of them in a column', async () => {
  expect(await stdoutOf('get configs -o name')).toBe('config/web\n');
  expect(await stdoutOf('get configs -n shop')).toMatch(/^NAME .*\nweb .*\n$/);
  expect(await stdoutOf('get config web.shop')).toMatch(/\nweb\.shop /);
  expect(await stdoutOf('get configs --all-namespaces')).toMatch(
    /^NAMESPACE +NAME .*\ndefault +web .*\nshop +web .*\n$/,
  );
});

test('what get prints can be applied again without a change', async () => {
  await rig.run('apply -f -', {
    stdin: manifest('Queue', {}, { name: 'fast', namespace: 'shop' }),
  });
  const spec = { runtime: 'process', command: ['a'], configs: [{ name: 'web' }], queue: 'fast' };
  expect(await stdoutOf('apply -f - -n shop', manifest('Task', spec))).toBe(
    'task/web.shop created\n',
  );
  const printed = await stdoutOf('get task web -n shop -o yaml');
  expect(printed).toContain('metadata:\n  name: web\n  namespace: shop\n');
  expect(printed).toContain('queue: fast\n');
  expect(await rig.run('diff -f -', { stdin: printed })).toMatchObject({ code: 0, stdout: '' });
  expect(await stdoutOf('apply -f -', printed)).toBe('task/web.shop unchanged\n');
});

test('a refusal says what to do next', async () => {
  const missing = await rig.run('apply -f - -n wiki', { stdin: CONFIG });
  expect(missing).toMatchObject({ code: 3, stderr: expect.stringContaining('namespace create') });
  const full = await rig.run('delete namespace shop');
  expect(full).toMatchObject({ code: 4, stderr: expect.stringContaining('config web') });
  const stdin = manifest('Config', { data: {} }, { namespace: 'shop' });
  expect((await rig.run('apply -f - -n blog', { stdin })).stderr).toContain('--namespace is blog');
  expect((await rig.run('namespace create shop')).stderr).toContain('already exists');
});

test('a context remembers its namespace, and completion follows it', async () => {
  expect(await stdoutOf('__complete get -n s')).toBe('shop\n');
  await rig.run('namespace use shop');
  expect(await stdoutOf('get configs -o name')).toBe('config/web.shop\n');
  expect(await stdoutOf('__complete get config w')).toBe('web\n');
  expect(await stdoutOf('get config web.default -o yaml')).toContain('namespace: default');
  await rig.run('context use home -n default');
  expect(await stdoutOf('get configs -o name')).toBe('config/web\n');
});

test('quota works in the current namespace, unless it gets a name', async () => {
  await rig.run('quota cpu=2 -n shop');
  expect(await stdoutOf('quota shop')).toMatch(/^cpu +0 +2$/m);
  expect(await stdoutOf('quota')).toMatch(/^cpu +0 +none$/m);
  expect(await stdoutOf('describe namespace shop')).toMatch(/^CPU: +0\/2$/m);
  expect((await rig.run('quota wiki')).stderr).toContain('tendril namespace create wiki');
});

test('describe lists the permissions of a role once', async () => {
  expect((await stdoutOf('describe role viewer')).match(/logs\.read/g)).toHaveLength(1);
});
