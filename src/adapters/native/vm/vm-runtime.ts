/**
 * The runtime `vm`: a guest of QEMU, which is the process of the instance (ADR 0036). This file
 * only looks for QEMU. The rest is loaded when a node first needs it.
 */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { Detection, Runtime } from '../../../ports/runtime.ts';
import { nodePath } from '../environment.ts';
import type { Launcher } from '../launcher.ts';
import { describeFailedRun, findExecutable } from '../linux/executable.ts';
import { type NativeComponents, type NativeInit, NativeRuntime } from '../supervisor.ts';
import type { QemuLauncher } from './qemu-launcher.ts';
import { guestExit, trimQemuFiles } from './vm-exit.ts';

export type GuestArchitecture = 'x86_64' | 'aarch64';

const DETECT_TIMEOUT_MS = 10_000;

/** The Debian package that provides QEMU for each architecture. */
const PACKAGES = { x86_64: 'qemu-system-x86', aarch64: 'qemu-system-arm' } as const;

/** Null if the node's architecture cannot run guests. */
export function nodeArchitecture(): GuestArchitecture | null {
  if (process.arch === 'x64') return 'x86_64';
  return process.arch === 'arm64' ? 'aarch64' : null;
}

/** Null if the program is not installed. */
export function findOnNode(program: string): string | null {
  try {
    return findExecutable(program, nodePath(), '/');
  } catch {
    return null;
  }
}

export type Qemu =
  | { readonly executable: string; readonly architecture: GuestArchitecture }
  | { readonly missing: string };

export function findQemu(architecture: GuestArchitecture | null): Qemu {
  if (architecture === null) return { missing: 'virtual machines need x86-64 or arm64' };
  const executable = findOnNode(`qemu-system-${architecture}`);
  return executable === null
    ? { missing: `QEMU is not installed (package ${PACKAGES[architecture]})` }
    : { executable, architecture };
}

/** An interrupted upgrade can leave the executable without its libraries. */
async function tryQemu(qemu: Qemu): Promise<Detection> {
  if ('missing' in qemu) return { available: false, detail: qemu.missing };
  try {
    await promisify(execFile)(qemu.executable, ['--version'], { timeout: DETECT_TIMEOUT_MS });
    return { available: true, detail: `QEMU for ${qemu.architecture}` };
  } catch (error) {
    return { available: false, detail: `QEMU does not run: ${describeFailedRun(error)}` };
  }
}

/** Creates the `vm` runtime for guests of `architecture`, which defaults to the node's. */
export function createVmRuntime(
  components: NativeComponents,
  init: NativeInit,
  architecture = nodeArchitecture(),
): Runtime {
  let loaded: Promise<QemuLauncher> | null = null;
  const load = () => {
    loaded ??= import('./qemu-launcher.ts').then(
      ({ QemuLauncher }) => new QemuLauncher(components.clock, architecture),
    );
    return loaded;
  };
  let executable: string | null = null;
  const findMissing = () => {
    const qemu = findQemu(architecture);
    executable = 'missing' in qemu ? null : qemu.executable;
    return 'missing' in qemu ? qemu.missing : null;
  };
  const launcher: Launcher = {
    name: 'vm',
    findMissing,
    get executable() {
      return executable;
    },
    detect: () => tryQemu(findQemu(architecture)),
    prepare: async (...request) => (await load()).prepare(...request),
    askToStop: async (...request) => (await load()).pressPowerButton(...request),
    closedPorts: async (...request) => (await load()).closedPorts(...request),
    explainExit: guestExit,
    trimFiles: trimQemuFiles,
  };
  return new NativeRuntime(launcher, components, init);
}
