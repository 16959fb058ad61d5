/** WebAssembly tasks have all that other tasks have: docs/how-to/tasks.md. */
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import {
  create,
  exit,
  openToRead,
  print,
  SPIN,
  waitFor,
  wasmProgram,
} from '../../rig/wasm-modules.ts';

let site: Deployment;
beforeAll(async () => {
  site = await startDeployment({ nodes: 1 });
});
afterAll(() => site?.close());

const tendril = (...words: readonly string[]) => site.cli('--context', 'root', ...words);

async function apply(kind: string, name: string, body: string, fields: object = {}) {
  await writeFile(join(site.directory, `${name}.wasm`), wasmProgram(body));
  const spec = { runtime: 'wasm', moduleFile: `${name}.wasm`, ...fields };
  const manifest = { apiVersion: 'tendril/v1', kind, metadata: { name }, spec };
  return site.cliWithInput(JSON.stringify(manifest), '--context', 'root', 'apply', '-f', '-');
}

async function submit(name: string, body: string, fields: object = {}): Promise<void> {
  expect(await apply('Task', name, body, fields)).toMatchObject({ exitCode: 0 });
  await site.api('root').runs.submit([{ id: name, name }]);
}

async function resultOf(id: string) {
  return (await site.api('root').runs.get(id, 30_000)).parts[0];
}

const untilPrinted = (id: string) =>
  site.until(`${id} runs`, async () => (await site.output('root', `${id}.0.1`)) === 'up\n', 30_000);

test('a task reads objects and secrets, and its output becomes an object', async () => {
  await writeFile(join(site.directory, 'in'), 'one ');
  await tendril('object', 'set', 'in', 'in');
  const secret = { kind: 'Secret', metadata: { name: 'key' }, spec: { data: { key: 'two' } } };
  const text = JSON.stringify({ apiVersion: 'tendril/v1', ...secret });
  await site.cliWithInput(text, '--context', 'root', 'apply', '-f', '-');
  const copy = (path: string) => `(call $copy ${openToRead(path)} (local.get $n))`;
  await submit('join', `(local.set $n ${create('out')}) ${copy('in')} ${copy('keys/key')}`, {
    inputs: [{ object: 'in', path: 'in' }],
    secrets: [{ name: 'key', folder: 'keys' }],
    outputs: [{ path: 'out', object: 'out' }],
  });
  expect(await resultOf('join')).toMatchObject({ state: 'SUCCEEDED' });
  await tendril('object', 'get', 'out', 'out');
  expect(await readFile(join(site.directory, 'out'), 'utf8')).toBe('one two');
});

test('a task is repeated, ended after its timeout, and cancelled', async () => {
  await submit('trap', 'unreachable', { retries: 1, retryAfter: '10ms' });
  await submit('late', SPIN, { timeout: '500ms' });
  expect(await resultOf('trap')).toMatchObject({ state: 'FAILED', exitCode: 134, attempt: 2 });
  expect(await resultOf('late')).toMatchObject({ state: 'TIMED_OUT' });
  await submit('endless', `${print('up')} ${SPIN}`);
  await untilPrinted('endless');
  await tendril('task', 'cancel', 'endless');
  await site.until('no process is left', () => site.instanceProcesses().length === 0, 30_000);
});

test('a task keeps its result if it ends while its node is down', async () => {
  await submit('slow', `${print('up')} ${waitFor('go')} ${print('done')} ${exit(7)}`);
  await untilPrinted('slow');
  const node = site.node('root-1');
  await node.kill();
  const tasks = join(node.directory, 'tasks/wasm/tasks');
  const id = (await readdir(tasks)).find((name) => name.startsWith('slow'));
  await writeFile(join(tasks, `${id}/work/go`), '');
  await site.until('it has ended', () => node.instances().length === 0, 30_000);
  await node.start();
  expect(await resultOf('slow')).toMatchObject({ exitCode: 7, output: 'up\ndone\n', attempt: 1 });
});

test('a module runs as a service, but not with ports', async () => {
  const body = `${print('up')} (call $sleep (i64.const 1000000))`;
  const refused = await apply('Service', 'sensor', body, { ports: [{}] });
  expect(refused.stderr).toContain('runtime wasm cannot listen on a port; run it as a task');
  await apply('Service', 'sensor', body);
  await site.running('root', 'sensor', 1);
  await site.until(
    'it prints',
    async () => (await site.output('root', 'sensor-1')) === 'up\n',
    30_000,
  );
});
