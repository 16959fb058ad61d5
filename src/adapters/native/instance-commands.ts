/**
 * Runs commands in instances, beside their programs (runtime/execute-as-program of
 * ports/runtime.ts).
 */
import type { ChildProcess } from 'node:child_process';
import { PassThrough, pipeline, type Readable } from 'node:stream';
import { CodedError } from '../../core/model/errors.ts';
import type { Assignment } from '../../core/model/messages/messages.ts';
import { explainInability } from '../../core/model/spec/runtime-abilities.ts';
import type { Clock } from '../../ports/clock.ts';
import type {
  CommandRequest,
  CommandStreams,
  RunningCommand,
  RuntimeExit,
} from '../../ports/runtime.ts';
import { instanceEnvironment } from './environment.ts';
import { hostsFileOf } from './hosts-file.ts';
import type { NativeInstance } from './instance.ts';
import { cgroupMembers, createInnerGroup, innerGroups, removeInnerGroup } from './linux/cgroup.ts';
import { chainTo } from './linux/exec-chain.ts';
import { findProgram } from './linux/executable.ts';
import type { Isolation } from './linux/isolation.ts';
import { signalProcess } from './linux/proc.ts';
import { endProcessTree, killProcessTree, type ProcessTree } from './linux/process-tree.ts';
import { execute, exitOf, type ProcessScope, runOf, startFailure } from './run.ts';

/** The control groups of a stopped instance are gone. */
const NO_SCOPE: ProcessScope = { cgroups: [], uid: null };

export class InstanceCommands {
  readonly #clock: Clock;
  readonly #isolation: Isolation;
  readonly #nodeUid: string;
  readonly #running = new Set<ProcessTree>();
  #started = 0;
  #isClosed = false;

  constructor(clock: Clock, isolation: Isolation, nodeUid: string) {
    this.#clock = clock;
    this.#isolation = isolation;
    this.#nodeUid = nodeUid;
  }

  async start(
    instance: NativeInstance | undefined,
    assignment: Assignment,
    request: CommandRequest,
  ): Promise<RunningCommand> {
    const { command, secrets, signal, streams } = request;
    const { id, spec } = assignment;
    if (instance === undefined) throw new CodedError('not_found', `instance ${id}`);
    const inability = explainInability(spec.runtime, 'execute');
    if (inability !== null) throw new CodedError('conflict', inability);
    const runAs = await this.#isolation.runAs(id, spec, instance.folders);
    const hostsFile = hostsFileOf(instance.folders, runAs);
    const userSwitch =
      runAs.user && (await this.#isolation.entranceOf(runAs.user, false, hostsFile));
    const launch = findProgram(command, spec, runAs);
    if (streams?.terminal) {
      findProgram(['script'], spec, runAs);
      const { startInTerminal } = await import('./linux/terminal.ts');
      const start = (inner: CommandRequest) => this.start(instance, assignment, inner);
      return startInTerminal(start, request, streams, streams.terminal);
    }
    const hostPorts = Object.fromEntries(instance.endpoints.map(({ name, port }) => [name, port]));
    const environment = instanceEnvironment(
      { assignment, secrets, hostPorts },
      this.#nodeUid,
      runAs,
    );
    // Do not await between this check and the start, because a stop terminates only the processes
    // that it finds.
    if (this.#isClosed) throw new CodedError('unavailable', 'the runtime is closed');
    const hasEnded = instance.run === null || instance.run.exit !== null;
    const run = hasEnded
      ? request.mayBeStopped && NO_SCOPE
      : !instance.run?.stopRequested && instance.run;
    if (!run) throw new CodedError('conflict', `instance ${id} is not running`);
    this.#started += 1;
    const cgroup = createInnerGroup(run.cgroups, `command-${this.#started}`);
    const cgroups = run.cgroups.map((group) => (cgroup?.startsWith(`${group}/`) ? cgroup : group));
    const child = execute(
      chainTo(launch, cgroups, environment, userSwitch),
      userSwitch ? ['pipe', 'pipe', userSwitch.namespace] : ['pipe', 'pipe'],
      streams ? 'pipe' : 'ignore',
    );
    if (child.pid === undefined) throw await startFailure(child);
    return this.#follow(child, { ...runOf(child, run), cgroup }, signal, streams);
  }

  /** Terminates the commands that were left behind by a crash of tendril. */
  endOrphans(instances: Iterable<NativeInstance>): void {
    for (const { run } of instances)
      for (const group of innerGroups(run?.cgroups ?? [])) {
        for (const pid of cgroupMembers([group])) signalProcess(pid, 'SIGKILL');
        removeInnerGroup(group);
      }
  }

  /** Terminates all commands. */
  close(): void {
    this.#isClosed = true;
    for (const tree of this.#running) killProcessTree(tree);
  }

  #follow(
    child: ChildProcess,
    tree: ProcessTree & ProcessScope,
    signal: AbortSignal,
    streams: CommandStreams | undefined,
  ): RunningCommand {
    const output = new PassThrough();
    const { stdin, stdout, stderr } = child;
    stdout?.pipe(output, { end: false });
    if (streams && stdin && stderr) {
      pipeline(streams.input, stdin, () => undefined); // a command need not read its input
      void passErrors(stderr, streams);
    } else stderr?.pipe(output, { end: false });
    this.#running.add(tree);
    const exit = new Promise<RuntimeExit>((resolve) => {
      const ended = (exit: RuntimeExit): void => {
        signal.removeEventListener('abort', abort);
        this.#running.delete(tree);
        stdout?.unpipe(output);
        output.end();
        resolve(exit);
      };
      const abort = async (): Promise<void> => {
        await endProcessTree(this.#clock, tree);
        // Report the exit without waiting for the output to close, because a process that escaped
        // the kill may keep it open.
        ended({ exitCode: null, reason: 'stopped' });
      };
      // As in a container, the remaining processes are terminated when the first one exits.
      child.once('exit', () => void endProcessTree(this.#clock, tree));
      child.once('close', (code, killedBy) => ended(exitOf(code, killedBy, tree.cgroups)));
      if (signal.aborted) void abort();
      else signal.addEventListener('abort', abort);
    });
    return { output, exit };
  }
}

async function passErrors(stderr: Readable, { writeErrors }: CommandStreams): Promise<void> {
  for await (const bytes of stderr) await writeErrors(bytes);
}
