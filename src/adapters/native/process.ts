/** The runtime `process`: any program that is installed on the node. */
import { release } from 'node:os';
import { assert } from '../../core/base/assert.ts';
import type { Assignment } from '../../core/model/messages/messages.ts';
import type { Detection, Runtime } from '../../ports/runtime.ts';
import type { Launch, Launcher, RunAs } from './launcher.ts';
import { findProgram } from './linux/executable.ts';
import { type NativeComponents, type NativeInit, NativeRuntime } from './supervisor.ts';

export function createProcessRuntime(components: NativeComponents, init: NativeInit): Runtime {
  return new NativeRuntime(new ProcessLauncher(), components, init);
}

class ProcessLauncher implements Launcher {
  readonly name = 'process';

  async detect(): Promise<Detection> {
    return { available: true, detail: `Linux ${release()}` };
  }

  async prepare({ spec }: Assignment, runAs: RunAs): Promise<Launch> {
    assert(spec.runtime === 'process', `${spec.runtime} at the process runtime`);
    return findProgram(spec.command, spec, runAs);
  }
}
