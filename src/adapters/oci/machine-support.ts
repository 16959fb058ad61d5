/** Finds the programs and kernel features that containers need without an engine. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Detection } from '../../ports/runtime.ts';
import { readOrNull } from '../shared/linux/proc.ts';

export const CGROUP_ROOT = '/sys/fs/cgroup';
export const STANDARD_PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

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
  const folders = (process.env.PATH || STANDARD_PATH)
    .split(':')
    .filter((one) => one.startsWith('/'));
  return names.flatMap((name) => folders.map((folder) => join(folder, name))).find(existsSync);
}

export function isCgroupV2(): boolean {
  return existsSync(join(CGROUP_ROOT, 'cgroup.controllers'));
}

/** Prefers crun, which is faster, but refuses controllers that are split over both versions. */
export function findOciProgram(): string | undefined {
  const isHybrid = readOrNull(join(CGROUP_ROOT, 'unified/cgroup.controllers'))?.trim();
  return isHybrid ? findInstalled('runc') : findInstalled('crun', 'runc');
}

/** Starts no program. */
export function detectOci(): Detection {
  const lacks = (what: string) => ({
    available: false,
    detail: `containers without an engine need ${what}`,
  });
  if (process.platform !== 'linux' || !SYSCALLS[process.arch])
    return lacks('Linux on x86-64, Arm or RISC-V');
  if (process.getuid?.() !== 0) return lacks('root');
  const program = findOciProgram();
  if (!program) return lacks(findInstalled('crun') ? 'runc with hybrid cgroups' : 'crun or runc');
  const missing = ['perl', 'mount', 'nft', 'dnsmasq'].find((name) => !findInstalled(name));
  if (missing) return lacks(missing);
  const controllers = readOrNull(join(CGROUP_ROOT, 'cgroup.controllers'));
  if (controllers === null && !existsSync(join(CGROUP_ROOT, 'devices'))) return lacks('cgroups');
  const detail = `${program} without an engine, cgroup v${controllers === null ? 1 : 2}`;
  if (controllers?.includes('memory') ?? existsSync(join(CGROUP_ROOT, 'memory')))
    return { available: true, detail };
  return {
    available: true,
    detail: `${detail}; the kernel does not enforce limits on memory`,
    lacksMemoryLimits: true,
  };
}
