/** Runs commands in containers (runtime/execute-as-program of ports/runtime.ts). */
import { randomUUID } from 'node:crypto';
import { closeSync, openSync, readFileSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import * as z from 'zod/mini';
import { SerialQueue } from '../../async/serial-queue.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { Clock } from '../../ports/clock.ts';
import type { CommandRequest, RunningCommand, TerminalSize } from '../../ports/runtime.ts';
import { O_PATH } from '../shared/containers/container-subpaths.ts';
import { isHere } from '../shared/containers/listening-ports.ts';
import { withoutFiles } from '../shared/linux/close-files.ts';
import { readOrNull } from '../shared/linux/proc.ts';
import { endProcesses, endProcessTree } from '../shared/linux/process-tree.ts';
import { startInTerminal } from '../shared/linux/terminal.ts';
import { followCommand } from '../shared/supervisor/follow-command.ts';
import { execute, runOf, startFailure } from '../shared/supervisor/run.ts';
import { formatConfig } from './bundle-config.ts';
import { type ContainerFolders, runTool } from './container-folders.ts';
import { findInstalled } from './machine-support.ts';
import { closeFilesFrom, hostEnvironment } from './monitor.ts';

const configSchema = z.object({
  linux: z.object({ cgroupsPath: z.string() }),
  process: z.looseObject({ env: z.array(z.string()), oomScoreAdj: z.int() }),
});

/**
 * Runs the OCI runtime, with pipes between it and tendril unless it has a terminal. crun would pass
 * on Node's sockets, which a command cannot open as /dev/stdout, and the node's /dev/null, whose
 * mode the container could change. `crun exec` also ignores the OOM score, so it is inherited. A
 * shell would need a dozen processes for this, in every health check.
 */
const WRAPPER = `
my ($oom_score, $input, @runtime) = @ARGV;
${closeFilesFrom(3)}
{ open my $file, '>', '/proc/self/oom_score_adj'; syswrite $file, $oom_score }
sub run_runtime { exec @runtime; warn "$runtime[0]: $!\\n"; exit 127 }
run_runtime if $input eq 'terminal';
my @copies = map { pipe my $from, my $writer or die; [$from, $writer, $_] } \\*STDOUT, \\*STDERR;
my $pid = fork // die "fork: $!\\n";
if (!$pid) {
  if ($input eq 'closed') { pipe my $empty, my $writer or die; open STDIN, '<&', $empty }
  open $$_[2], '>&', $$_[1] or die for @copies;
  run_runtime;
}
close $$_[1] for @copies;
$| = 1;
while (@copies) {
  my $ready = '';
  vec($ready, fileno $$_[0], 1) = 1 for @copies;
  select($ready, undef, undef, undef) > 0 or next;
  @copies = grep {
    my $bytes;
    !vec $ready, fileno $$_[0], 1 or sysread $$_[0], $bytes, 65536 and print { $$_[2] } $bytes
  } @copies;
}
waitpid $pid, 0;
exit($? & 127 ? 128 + ($? & 127) : $? >> 8);
`;

/** The file system type of pseudoterminals (statfs(2)). */
const DEVPTS = 0x1cd1;

export class OciCommands {
  readonly #clock: Clock;
  /** The function that aborts each running command. */
  readonly #running = new Set<() => Promise<void>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  async start(
    id: string,
    folders: ContainerFolders,
    request: CommandRequest,
  ): Promise<RunningCommand> {
    const { signal, streams } = request;
    const terminal = streams?.terminal;
    if (terminal && !findInstalled('script'))
      throw new CodedError(
        'command_not_found',
        'a terminal needs script of util-linux on the node',
      );
    const runtime = folders.runtimeOf(folders.requireState());
    const config = configSchema.parse(
      JSON.parse(readFileSync(join(folders.bundle, 'config.json'), 'utf8')),
    );
    const file = join(folders.bundle, randomUUID());
    writeFileSync(file, formatConfig(processOf(config.process, request)));
    const isCrun = basename(runtime[0]) === 'crun';
    const input = terminal ? 'terminal' : streams ? 'open' : 'closed';
    const command = [
      ...['perl', '-e', WRAPPER, '--', String(config.process.oomScoreAdj), input],
      ...[...runtime, 'exec', '--process', file, '--pid-file', `${file}.pid`, id],
    ];
    const outer = new AbortController();
    const findPid = () => {
      const pid = Number(readOrNull(`${file}.pid`));
      return isHere({ containerId: config.linux.cgroupsPath, pid }) ? pid : 0;
    };
    // The command has its own session, which would survive the OCI runtime.
    const abort = async () => {
      await endProcesses(this.#clock, findPid());
      outer.abort();
    };
    const cleanUp = () => {
      this.#running.delete(abort);
      signal.removeEventListener('abort', abort);
      for (const path of [file, `${file}.pid`]) rmSync(path, { force: true });
    };
    this.#running.add(abort);
    if (signal.aborted) outer.abort();
    signal.addEventListener('abort', abort);
    const onNode = { command, signal: outer.signal, streams };
    const startOuter = (one: CommandRequest) =>
      this.#spawn({ ...one, command: [...withoutFiles(), ...one.command] });
    const starting = terminal
      ? startInTerminal(startOuter, onNode, streams, terminal)
      : this.#spawn(onNode);
    void starting.then(({ exit }) => exit).then(cleanUp, cleanUp);
    const running = await starting;
    if (!terminal || !isCrun) return running;
    const resizes = new SerialQueue();
    let latest: TerminalSize;
    const resize = (size: TerminalSize) => {
      latest = size;
      resizes
        .run(async () => size === latest && resizeInside(findPid(), size))
        .catch(() => undefined); // the command has exited
    };
    return { ...running, resize };
  }

  async close(): Promise<void> {
    await Promise.all([...this.#running].map((abort) => abort()));
  }

  async #spawn(request: CommandRequest): Promise<RunningCommand> {
    const [program = '', ...words] = request.command;
    const child = execute(
      { words: [program, ...words], environment: hostEnvironment() },
      ['pipe', 'pipe'],
      request.streams ? 'pipe' : 'ignore',
    );
    if (child.pid === undefined) throw await startFailure(child);
    const tree = { ...runOf(child, { cgroups: [], uid: null }), cgroup: null };
    // A wrapper that exits by itself has waited for the OCI runtime.
    child.once('exit', (_, killedBy) => killedBy && void endProcessTree(this.#clock, tree));
    return followCommand(this.#clock, child, tree, request);
  }
}

function processOf(
  program: z.output<typeof configSchema>['process'],
  { command, streams }: CommandRequest,
): object {
  if (!streams?.terminal) return { ...program, args: command, terminal: false };
  const { columns, rows, type } = streams.terminal;
  const env = [...program.env.filter((entry) => !entry.startsWith('TERM=')), `TERM=${type}`];
  return {
    ...program,
    args: command,
    env,
    terminal: true,
    consoleSize: { height: rows, width: columns },
  };
}

/** crun 1.8 does not pass a new size on to the terminal in the container. */
async function resizeInside(pid: number, { columns, rows }: TerminalSize): Promise<void> {
  const input = openSync(`/proc/${pid}/fd/0`, O_PATH);
  const path = `/proc/${process.pid}/fd/${input}`;
  try {
    // The command may have replaced its input with a device that root must not open for it.
    if (statfsSync(path).type === DEVPTS)
      await runTool('stty', ['-F', path, 'rows', `${rows}`, 'cols', `${columns}`]);
  } finally {
    closeSync(input);
  }
}
