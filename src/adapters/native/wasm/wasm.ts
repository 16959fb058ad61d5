/** The runtime `wasm`: a WebAssembly module among the artifacts, run by wasm-host.ts. */
import { assert } from '../../../core/base/assert.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { Launch, Launcher, RunAs } from '../launcher.ts';
import { OwnNode } from '../own-node.ts';
import { writeScript } from '../script-file.ts';
import { hostScript } from './wasm-host.ts';

export type WasmSpec = Extract<ServiceSpec, { runtime: 'wasm' }>;

const PAGE_BYTES = 2 ** 16;
/** The number of pages in a 32-bit address space. */
const PAGES_MAX = 2 ** 16;

export function wasmSpecOf(spec: ServiceSpec): WasmSpec {
  assert(spec.runtime === 'wasm', `${spec.runtime} at the wasm runtime`);
  return spec;
}

export function prepareWasm(): Launcher['prepare'] {
  const node = new OwnNode();
  return ({ spec }, runAs) => {
    const wasm = wasmSpecOf(spec);
    return launchHost(node, wasm, runAs, ['once', ...wasm.args]);
  };
}

/**
 * Builds the command that runs the module in the WebAssembly host. `words` are the host's arguments
 * after the module path (see wasm-host.ts).
 */
export async function launchHost(
  node: OwnNode,
  { module, resources }: WasmSpec,
  runAs: RunAs,
  words: readonly string[],
): Promise<Launch> {
  // Have V8 limit the module's memory, so that the limit applies even on a machine without control
  // groups.
  const pages = Math.min(PAGES_MAX, Math.ceil((resources.memory || Infinity) / PAGE_BYTES));
  const flags = [
    `--wasm-max-mem-pages=${pages}`,
    // Node warns that `node:wasi` is experimental.
    '--no-warnings',
    // A task's memory must be free before the next task starts, so V8 may not free it in the
    // background.
    '--expose-gc',
    '--no-concurrent-array-buffer-sweeping',
  ];
  return {
    executable: await node.pathFor(runAs),
    args: [...flags, writeScript('host.cjs', hostScript(), runAs), module, ...words],
    workingDir: runAs.folders.work,
  };
}
