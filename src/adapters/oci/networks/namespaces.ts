/**
 * Network namespaces, held by file descriptors instead of mounts. Once neither this program nor a
 * container holds one, the kernel removes it with its interfaces, so a crash leaves none behind.
 */
import { closeSync, fstatSync, openSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { getSystemErrorName } from 'node:util';
import koffi from 'koffi';
import { assert } from '../../../core/base/assert.ts';
import { systemCode } from '../../../io/system-code.ts';

const libc = koffi.load(null);
const setns = libc.func('int setns(int, int)');
const unshare = libc.func('int unshare(int)');
const CLONE_NEWNET = 0x4000_0000;
const CURRENT = '/proc/thread-self/ns/net';

export function kernelError(what: string, errno = koffi.errno()): Error {
  const code = getSystemErrorName(-errno);
  return Object.assign(new Error(`${what}: ${code}`), { code });
}

export function createNamespace(): number {
  return andReturn(() => {
    if (unshare(CLONE_NEWNET) !== 0) throw kernelError('creating a network namespace');
    return openSync(CURRENT, 'r');
  });
}

/** Only the synchronous part of `action` runs in the namespace, and any program that it spawns. */
export function inNamespace<Result>(fd: number, action: () => Result): Result {
  return andReturn(() => {
    if (setns(fd, CLONE_NEWNET) !== 0) throw kernelError('entering a network namespace');
    return action();
  });
}

function andReturn<Result>(action: () => Result): Result {
  const own = openSync(CURRENT, 'r');
  try {
    return action();
  } finally {
    const isBack = statSync(CURRENT).ino === fstatSync(own).ino || setns(own, CLONE_NEWNET) === 0;
    closeSync(own);
    assert(isBack, 'this thread returns to its network namespace');
  }
}

/** The path under which other programs open the namespace. */
export function namespacePath(fd: number): string {
  return `/proc/${process.pid}/fd/${fd}`;
}

/** Opens the namespaces that still have a process. Returns their descriptors by inode. */
export function reopenNamespaces(inodes: ReadonlySet<number>): Map<number, number> {
  const found = new Map<number, number>();
  for (const pid of inodes.size === 0 ? [] : readdirSync('/proc').filter(Number)) {
    try {
      const fd = openSync(`/proc/${pid}/ns/net`, 'r');
      const { ino } = fstatSync(fd);
      if (inodes.has(ino) && !found.has(ino)) found.set(ino, fd);
      else closeSync(fd);
    } catch (error) {
      if (!['ENOENT', 'ESRCH', 'EACCES'].includes(systemCode(error) ?? '')) throw error;
    }
  }
  return found;
}

/** Sets a parameter below /proc/sys/net, unless the kernel lacks it, as it may lack IPv6. */
export function setParameter(path: string, value: string | number): void {
  try {
    writeFileSync(`/proc/sys/net/${path}`, String(value), { flag: 'r+' });
  } catch (error) {
    if (systemCode(error) !== 'ENOENT') throw error;
  }
}
