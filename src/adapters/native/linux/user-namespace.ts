/**
 * Keeps a process instance out of a container that has taken its user id (ADR 0036). The kernel
 * lets a process trace another process with the same id, and open its files below /proc, only if
 * both are in the same user namespace. So each program with a generated id gets a namespace of its
 * own, in which only that id is mapped.
 *
 * The instance's user creates the namespace, because the kernel charges inotify instances and other
 * per-user resources to the namespace's creator as well.
 */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { CodedError } from '../../../core/model/errors.ts';
import { readOrNull } from '../../shared/linux/proc.ts';

/** The errors of unshare(1) that depend only on the machine's kernel, policy and util-linux. */
const UNSUPPORTED =
  /^unshare: .*(not permitted|permission denied|invalid argument|read-only|not implemented|unrecognized option)/i;

/**
 * Continues the options of setpriv with a command prefix that creates the namespace. Debian and
 * Ubuntu may require CAP_SYS_ADMIN for that. The kernel drops the capability when the namespace is
 * entered, and unshare executes nothing if it fails.
 */
export function wordsToUnshareUser(unshare: string): readonly string[] {
  return ['--inh-caps=+sys_admin', '--ambient-caps=+sys_admin', unshare, '--map-current-user'];
}

/**
 * Runs a shell behind `prefix`, which creates a user namespace. Returns why this machine has no
 * user namespaces, or null if it has them. Rejects with a CodedError after any failure that a
 * service could have caused, such as a full process table, so that no service can disable them.
 */
export async function probeUserNamespace(
  prefix: readonly string[],
  timeoutMs: number,
): Promise<string | null> {
  if (readOrNull('/proc/sys/user/max_user_namespaces')?.trim() === '0')
    return 'user.max_user_namespaces is 0';
  const [program = '', ...words] = [...prefix, '/bin/sh', '-c', ':'];
  try {
    await promisify(execFile)(program, words, { env: { LC_ALL: 'C' }, timeout: timeoutMs });
    return null;
  } catch (error) {
    const output = String((error as { stderr?: unknown }).stderr ?? '').trim();
    const [line = ''] = output.split('\n', 1);
    if (UNSUPPORTED.test(line)) return line;
    // The limit applies to each user, and a container can exhaust it under the probe's user id.
    if (/^unshare: .*no space left/i.test(line)) return null;
    const cause = line || 'the test did not finish';
    throw new CodedError('runtime_failed', `cannot create a user namespace: ${cause}`, [], error);
  }
}
