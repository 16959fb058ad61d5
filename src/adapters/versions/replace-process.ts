/** execve(2), which Node 20 does not offer. */
import { getSystemErrorName } from 'node:util';
import koffi from 'koffi';

const libc = koffi.load(null);
const execve = libc.func('int execve(const char *, const char **, const char **)');
const fcntl = libc.func('int fcntl(int, int, ...)');
const F_SETFD = 2;

/**
 * Starts this program again with the same arguments. The process keeps its id, so systemd, a
 * container engine and a shell notice nothing.
 */
export function replaceProcess(env: NodeJS.ProcessEnv): never {
  // Node has marked the standard streams to be closed.
  for (const descriptor of [0, 1, 2]) fcntl(descriptor, F_SETFD, 'int', 0);
  const words = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  const variables = Object.entries(env).map(([name, value]) => `${name}=${value}`);
  execve(process.execPath, [...words, null], [...variables, null]);
  throw new Error(`${process.execPath} cannot be started: ${getSystemErrorName(-koffi.errno())}`);
}
