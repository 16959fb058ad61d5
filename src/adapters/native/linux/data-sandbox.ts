/**
 * Runs programs such as restic and tar on the files of services. They need root's access to files,
 * and a service can replace a folder with a link while they read it (ADR 0038).
 *
 *  - volumes/tools-see-only-data: The program sees only the folders that it is given and the
 *    system's programs. It has no network, cannot open a device in those folders, and
 *    does not outlive tendril. It can execute nothing that it can write, and can reach neither
 *    tendril's open files nor its process group (ADR 0038).
 *  - volumes/folders-stay-apart: A link in a folder below `/data` cannot be followed, so a running
 *    service cannot lead the program from its own folder into another one (ADR 0038).
 */

import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { CodedError } from '../../../core/model/errors.ts';
import { requirePipes } from '../../../io/require-pipes.ts';
import { withoutFiles } from '../../shared/linux/close-files.ts';

export interface SandboxMount {
  /** A folder or a regular file on this machine. The path must contain no symbolic link. */
  readonly source: string;
  /** An absolute path in the sandbox, outside all other mounts. `/data` takes only a folder. */
  readonly target: string;
  readonly isWritable?: boolean;
}

export interface SandboxRequest {
  /** The program, which must be installed below /usr or /bin, and its arguments. */
  readonly command: readonly string[];
  /** What errors call the program, if `command` wraps it. */
  readonly name?: string;
  /** The caller must delete the device files before anyone else sees the folder. */
  readonly mayCreateDevices?: boolean;
  readonly mounts: readonly SandboxMount[];
  readonly env?: Readonly<Record<string, string>>;
  /** Ends the program as soon as its standard error contains this, as if it had exited with 1. */
  readonly failsAt?: string;
  /** Kills the program. The run then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

export interface SandboxedProgram extends Pick<ChildProcessWithoutNullStreams, 'stdin' | 'stdout'> {
  /**
   * Rejects with a `ToolFailure` unless the exit code is 0. Stays pending until `stdout` is read.
   */
  readonly exit: Promise<void>;
}

const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
const NOT_FOUND_EXIT_CODE = 127;
const KEPT_ERROR_LENGTH = 4_096;
const KEPT_OUTPUT_LENGTH = 1024 * 1024;

/**
 * The new root is mounted over /sys, which every machine has and which contains no source. Each
 * source is mounted through the working folder or a descriptor, so it cannot be exchanged after
 * its check. The root becomes read-only, because a link in the data can lead any write there, for
 * example to /etc/ld.so.preload. Only /tmp and /data remain for scratch files.
 */
const SETUP = `set -e
echo 1000 >/proc/self/oom_score_adj
mount -n -t tmpfs -o mode=755,nodev,size=16m sandbox /sys
mkdir /sys/dev /sys/tmp /sys/data
for path in /tmp /data; do
  mount -n -t tmpfs -o mode=755,nodev,nosuid,noexec,size=16m scratch /sys$path
done
for path in /usr /bin /sbin /lib /lib64; do
  if [ -L $path ]; then cp -P $path /sys$path
  elif [ -d $path ]; then mkdir /sys$path; mount -n -o bind,ro $path /sys$path; fi
done
for path in /dev/null /dev/urandom; do : >/sys$path; mount -n -o $DEVICE_MOUNT $path /sys$path; done
while [ "$1" != -- ]; do
  if [ -f "$1" ]; then
    exec 9<"$1"; source=/proc/self/fd/9; found=$(readlink $source)
    mkdir -p "$(dirname "/sys$2")"; : >"/sys$2"
  else
    cd -P "$1"; source=.; found=$PWD
    mkdir -p "/sys$2"
  fi
  [ "$found" = "$1" ] || { echo "$1 is behind a symbolic link" >&2; exit 125; }
  mount -n --no-canonicalize -o "bind,nodev,nosuid,noexec,$3" $source "/sys$2"
  exec 9<&-
  shift 3
done
shift
mount -n -o remount,bind,ro,nodev sandbox /sys
exec chroot /sys setpriv --no-new-privs --inh-caps=-all \\
  --bounding-set=-all,+chown,+dac_override,+fowner,+fsetid,+setfcap$MORE_CAPABILITIES -- "$@"`;

export class ToolFailure extends CodedError {
  readonly exitCode: number | null;
  /** The beginning of the program's standard error. It may contain the names of files. */
  readonly errors: string;

  constructor(program: string, exitCode: number | null, errors: string) {
    const cause = errors.trim().split('\n')[0]?.slice(0, 200) || 'it was killed';
    const isFull = /no space left on device|disk quota exceeded/i.test(errors);
    super(
      isFull ? 'disk_full' : 'volume_failed',
      exitCode === NOT_FOUND_EXIT_CODE
        ? `${program} is not installed on the node`
        : `${program} failed: ${cause}`,
    );
    this.exitCode = exitCode;
    this.errors = errors;
  }
}

export function startInSandbox(request: SandboxRequest): SandboxedProgram {
  const { command, env, failsAt, mounts, name = command[0] ?? '', signal } = request;
  const MORE_CAPABILITIES = request.mayCreateDevices ? ',+mknod' : '';
  signal?.throwIfAborted();
  const isRoot = process.getuid?.() === 0;
  // Only the machine's root could change the modes of its devices.
  const DEVICE_MOUNT = isRoot ? 'bind,ro' : 'bind';
  const [shell = '', ...words] = [
    ...withoutFiles(),
    ...['setpriv', '--pdeathsig', 'KILL', 'unshare', ...(isRoot ? [] : ['--map-root-user'])],
    ...['--mount', '--net', '--ipc', '--pid', '--kill-child'],
    ...['sh', '-c', SETUP, 'sandbox'],
    ...mounts.flatMap(({ isWritable, source, target }) => [
      source,
      target,
      // Linux before 5.10 and util-linux before 2.36.1 ignore nosymfollow.
      `${isWritable ? 'rw' : 'ro'}${target.startsWith('/data/') ? ',nosymfollow' : ''}`,
    ]),
    ...['--', ...command],
  ];
  const child = spawn(shell, words, {
    detached: true,
    env: { ...env, PATH, DEVICE_MOUNT, MORE_CAPABILITIES, LC_ALL: 'C' },
  });
  requirePipes(child);
  const kill = () => {
    child.kill('SIGKILL');
    child.stdout.destroy();
  };
  signal?.addEventListener('abort', kill);
  let errors = '';
  const hasFailed = () => failsAt !== undefined && errors.includes(failsAt);
  child.stderr.on('data', (chunk) => {
    errors = (errors + chunk).slice(0, KEPT_ERROR_LENGTH);
    if (hasFailed()) kill();
  });
  child.stdin.on('error', () => undefined); // the exit code explains why the program stopped reading
  const exit = new Promise<void>((resolve, reject) => {
    child.once('error', (error) => reject(new ToolFailure(name, null, error.message)));
    child.once('close', (code) => {
      signal?.removeEventListener('abort', kill);
      if (signal?.aborted) reject(signal.reason);
      else if (code === 0) resolve();
      else reject(new ToolFailure(name, hasFailed() ? 1 : code, errors));
    });
  });
  exit.catch(() => undefined); // the caller reads the output first
  return { stdin: child.stdin, stdout: child.stdout, exit };
}

/**
 * Resolves with the last megabyte of the program's output. Rejects like `SandboxedProgram.exit`.
 */
export async function runInSandbox(request: SandboxRequest): Promise<string> {
  const { exit, stdin, stdout } = startInSandbox(request);
  let output = '';
  stdin.end();
  stdout.setEncoding('utf8').on('data', (chunk) => {
    output = (output + chunk).slice(-KEPT_OUTPUT_LENGTH);
  });
  await exit;
  return output;
}
