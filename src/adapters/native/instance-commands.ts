/**
 * Runs commands in instances, beside their programs (runtime/execute-as-program of
 * ports/runtime.ts).
 */
import { CodedError } from '../../core/model/errors.ts';
import type { Assignment } from '../../core/model/messages/messages.ts';
import { explainInability } from '../../core/model/spec/runtime-abilities.ts';
import type { Clock } from '../../ports/clock.ts';
import type { CommandRequest, RunningCommand } from '../../ports/runtime.ts';
import {
  type Cgroups,
  cgroupMembers,
  createInnerGroup,
  innerGroups,
  removeInnerGroup,
} from '../shared/linux/cgroup.ts';
import { signalProcess } from '../shared/linux/proc.ts';
import { endProcessTree, killProcessTree, type ProcessTree } from '../shared/linux/process-tree.ts';
import { followCommand } from '../shared/supervisor/follow-command.ts';
import type { NativeInstance } from '../shared/supervisor/instance.ts';
import { execute, type ProcessScope, runOf, startFailure } from '../shared/supervisor/run.ts';
import { instanceEnvironment } from './environment.ts';
import { hostsFileOf } from './hosts-file.ts';
import { chainTo } from './linux/exec-chain.ts';
import { findProgram } from './linux/executable.ts';
import type { Isolation } from './linux/isolation.ts';

export class InstanceCommands {
  readonly #clock: Clock;
  readonly #isolation: Isolation;
  readonly #cgroups: () => Cgroups;
  readonly #nodeUid: string;
  readonly #running = new Set<ProcessTree>();
  /** The instances that have had a command while they were stopped, and may have its processes. */
  readonly usedWhileStopped = new Set<string>();
  #started = 0;
  #isClosed = false;

  constructor(clock: Clock, isolation: Isolation, cgroups: () => Cgroups, nodeUid: string) {
    this.#clock = clock;
    this.#isolation = isolation;
    this.#cgroups = cgroups;
    this.#nodeUid = nodeUid;
  }

  async start(
    instance: NativeInstance | undefined,
    assignment: Assignment,
    request: CommandRequest,
  ): Promise<RunningCommand> {
    const { command, secrets, streams } = request;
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
      const { startInTerminal } = await import('../shared/linux/terminal.ts');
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
      ? request.mayBeStopped && this.#restoreScope(instance, assignment)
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
    const tree = { ...runOf(child, run), cgroup };
    this.#running.add(tree);
    // As in a container, the remaining processes are terminated when the first one exits.
    child.once('exit', () => void endProcessTree(this.#clock, tree));
    const running = followCommand(this.#clock, child, tree, request);
    void running.exit.then(() => this.#running.delete(tree));
    return running;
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

  /**
   * Creates the control groups of a stopped instance again. The instance's environment and files
   * decide what a command runs, so the command needs the same limits as the program. The groups are
   * removed when the instance starts or is removed.
   */
  #restoreScope({ folders }: NativeInstance, { id, spec }: Assignment): ProcessScope {
    this.usedWhileStopped.add(id);
    const cgroups = this.#cgroups().create(id, spec.resources);
    return { cgroups, uid: this.#isolation.idOf(folders) };
  }
}
