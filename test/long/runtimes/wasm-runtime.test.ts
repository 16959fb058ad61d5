/** The runtime `wasm` passes the suite of all runtimes, for services and for tasks. */
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll } from 'vitest';
import { createWasmRuntime } from '../../../src/adapters/native/module-runtimes.ts';
import { clock, leftovers } from '../../../src/adapters/native/testing.ts';
import { WasmTasks } from '../../../src/adapters/native/wasm/wasm-tasks.ts';
import type { Runtime } from '../../../src/ports/runtime.ts';
import { runtimeConformance } from '../../conformance/runtime.ts';
import type { Programs } from '../../conformance/runtime-node.ts';
import {
  BUFFER,
  create,
  exit,
  openToRead,
  print,
  SPIN,
  waitFor,
  wasmProgram,
} from '../../rig/wasm-modules.ts';

const modules = mkdtempSync(join(tmpdir(), 'tendril-modules-'));
afterAll(() => rmSync(modules, { recursive: true }));
let built = 0;

/** The only argument names a folder of the machine, which the module finds as `host`. */
function wasm(body: string, ...args: string[]) {
  const module = `${built++}.wasm`;
  writeFileSync(join(modules, module), wasmProgram(body), { mode: 0o555 });
  return { runtime: 'wasm' as const, module, args, artifacts: [{ name: 'main', path: module }] };
}

const FOREVER = '(call $sleep (i64.const 1000000))';
const NEXT = '(local.tee $n (i32.add (local.get $n) (i32.const 1)))';
const repeat = (times: number, body: string) =>
  `(loop $again (drop ${NEXT}) ${body} (br_if $again (i32.lt_u (local.get $n) (i32.const ${times}))))`;
const count = (fd: number, word: string) =>
  `(call $count (i32.const ${fd}) "${word} " (local.get $n))`;
const unable = () => {
  throw new Error('the table of abilities excludes this program');
};

const programs: Programs = {
  serve: unable,
  serveWhen: unable,
  polite: unable,
  tick: () => wasm(repeat(1e9, `${count(1, 'tick')} (call $sleep (i64.const 50))`)),
  exit: (code) => wasm(`${print('bye')} ${exit(code)}`),
  exitWhen: (file, code) => wasm(`${waitFor('host/now')} ${exit(code)}`, dirname(file)),
  stubborn: () => wasm(`${print('ready')} ${SPIN}`),
  print: (lines) =>
    wasm(`${repeat(lines, `${count(1, 'out')} ${count(2, 'err')}`)} ${print('end')} ${FOREVER}`),
  flood: (bytes) =>
    wasm(`${repeat(Math.ceil(bytes / 1000), print('x'.repeat(1000)))}
      (loop $end ${print('end')} (call $sleep (i64.const 1000)) (br $end))`),
  environment: (env) => ({ ...wasm(`(call $printEnvironment) ${print('end')} ${FOREVER}`), env }),
  printFile: () => ({
    ...wasm(`(call $copy ${openToRead('conf/a')} (i32.const 1)) ${print('')} ${FOREVER}`),
    files: [{ path: 'conf/a', text: 'one', onChange: 'none' }],
  }),
  write: (folder) =>
    wasm(`
      (drop (call $path_create_directory (i32.const 3) "${folder}"))
      (call $write ${create(`${folder}/a`)} (i32.const ${BUFFER}) (i32.const 100000))
      (drop (call $path_symlink "/etc/passwd" (i32.const 3) "${folder}/link"))`),
  missing: () => null,
};

/** Places the module, as the node does with artifacts, and links the folder of the machine. */
function withModules(runtime: Runtime, folders: string): Runtime {
  const start = runtime.start.bind(runtime);
  runtime.start = async (request) => {
    const { id, spec } = request.assignment;
    if (spec.runtime !== 'wasm') return start(request);
    const module = { path: spec.module, source: join(modules, spec.module) };
    const artifacts = [module, ...(request.artifacts ?? [])];
    const [folder] = spec.args;
    const link = join(folders, id, 'work/host');
    rmSync(link, { force: true });
    const endpoints = await start({ ...request, artifacts });
    if (folder !== undefined) symlinkSync(folder, link);
    return endpoints;
  };
  return runtime;
}

runtimeConformance('wasm', () => ({
  programs,
  create: (directory, nodeUid) =>
    withModules(
      createWasmRuntime({ clock }, { directory, nodeUid, volumes: `${directory}.data/volumes` }),
      directory,
    ),
  leftovers: (directory, nodeUid, id) => leftovers('wasm', directory, nodeUid, id),
}));

runtimeConformance(
  'wasm',
  () => ({
    programs,
    create: (directory, nodeUid) =>
      withModules(new WasmTasks({ clock }, { directory, nodeUid }), join(directory, 'tasks')),
    leftovers: (directory, nodeUid, id) => leftovers('wasm', join(directory, 'tasks'), nodeUid, id),
  }),
  ', in warm processes',
  ['execute', 'useVolumes'],
);
