/**
 * Reads /proc (proc(5)). The reads are synchronous: the files are in the kernel's memory, and one
 * read takes about ten microseconds, less than Node's thread pool needs.
 */
import { closeSync, openSync, readdirSync, readFileSync, readSync } from 'node:fs';
import { uptime } from 'node:os';

export interface ProcessStat {
  /** Z (zombie) or X (dead) once the first thread has exited; see `isEnded`. */
  readonly state: string;
  readonly parent: number;
  readonly session: number;
  /** The number of running threads, plus the first thread even if it has exited. */
  readonly threads: number;
  /**
   * The process's start time in clock ticks since boot. Pids are reused, so identifying a process
   * requires its pid, the boot id and this time.
   */
  readonly startTicks: number;
}

/**
 * Parses `/proc/<pid>/stat`. The process name may contain spaces and parentheses, so fields are
 * counted from the last parenthesis.
 */
export function parseStat(text: string): ProcessStat | null {
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  const [state, parent, session, threads, startTicks] = [
    fields[0],
    Number(fields[1]),
    Number(fields[3]),
    Number(fields[17]),
    Number(fields[19]),
  ];
  const numbers = [parent, session, threads, startTicks];
  if (state === undefined || !numbers.every(Number.isInteger)) return null;
  return { state, parent, session, threads, startTicks };
}

/** Returns null if there is no such process. */
export function readStat(pid: number): ProcessStat | null {
  const text = readOrNull(`/proc/${pid}/stat`);
  return text === null ? null : parseStat(text);
}

/**
 * Whether the process has exited. State Z alone is not enough, because a process whose first thread
 * has exited is in that state while its other threads still run.
 */
export function isEnded(stat: ProcessStat | null): boolean {
  return stat === null || stat.state === 'X' || (stat.state === 'Z' && stat.threads <= 1);
}

/** Returns the kernel's boot id, which changes with every boot. */
export function bootId(): string {
  return readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
}

/** The time since init has started, which in a system container is later than the kernel. */
export function uptimeMs(): number {
  const msPerTick = 10;
  return Math.max(0, uptime() * 1_000 - (readStat(1)?.startTicks ?? 0) * msPerTick);
}

export interface MarkedProcess {
  readonly pid: number;
  readonly session: number;
  /** The process's environment at the time of exec. */
  readonly environment: ReadonlyMap<string, string>;
}

/**
 * How much of a process's environment is read. Without a limit, a service could slow tendril down
 * with megabytes of variables.
 */
const ENVIRONMENT_BYTES = 1024 * 1024;
/** V8 runs a full collection after every few allocations of this size, so all reads share one. */
const environmentBuffer = Buffer.allocUnsafe(ENVIRONMENT_BYTES);

/**
 * Returns the running processes whose environment contains all variables in `marks`, or that belong
 * to `session`. Any process can set those variables, so `believes` decides which users' processes
 * to trust.
 */
export function findProcesses(
  marks: Readonly<Record<string, string>>,
  session: number | null,
  believes: (uid: number) => boolean = () => true,
): MarkedProcess[] {
  const found: MarkedProcess[] = [];
  const wanted = Object.entries(marks).map(([name, value]) => `${name}=${value}`);
  for (const name of readdirSync('/proc')) {
    const pid = Number(name);
    if (!Number.isInteger(pid) || pid === process.pid) continue;
    const stat = readStat(pid);
    if (stat === null || isEnded(stat)) continue;
    const environment = believes(userOf(pid)) ? environmentOf(pid) : '';
    const isMarked =
      environment !== '' && wanted.every((mark) => `\0${environment}`.includes(`\0${mark}\0`));
    if (isMarked || stat.session === session)
      found.push({
        pid,
        session: stat.session,
        environment: new Map(environment.split('\0').map(splitEntry)),
      });
  }
  return found;
}

function environmentOf(pid: number): string {
  let file: number;
  try {
    file = openSync(`/proc/${pid}/environ`, 'r');
  } catch {
    return '';
  }
  try {
    let length = 0;
    for (let read = -1; read !== 0 && length < ENVIRONMENT_BYTES; length += read)
      read = readSync(file, environmentBuffer, { offset: length });
    return environmentBuffer.toString('latin1', 0, length);
  } catch {
    return ''; // it has ended
  } finally {
    closeSync(file);
  }
}

/** Ids of the running processes whose user is one of `uids`. */
export function processesOf(uids: ReadonlySet<number>): number[] {
  if (uids.size === 0) return [];
  return readdirSync('/proc')
    .map(Number)
    .filter((pid) => Number.isInteger(pid) && uids.has(userOf(pid)) && !isEnded(readStat(pid)));
}

/** The user ids that have a process, including one that has exited but is not reaped yet. */
export function runningUsers(): ReadonlySet<number> {
  return new Set(readdirSync('/proc').map(Number).filter(Number.isInteger).map(userOf));
}

/**
 * Returns the real user id of a process, or -1 if it has exited. The owner of /proc/PID cannot be
 * used, because it is root for a process that is not dumpable.
 */
function userOf(pid: number): number {
  return Number(/^Uid:\t(\d+)/m.exec(readOrNull(`/proc/${pid}/status`) ?? '')?.[1] ?? -1);
}

function splitEntry(entry: string): [string, string] {
  const at = entry.indexOf('=');
  return [entry.slice(0, at), entry.slice(at + 1)];
}

/** Sends a signal. Ignores processes that have exited or belong to another user. */
export function signalProcess(pid: number, signal: NodeJS.Signals | number): void {
  try {
    process.kill(pid, signal);
  } catch {
    // ESRCH: the process has exited. EPERM: it has changed its user, and exits with its leader.
  }
}

export function readOrNull(path: string): string | null {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return null;
  }
}
