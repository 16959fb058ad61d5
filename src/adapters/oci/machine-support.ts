/** Finds the programs and kernel features that containers need without an engine. */
import { spawnSync } from 'node:child_process';
import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { describeRequirement, explainTooOld } from '../../core/base/programs/programs.ts';
import type { Detection } from '../../ports/runtime.ts';
import { readOrNull } from '../shared/linux/proc.ts';

export const CGROUP_ROOT = '/sys/fs/cgroup';
export const STANDARD_PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

const VERSION_TIMEOUT_MS = 5_000;

type SyscallNumbers = Readonly<Record<'mount' | 'prctl' | 'recvmsg', number>>;

/** The system calls for which Perl has no functions. */
export const SYSCALLS: Partial<Record<NodeJS.Architecture, SyscallNumbers>> = {
  arm: { mount: 21, prctl: 172, recvmsg: 297 },
  arm64: { mount: 40, prctl: 167, recvmsg: 212 },
  riscv64: { mount: 40, prctl: 167, recvmsg: 212 },
  x64: { mount: 165, prctl: 157, recvmsg: 47 },
};

/** Returns the path of the first of these programs that is installed. */
export function findInstalled(...names: readonly string[]): string | undefined {
  return names.flatMap(listInstalled)[0];
}

function listInstalled(name: string): string[] {
  const folders = (process.env.PATH || STANDARD_PATH)
    .split(':')
    .filter((one) => one.startsWith('/'));
  return folders.map((folder) => join(folder, name)).filter(existsSync);
}

export function isCgroupV2(): boolean {
  return existsSync(join(CGROUP_ROOT, 'cgroup.controllers'));
}

export function findOciProgram(): string | undefined {
  const choice = chooseOciProgram();
  return 'path' in choice ? choice.path : undefined;
}

/**
 * Chooses the first runtime that is not too old. Prefers crun, which is faster, but refuses
 * controllers that are split over both versions of cgroups.
 */
function chooseOciProgram(): { readonly path: string } | { readonly needed: string } {
  const isHybrid = readOrNull(join(CGROUP_ROOT, 'unified/cgroup.controllers'))?.trim();
  const needs: string[] = [];
  for (const name of isHybrid ? (['runc'] as const) : (['crun', 'runc'] as const)) {
    let need = describeRequirement(name);
    for (const path of listInstalled(name)) {
      const tooOld = explainTooOld(name, readVersion(path));
      if (tooOld === null) return { path };
      need = tooOld;
    }
    needs.push(need);
  }
  return { needed: needs.join(', or ') + (isHybrid ? ' with hybrid cgroups' : '') };
}

const versions = new Map<string, { readonly stamp: string; readonly output: string }>();

/** Starts the program only the first time, and after its file has changed. */
function readVersion(path: string): string {
  const stats = statSync(path, { throwIfNoEntry: false });
  const stamp = `${stats?.ino} ${stats?.size} ${stats?.ctimeMs}`;
  const known = versions.get(path);
  if (known?.stamp === stamp) return known.output;
  const options = { timeout: VERSION_TIMEOUT_MS, killSignal: 'SIGKILL' } as const;
  const output = String(spawnSync(path, ['--version'], options).stdout);
  versions.set(path, { stamp, output });
  return output;
}

export function detectOci(): Detection {
  const lacks = (what: string) => ({
    available: false,
    detail: `containers without an engine need ${what}`,
  });
  if (process.platform !== 'linux' || !SYSCALLS[process.arch])
    return lacks('Linux on x86-64, Arm or RISC-V');
  if (process.getuid?.() !== 0) return lacks('root');
  const choice = chooseOciProgram();
  if ('needed' in choice) return lacks(choice.needed);
  const missing = ['perl', 'mount', 'nft', 'dnsmasq'].find((name) => !findInstalled(name));
  if (missing) return lacks(missing);
  const controllers = readOrNull(join(CGROUP_ROOT, 'cgroup.controllers'));
  if (controllers === null && !existsSync(join(CGROUP_ROOT, 'devices'))) return lacks('cgroups');
  const detail = `${choice.path} without an engine, cgroup v${controllers === null ? 1 : 2}`;
  if (controllers?.includes('memory') ?? existsSync(join(CGROUP_ROOT, 'memory')))
    return { available: true, detail };
  return {
    available: true,
    detail: `${detail}; the kernel does not enforce limits on memory`,
    lacksMemoryLimits: true,
  };
}
