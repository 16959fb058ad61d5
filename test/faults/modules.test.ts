/** JavaScript and WebAssembly through root, cluster and node, with the files of examples/. */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import { exit, fromText, openToRead, wasmProgram } from '../rig/wasm-modules.ts';

const EXAMPLES = join(import.meta.dirname, '../../examples');

let site: Deployment;
beforeAll(async () => {
  site = await startDeployment({ clusters: { garching: 1 } });
});
afterAll(() => site?.close());

const tendril = (...words: readonly string[]) => site.cli('--context', 'root', ...words);
const write = (name: string, content: string | Uint8Array) =>
  writeFile(join(site.directory, name), content);

test('the example in JavaScript answers', async () => {
  const applied = await tendril('apply', '-f', join(EXAMPLES, 'hello-javascript.yaml'));
  expect(applied).toMatchObject({ exitCode: 0 });
  const [instance] = await site.running('root', 'hello-javascript', 1);
  const answer = await fetch(`http://127.0.0.1:${instance?.endpoints[0]?.port}`);
  expect(await answer.text()).toMatch(/^Hello from .*hello-javascript-\d/);
});

test('the example in WebAssembly is sent as an artifact, and runs as a task', async () => {
  const source = await readFile(join(EXAMPLES, 'hello-wasm/hello.wat'), 'utf8');
  const built = await readFile(join(EXAMPLES, 'hello-wasm/hello.wasm'));
  expect(built.equals(fromText(source))).toBe(true);
  expect(await tendril('apply', '-f', join(EXAMPLES, 'hello-wasm.yaml'))).toMatchObject({
    exitCode: 0,
    stdout: 'artifact/hello-wasm-module created\ntask/hello-wasm created\n',
  });
  expect(await tendril('task', 'submit', 'hello-wasm', '--follow')).toMatchObject({
    exitCode: 0,
    stdout: 'Hello from WebAssembly\n',
  });
});

test('tendril run takes a module with its arguments and files', async () => {
  await write('data.txt', 'some data\n');
  const show = `(call $printArguments) (call $copy ${openToRead('data.txt')} (i32.const 1))`;
  await write('show.wasm', wasmProgram(`${show} ${exit(3)}`));
  expect(await tendril('run', '--', 'show.wasm', 'data.txt')).toMatchObject({
    exitCode: 3,
    stdout: 'show.wasm\ndata.txt\nsome data\n',
  });
  await write('answer.mjs', 'export default 42;');
  await write('show.mjs', "import n from './answer.mjs'; console.log(n, process.argv[2]);");
  expect(await tendril('run', '--with', 'answer.mjs', '--', 'show.mjs', 'a')).toMatchObject({
    exitCode: 0,
    stdout: '42 a\n',
  });
});
