/** Tasks in warm processes: the `wasm/` invariants of wasm-pool.ts, and modules that misbehave. */
import { chmodSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { marks } from '../../../src/adapters/native/environment.ts';
import { clock } from '../../../src/adapters/native/testing.ts';
import { WasmTasks } from '../../../src/adapters/native/wasm/wasm-tasks.ts';
import { findProcesses } from '../../../src/adapters/shared/linux/proc.ts';
import { limits } from '../../../src/core/base/limits/limits.ts';
import { serviceSpecSchema } from '../../../src/core/model/spec/service.ts';
import type { RuntimeExit } from '../../../src/ports/runtime.ts';
import { until } from '../../conformance/runtime-node.ts';
import {
  create,
  exit,
  fromText,
  openToRead,
  print,
  SPIN,
  waitFor,
  wasmProgram,
} from '../../rig/wasm-modules.ts';

const nodeUid = `wasm-${process.pid}`;
let directory: string;
let tasks: WasmTasks;
let count = 0;
const listeners = new Map<string, (exit: RuntimeExit) => void>();

async function open(): Promise<void> {
  tasks = new WasmTasks({ clock }, { directory, nodeUid, isIsolationOptional: true });
  await tasks.open({ exited: (id, ended) => listeners.get(id)?.(ended) });
}

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'tendril-wasm-'));
  chmodSync(directory, 0o755);
  await open();
});

afterEach(async () => {
  for (const { id } of await tasks.list()) await tasks.remove(id);
  // The next start removes runners that were still starting.
  await tasks.close();
  await open();
  await tasks.close();
  expect(runners()).toEqual([]);
  rmSync(directory, { recursive: true });
});

/** The processes of Node, without the shells around them. */
function runners(): number[] {
  const all = findProcesses(marks(nodeUid, 'wasm'), null).map(({ pid }) => pid);
  const node = statSync(process.execPath).size;
  return all.filter(
    (pid) => statSync(`/proc/${pid}/exe`, { throwIfNoEntry: false })?.size === node,
  );
}

function store(module: Uint8Array | string): string {
  const file = join(directory, `${count++}.wasm`);
  writeFileSync(file, module, { mode: 0o555 });
  return file;
}

async function start(source: string, fields: object = {}) {
  const id = `task-${count++}`;
  const spec = serviceSpecSchema.parse({ runtime: 'wasm', module: 'main.wasm', ...fields });
  const ended = new Promise<RuntimeExit>((resolve) => listeners.set(id, resolve));
  await tasks.start({
    assignment: { id, service: 'sample', spec },
    hostPorts: {},
    address: '',
    note: '',
    artifacts: [{ path: 'main.wasm', source }],
  });
  return { id, ended };
}

const outputOf = (id: string) =>
  text(tasks.logs(id, { follow: false, signal: new AbortController().signal }));

async function run(source: string, fields: object = {}) {
  const { id, ended } = await start(source, fields);
  return { ...(await ended), output: await outputOf(id) };
}

const letGo = (id: string) => writeFileSync(join(directory, 'tasks', id, 'work/go'), '');

test('wasm/isolated-runners: tasks of a module share a process, and find nothing of the previous one', async () => {
  const module = store(
    wasmProgram(`
      (call $count (i32.const 1) "memory " (i32.load (i32.const 70000)))
      (i32.store (i32.const 70000) (i32.const 7))
      (call $count (i32.const 1) "file " ${openToRead('left')})
      (call $count (i32.const 1) "descriptor " ${create('left')})
      (call $printEnvironment)
      (drop (call $fd_close (i32.const 1)))`),
  );
  const first = await run(module, { env: { ONLY: 'first' } });
  expect(first.output).toMatch(/^memory 0\nfile 0\ndescriptor 4\n.*^ONLY=first$/ms);
  const [pid, ...others] = runners();
  const descriptors = readdirSync(`/proc/${pid}/fd`);
  for (let again = 0; again < 3; again += 1) {
    const { output } = await run(module);
    expect(output).toMatch(/^memory 0\nfile 0\ndescriptor 4\n/);
    expect(output).not.toContain('ONLY');
  }
  expect([runners(), others]).toEqual([[pid], []]);
  expect(readdirSync(`/proc/${pid}/fd`)).toEqual(descriptors);
  expect(statSync(`/proc/${pid}`).uid).not.toBe(0);
});

test('wasm/isolated-runners: another module or limit gets another process and user', async () => {
  const module = store(wasmProgram(''));
  await run(module);
  await run(module, { resources: { memory: '128Mi' } });
  const other = store(wasmProgram(exit(1)));
  expect(await run(other)).toMatchObject({ exitCode: 1 });
  const users = (await tasks.list()).map(
    ({ id }) => statSync(join(directory, 'tasks', id, 'work')).uid,
  );
  expect(new Set(users).size).toBe(3);
});

test('wasm/gradual-growth, wasm/idle-runner-exits: long tasks run side by side, and their processes end when idle', async () => {
  const module = store(wasmProgram(waitFor('go')));
  const started = await Promise.all(Array.from({ length: 5 }, () => start(module)));
  expect(runners().length).toBeGreaterThanOrEqual(5);
  for (const { id } of started) letGo(id);
  for (const { ended } of started) expect(await ended).toMatchObject({ exitCode: 0 });
  await until('no runner is left', () => readdirSync(join(directory, 'runners')).length === 0);
  expect(runners()).toEqual([]);
});

const importing = (from: string, name: string) =>
  fromText(`(module (import "${from}" "${name}" (func))
    (memory (export "memory") 1) (func (export "_start")))`);

test.each([
  ['traps', wasmProgram('unreachable'), 134, 'trapped: RuntimeError: unreachable'],
  [
    'calls itself without end',
    fromText('(module (memory (export "memory") 1) (func $f (export "_start") (call $f)))'),
    134,
    'trapped: RangeError',
  ],
  ['ends with a code above 255', wasmProgram(exit(256)), 255, ''],
  ['is not WebAssembly', '#!/bin/sh\n', 126, 'cannot run: it is not WebAssembly'],
  ['is cut off', wasmProgram('').subarray(0, 50), 126, 'cannot run: CompileError'],
  ['is a component', '\0asm\x0d\0\x01\0', 126, 'it is a component (WASI preview 2)'],
  ['imports from its host', importing('env', 'log'), 126, 'it imports env.log, which is not WASI'],
  ['imports an unknown call', importing('wasi_snapshot_preview1', 'sock_open'), 126, 'sock_open'],
  ['is a library', fromText('(module)'), 126, 'it does not export _start and memory'],
])('a module that %s fails with the reason, each time', async (_, module, exitCode, reason) => {
  const source = store(module);
  const expected = { exitCode, output: expect.stringContaining(reason) };
  expect(await run(source)).toMatchObject(expected);
  const readDescriptors = () => runners().map((pid) => readdirSync(`/proc/${pid}/fd`));
  const descriptors = readDescriptors();
  expect(await run(source)).toMatchObject(expected);
  expect(readDescriptors()).toEqual(descriptors);
});

test('a module cannot leave its folder', async () => {
  const module = wasmProgram(`
    (drop (call $path_symlink "/etc" (i32.const 3) "etc"))
    (drop (call $path_symlink "../../../../../etc" (i32.const 3) "etc"))
    ${['etc/passwd', '/etc/passwd', '../../../../../etc/passwd']
      .map((path) => `(call $count (i32.const 1) "" ${openToRead(path)})`)
      .join('')}`);
  expect(await run(store(module))).toMatchObject({ exitCode: 0, output: '0\n0\n0\n' });
});

test('a module without a user of its own cannot climb to the output of another task', async () => {
  const other = await start(store(wasmProgram(print('secret'))));
  await other.ended;
  const openBelow = (path: string, rights = 0x2000) => `
    (i32.store (i32.const 12) (i32.const 0))
    (drop (call $path_open (local.get $n) (i32.const 0) "${path}" (i32.const 0)
      (i64.const ${rights}) (i64.const 0x2002) (i32.const 0) (i32.const 12)))
    (local.set $n (i32.load (i32.const 12)))`;
  // Node takes `work..` for a path below `work`, and opens `work/..`.
  const climb = ['.', '../work..', `../task-${count + 1}..`];
  const module = wasmProgram(`
    (drop (call $path_create_directory (i32.const 3) "folder"))
    (call $count (i32.const 1) "inside " ${create('folder/../inside')})
    (local.set $n (i32.const 3))
    ${climb.map((path) => openBelow(path)).join('')}
    ${openBelow(`${other.id}/output.log`, 2)}
    (call $copy (local.get $n) (i32.const 1))`);
  expect(await run(store(module), { isolation: 'none' })).toMatchObject({ output: 'inside 4\n' });
});

test('a module cannot open the debugger of its process by a signal', async () => {
  const SIGUSR1 = 10;
  const module = wasmProgram(`(call $exit (call $proc_raise (i32.const ${SIGUSR1})))`);
  expect(await run(store(module))).toMatchObject({ exitCode: 58 });
});

test('a module that allocates without end is killed, and the next task runs', async () => {
  const module = store(
    wasmProgram(`
      (if ${openToRead('modest')} (then ${exit(0)}))
      (loop $more
        (local.set $n (i32.mul (memory.grow (i32.const 16)) (i32.const 65536)))
        (memory.fill (local.get $n) (i32.const 1) (i32.const 1048576))
        (br $more))`),
  );
  const resources = { memory: '64Mi' };
  const { id, ended } = await start(module, { resources });
  expect(await ended).toEqual({ exitCode: 137, reason: 'killed by SIGKILL (out of memory)' });
  const files = [{ path: 'modest', text: '' }];
  expect(await run(module, { resources, files })).toMatchObject({ exitCode: 0 });
  await tasks.close();
  await open();
  expect(await tasks.list()).toContainEqual(expect.objectContaining({ id, exitCode: 137 }));
});

test('the memory of earlier tasks does not count against a task', async () => {
  const module = store(
    wasmProgram(`
      (drop (memory.grow (i32.const 512)))
      (memory.fill (i32.const 131072) (i32.const 1) (i32.const ${512 * 65536}))`),
  );
  for (let again = 0; again < 20; again += 1)
    expect(await run(module, { resources: { memory: '64Mi' } })).toMatchObject({ exitCode: 0 });
});

test('a limit below the need of Node fails the start, with the reason', async () => {
  await expect(start(store(wasmProgram('')), { resources: { memory: '2Mi' } })).rejects.toThrow(
    /did not start: .*out of memory/,
  );
  expect(await tasks.list()).toEqual([]);
});

test('a module that spins or prints without end is stopped alone, with bounded output', async () => {
  const module = store(
    wasmProgram(`
      (if ${openToRead('spin')} (then ${SPIN}))
      (loop $again ${print('x'.repeat(1000))} (br $again))`),
  );
  const spinning = await start(module, { files: [{ path: 'spin', text: '' }] });
  const printing = await start(module);
  const file = join(directory, 'tasks', printing.id, 'output.log');
  await until('its output is cut', () => {
    const { blocks, size } = statSync(file);
    const isTruncated = statSync(`${file}.1`, { throwIfNoEntry: false }) !== undefined;
    return isTruncated || size - blocks * 512 > limits.instanceLogBytes / 2;
  });
  await tasks.stop(printing.id);
  expect((await outputOf(printing.id)).length).toBeLessThan(3 * limits.instanceLogBytes);
  expect(await tasks.list()).toMatchObject([
    { id: spinning.id, running: true },
    { id: printing.id, running: false },
  ]);
});
