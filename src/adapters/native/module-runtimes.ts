/**
 * The runtimes that need only tendril's own Node. Every node has them, and loads their code at the
 * first start of an instance.
 */
import type { Detection, Runtime } from '../../ports/runtime.ts';
import { lazyLauncher } from './launcher.ts';
import { type NativeComponents, type NativeInit, NativeRuntime } from './supervisor.ts';

export async function detectNode(): Promise<Detection> {
  return { available: true, detail: `Node ${process.versions.node}` };
}

export function createJavaScriptRuntime(components: NativeComponents, init: NativeInit): Runtime {
  const load = async () => (await import('./javascript.ts')).prepareJavaScript();
  return new NativeRuntime(lazyLauncher('javascript', detectNode, load), components, init);
}

/** The runtime `wasm` for services. Tasks use warm processes instead: see wasm-tasks.ts. */
export function createWasmRuntime(components: NativeComponents, init: NativeInit): Runtime {
  const load = async () => (await import('./wasm/wasm.ts')).prepareWasm();
  return new NativeRuntime(lazyLauncher('wasm', detectNode, load), components, init);
}
