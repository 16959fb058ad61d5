/**
 * The one process that stays beside each container. It becomes the parent of the container's
 * program, copies its output to the log, and records its exit code, whether tendril runs or not.
 * That needs prctl(2), which a shell cannot call, and Node would take a hundred times the memory of
 * Perl, which is part of every Debian system.
 *
 *  - oci/no-unrecorded-container: The monitor kills its container unless tendril confirms that it
 *    has written the instance's record.
 *  - oci/no-host-descriptors: A container inherits only pipes, a terminal or its own /dev/null.
 *    With the log file itself, `echo >/dev/stdout` would truncate the log.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync } from 'node:fs';
import { Duplex } from 'node:stream';
import { assert, must } from '../../core/base/assert.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { Clock } from '../../ports/clock.ts';
import { isMissingProgram } from '../shared/containers/container-settings.ts';
import { signalProcess } from '../shared/linux/proc.ts';
import type { LogFile } from '../shared/supervisor/logs/log-file.ts';
import { startFailure } from '../shared/supervisor/run.ts';
import { STANDARD_PATH, SYSCALLS } from './machine-support.ts';

/** Descriptor 3 is a socket to tendril. Constants are numbers, because modules cost memory. */
const MONITOR = String.raw`
my ($name, $prctl, $recvmsg, $exit_file, $stop_signal, $grace, $input, $bundle, @runtime) = @ARGV;
$0 = "tendril-monitor $name";
${closeFilesFrom(4)}
open my $tendril, '+<&=', 3;
my ($pid, $is_running, $status, $interrupted, $console, $bytes);
sub fail { syswrite $tendril, "failed: @_"; kill 'KILL', $pid if $pid; exit 125 }

$SIG{PIPE} = $SIG{HUP} = $SIG{CHLD} = sub {};
$SIG{ALRM} = sub { kill 'KILL', $pid if $pid };
sub stop { kill $stop_signal, $pid and alarm $grace if $pid and $is_running }
$SIG{TERM} = sub { $interrupted or stop; $interrupted = ' interrupted' };
{ open my $own, '>', 'monitor'; syswrite $own, "$$\n" }
syscall($prctl, 36, 1, 0, 0, 0) == 0 or fail "prctl: $!"; # PR_SET_CHILD_SUBREAPER
pipe my $output, my $writer or fail "pipe: $!";
pipe my $open_input, my $never_written or fail "pipe: $!";
chmod 0666, $writer; # any user of the container may open /dev/stdout
if ($input eq 'terminal') {
  socket $console, 1, 1, 0; # AF_UNIX, SOCK_STREAM
  bind $console, pack 'S Z*', 1, 'console' and listen $console, 1 or fail "console: $!";
}

sub run_runtime {
  my ($from, $to, @words) = @_;
  my $child = fork // fail "fork: $!";
  if (!$child) {
    $input eq 'open' ? open STDIN, '<&', $open_input : open STDIN, '<', '/dev/null';
    open STDOUT, '>&', $to;
    open STDERR, '>&', $to;
    exec @runtime, @words, $name or die "$runtime[0]: $!\n";
  }
  close $to;
  waitpid $child, 0;
  return unless $?;
  if (open my $reason, '<', 'hook-error') { $from = $reason } # crun drops the output of hooks
  sysread $from, $bytes, 2000;
  fail $bytes;
}
sub report { syswrite $tendril, shift; <$tendril> or kill('KILL', $pid), exit 125 }

my @terminal = $console ? ('--console-socket', 'console') : ();
run_runtime $output, $writer, 'create', '--pid-file', "$bundle/pid", @terminal;
open my $pid_file, '<', 'pid';
$pid = int <$pid_file> or fail 'no process id';
if ($console) {
  # The runtime has sent the terminal as SCM_RIGHTS: see cmsg(3).
  accept my $connection, $console;
  my ($text, $control) = map { pack 'x64' } 1, 2;
  my $vector = pack 'P L!', $text, 64;
  my $message = pack 'L! L! P L! P L! L!', 0, 0, $vector, 1, $control, 64, 0;
  syscall($recvmsg, fileno $connection, $message, 0) > 0 or fail "recvmsg: $!";
  open $output, '<&=', (unpack 'L! i i i', $control)[3];
}
report "ok $pid";
{ pipe my $from, my $to or fail "pipe: $!"; run_runtime $from, $to, 'start' }
$is_running = 1;
stop if $interrupted;
report "ok $pid";

sub copy_output {
  vec(my $ready, fileno $output, 1) = 1;
  select($ready, undef, undef, shift) > 0 or return 0;
  sysread $output, $bytes, 65536 or return undef $output;
  syswrite STDOUT, $bytes;
  return 1;
}
# SIGCHLD is missed just before select, which is likely right after the last output.
my $was_active = 1;
until (defined $status) {
  my $ended = waitpid -1, $output ? 1 : 0; # WNOHANG
  if ($ended == $pid) { ($status, $pid) = ($?, 0) }
  elsif ($ended < 0) { exit 125 }
  elsif ($ended == 0) { $was_active = copy_output($was_active ? 1 : 30) }
}
# With the node's PID namespace, other processes may go on writing.
for (1 .. 64) { $output and copy_output 0 or last }
my $code = $status & 127 ? 128 + ($status & 127) : $status >> 8;
open my $exit, '>', $exit_file;
syswrite $exit, "$code$interrupted\n";
exit $code;
`;

export interface MonitorRequest {
  readonly id: string;
  /** The OCI runtime and its global options. */
  readonly runtime: readonly string[];
  /** Contains `config.json`, and receives the files `pid` and `monitor`. */
  readonly bundle: string;
  readonly exitFile: string;
  /** The monitor passes SIGTERM on as this signal, and records the exit as interrupted. */
  readonly stopSignal: number;
  /** How long after that signal the monitor kills the container. */
  readonly graceMs: number;
  readonly input: 'closed' | 'open' | 'terminal';
  readonly log: LogFile;
  /** Called before the program runs, which a rejection prevents. */
  readonly onCreated: (pid: number) => Promise<void>;
  /** Writes the record. */
  readonly onStarted: (monitor: ChildProcess) => void;
}

/** Resolves when the container runs. After a rejection, the caller kills what is left of it. */
export async function startMonitor(clock: Clock, request: MonitorRequest): Promise<void> {
  const monitor = spawnMonitor(request);
  const { pid } = monitor;
  if (pid === undefined) throw await startFailure(monitor);
  const socket = monitor.stdio[3];
  assert(socket instanceof Duplex, 'the pipes of a child are sockets');
  let cancelTimer = () => {};
  const failure = new Promise<string>((resolve) => {
    cancelTimer = clock.startTimer(limits.containerStartMs, () => resolve('the start timed out'));
    socket.on('error', () => undefined);
    socket.once('close', () => resolve("the container's monitor has exited"));
  });
  const readReport = async () => {
    const report = new Promise<Buffer>((resolve) => socket.once('data', resolve));
    return parseReport(String(await Promise.race([report, failure])));
  };
  try {
    await request.onCreated(await readReport());
    socket.write('\n');
    await readReport();
    request.onStarted(monitor);
    await new Promise((resolve) => socket.write('\n', resolve));
  } catch (error) {
    monitor.removeAllListeners('exit');
    signalProcess(-pid, 'SIGKILL'); // the process group includes the OCI runtime
    throw error;
  } finally {
    cancelTimer();
    socket.destroy();
  }
}

/** Returns the process id of the container, or throws the reason for a failure. */
function parseReport(report: string): number {
  if (report.startsWith('ok ')) return Number(report.slice(3));
  const message = report
    .replace(/^failed: /, '')
    .replace(/^time=\S+ level=\w+ msg="(.*)"$/gm, '$1')
    .replaceAll('\\"', '"')
    .trim();
  throw new CodedError(isMissingProgram(message) ? 'command_not_found' : 'runtime_failed', message);
}

function spawnMonitor({
  bundle,
  exitFile,
  graceMs,
  id,
  input,
  log,
  runtime,
  stopSignal,
}: MonitorRequest): ChildProcess {
  const { prctl, recvmsg } = must(SYSCALLS[process.arch], 'a supported architecture');
  const graceSeconds = Math.max(1, Math.ceil(graceMs / 1_000));
  const words = [id, prctl, recvmsg, exitFile, stopSignal, graceSeconds, input, bundle].map(String);
  const output = log.openForAppend();
  try {
    return spawn('perl', ['-e', MONITOR, '--', ...words, ...runtime], {
      cwd: bundle,
      env: hostEnvironment(),
      detached: true,
      stdio: ['ignore', output, output, 'pipe'],
    });
  } finally {
    closeSync(output);
  }
}

/** Perl that closes the inherited descriptors. LevelDB's are not closed on exec. */
export function closeFilesFrom(first: number): string {
  return `opendir my $inherited, '/proc/self/fd';
my @descriptors = grep { $_ >= ${first} } readdir $inherited;
closedir $inherited;
for (@descriptors) { open my $file, '<&=', $_ }`;
}

/** The OCI runtime would act on other variables of tendril, such as `NOTIFY_SOCKET`. */
export function hostEnvironment(): Record<string, string> {
  return { PATH: process.env.PATH || STANDARD_PATH };
}
