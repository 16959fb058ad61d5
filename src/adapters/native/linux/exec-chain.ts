/**
 * The programs that run one after another in the process of an instance. Each replaces the previous
 * one by exec, so none stays in memory.
 *
 *   sh        limits the number of processes, enters the control groups, raises oom_score_adj,
 *             closes tendril's files
 *   nsenter   enters the mount namespace of the instances
 *   setpriv   changes to the instance's user
 *   unshare   creates a user namespace, if the user is a generated one (user-namespace.ts)
 *   sh        enters the working directory, sets the environment
 *
 * An instance without a user of its own needs only the two shells.
 *
 * The spec's environment must not reach a program that runs as root, where `LD_PRELOAD` would load
 * code. Its variables therefore have meaningless names until the last `sh`.
 */
import { readFileSync } from 'node:fs';
import { limits } from '../../../core/base/limits/limits.ts';
import { closeFiles } from '../../shared/linux/close-files.ts';
import type { Chain } from '../../shared/supervisor/run.ts';
import type { Launch } from '../launcher.ts';

/** The commands that change from root to the instance's user. */
export interface UserSwitch {
  readonly words: readonly string[];
  /**
   * A descriptor of the mount namespace. The child inherits it as NAMESPACE_FD, because tendril may
   * exit before the child uses it.
   */
  readonly namespace: number;
  /** Whether the user id belongs to this instance alone. */
  readonly hasOwnId: boolean;
}

export const NAMESPACE_FD = 3;

/**
 * The kernel counts processes per user id, so only an instance with its own id can have a limit.
 * The option is `-p` in dash and `-u` in other shells. Both fail if tendril itself runs under a
 * lower limit, which then applies.
 */
const LIMIT_PROCESSES = `{ ulimit -p ${limits.instanceProcesses} || ulimit -u ${limits.instanceProcesses}; } 2> /dev/null;`;

/** proc(5), oom_score_adj */
const OOM_SCORE_MAX = 1000;

/**
 * Shell code that runs the program and writes its exit code to a file, so that the code is known
 * even if tendril restarts meanwhile. The program does not inherit the file, and the shell survives
 * the SIGTERM that tendril sends to both of them.
 */
const RUN_AND_NOTE_EXIT = [
  'exec 4>"$1" 5>&2; shift; trap : TERM;',
  // Silence the shell's own stderr, because shells print a message when a program is killed.
  `exec 2> /dev/null; (exec "$@" 2>&5 ${NAMESPACE_FD}>&- 4>&- 5>&-);`,
  'set -- $?; echo $1 >&4; exit $1',
].join(' ');

/**
 * Builds the chain of commands that starts the program. Without `entrance`, the program runs as
 * tendril's user. `exitFile` is where its exit code is written, as a path in the instance's mount
 * namespace.
 */
export function chainTo(
  { executable, args, workingDir }: Launch,
  groups: readonly string[],
  environment: Readonly<Record<string, string>>,
  entrance: UserSwitch | null,
  exitFile?: string,
): Chain {
  const hidden = hide(environment);
  const first = `${entrance?.hasOwnId ? LIMIT_PROCESSES : ''} ${enterGroups(groups.length)} ${closeFiles(NAMESPACE_FD + 1)}`;
  const last = `cd "$1" || exit 125; shift; unset OLDPWD SHLVL; ${hidden.script} ${exitFile === undefined ? `exec "$@" ${NAMESPACE_FD}>&-` : RUN_AND_NOTE_EXIT}`;
  return {
    words: [
      ...(['/bin/sh', '-c', first, 'sh', String(oomScore()), ...groups] as const),
      ...(entrance?.words ?? []),
      ...['/bin/sh', '-c', last, 'sh', workingDir],
      ...(exitFile === undefined ? [] : [exitFile]),
      ...[executable, ...args],
    ],
    environment: hidden.environment,
  };
}

/**
 * Returns shell code that sets oom_score_adj and joins `count` control groups. It uses no shell
 * variables, because they could collide with the instance's environment.
 */
function enterGroups(count: number): string {
  const entering = Array.from(
    { length: count },
    (_, index) => `echo $$ > "$${index + 2}/cgroup.procs" || exit 125; `,
  );
  return `{ echo "$1" > /proc/self/oom_score_adj; } 2> /dev/null; ${entering.join('')}shift ${count + 1};`;
}

/**
 * Gives the environment variables meaningless names, so that they cannot affect the commands that
 * run as root. The returned script restores the original names.
 */
function hide(environment: Readonly<Record<string, string>>): {
  environment: Record<string, string>;
  script: string;
} {
  let prefix = 'T';
  while (Object.keys(environment).some((name) => name.startsWith(prefix))) prefix += 'T';
  const all = Object.entries(environment);
  const plain = all.filter(([name]) => isHarmless(name));
  const covered = all.filter(([name]) => !isHarmless(name));
  const exports = covered.map(
    ([name], index) => `export ${name}="$${prefix}${index}"; unset ${prefix}${index};`,
  );
  return {
    environment: Object.fromEntries([
      ...plain,
      ...covered.map(([, value], index) => [`${prefix}${index}`, value]),
    ]),
    script: exports.join(' '),
  };
}

/**
 * Whether `hide` leaves a variable's name unchanged. It does so for the marker variables by which
 * tendril finds the process, and for variables that some shells do not let scripts set.
 */
function isHarmless(name: string): boolean {
  return name.startsWith('TENDRIL_') || ['EUID', 'PPID', 'UID'].includes(name);
}

let ownOomScore: number | null = null;
function oomScore(): number {
  ownOomScore ??= Number(readFileSync('/proc/self/oom_score_adj', 'utf8'));
  return Math.min(OOM_SCORE_MAX, ownOomScore + limits.instanceOomScore);
}
