/**
 * The instances on a simulated machine, and the runtime port to them. Instances belong to the
 * machine and outlive the process that started them, but not a power cut. The port keeps
 * runtime/idempotent-start, runtime/survive-restart, runtime/report-exit-once,
 * runtime/graceful-stop, runtime/keep-output and runtime/clean-failure (ports/runtime.ts). The host
 * checks that no instance starts again without a cause, and that all instances fit on the machine
 * and share no port.
 */

import { chance, integerBetween, type Random } from '../core/base/prng.ts';
import { ok, type Result, refused } from '../core/base/result.ts';
import { add, requirementOf, ZERO } from '../core/capacity/vectors.ts';
import type { ConditionFindings } from '../core/model/conditions.ts';
import { CodedError } from '../core/model/errors.ts';
import type { Assignment, Endpoint } from '../core/model/messages/messages.ts';
import type { ResourceVector } from '../core/model/messages/summary.ts';
import type { ResourceUse } from '../core/model/spec/self-organising.ts';
import type { PortSpec, RuntimeName } from '../core/model/spec/service.ts';
import type { OnProgress } from '../drivers/agent/instance-hooks.ts';
import type { Clock } from '../ports/clock.ts';
import type { HttpProbe } from '../ports/http-probe.ts';
import type { UserConnections } from '../ports/latency-probe.ts';
import type {
  CommandRequest,
  FoundInstance,
  InstanceUse,
  ListeningProcess,
  RunningCommand,
  Runtime,
  RuntimeListener,
  StageRequest,
  StartRequest,
} from '../ports/runtime.ts';
import type { LockLease } from '../services/update-locks/core/node-locks.ts';
import { checkCapacity } from './capacity.ts';
import { SimulationFailure } from './kernel/failure.ts';
import type { ProcessLifetime } from './kernel/machine-clock.ts';
import type { Trace } from './kernel/trace.ts';
import { MemoryNodeFiles } from './memory/node-files.ts';
import { TaskPrograms } from './task-programs.ts';

const ENGINE_DOWN = new CodedError('runtime_failed', 'the simulated engine is down');

export interface HostComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly trace: Trace;
  /** Checks a start against the instances on other machines. */
  readonly checkStart: (host: Host, id: string) => void;
}

export interface HostInit {
  readonly name: string;
  readonly total: ResourceVector;
  readonly startMs: number;
  startFailureRate: number;
  /** How much longer than usual a program needs until it listens. */
  warmUpMs?: number;
}

interface SimulatedInstance {
  readonly id: string;
  readonly runtime: RuntimeName;
  readonly assignment: Assignment;
  readonly endpoints: readonly Endpoint[];
  isRunning: boolean;
  exitCode: number | null;
  /** When its program listens and answers. */
  answersAtMs: number;
}

/** How often an instance has started, and how often there was a cause to start it again. */
interface StartCounts {
  starts: number;
  causes: number;
}

export class Host {
  readonly init: HostInit;
  readonly instances = new Map<string, SimulatedInstance>();
  /** The configs and secrets that the node has as files. */
  readonly files = new MemoryNodeFiles();
  readonly starts = new Map<string, StartCounts>();
  /** See `StartNotes`. */
  unready: ReadonlySet<string> = new Set();
  /** The leases of update locks, by the machine's monotonic clock. */
  leases: readonly LockLease[] = [];
  /** The present use of the machine, in percent. */
  use: ResourceUse = { cpu: 10, memory: 10, disk: 10 };
  /** What the kernel reports about the machine. */
  findings: ConditionFindings = {};
  /** While set, the container engine responds to no request until the promise resolves. */
  engineHang: Promise<void> | null = null;
  /** While set, the container engine refuses every request. */
  isEngineDown = false;
  /** Whether the node measures a full disk. Its own writes still succeed. */
  isDiskFull = false;
  /** The users of the programs on these ports. */
  usersOf: (ports: readonly number[]) => UserConnections = () => ({
    connected: [],
    roundTrips: [],
  });
  /** The CPU time that an instance has used so far, or null if it is not simulated. */
  cpuMsOf: (id: string) => number | null = () => null;
  /** The download that staging an instance needs. Scenarios replace it to delay or fail it. */
  download: (assignment: Assignment, onProgress?: OnProgress) => Promise<void> = () =>
    new Promise((resolve) => this.#later(this.init.startMs, resolve));
  readonly #components: HostComponents;
  /** They share the machine with the instances. */
  readonly tasks: TaskPrograms;
  /** The runtimes of the present process. */
  readonly #runtimes = new Map<RuntimeName, SimulatedRuntime>();
  /** The starts in progress. */
  readonly #starting = new Set<() => void>();
  #boots = 0;

  constructor(components: HostComponents, init: HostInit) {
    this.#components = components;
    this.init = init;
    const checkStart = ({ assignment }: StartRequest): void => this.#checkCapacity(assignment);
    this.tasks = new TaskPrograms({ ...components, checkCapacity: checkStart }, init.name);
  }

  get name(): string {
    return this.init.name;
  }

  running(): string[] {
    return [...this.instances.values()].filter((one) => one.isRunning).map((one) => one.id);
  }

  /** The instances whose program has exited with code 0, and is not meant to start again. */
  completed(): string[] {
    return [...this.instances.values()].flatMap(({ assignment, exitCode, id }) =>
      exitCode === 0 && assignment.spec.restart.policy !== 'always' ? id : [],
    );
  }

  attach(runtime: SimulatedRuntime): void {
    this.#runtimes.set(runtime.name, runtime);
  }

  crash(id: string): void {
    this.exit(id, 1);
  }

  exit(id: string, exitCode: number): void {
    const instance = this.instances.get(id);
    if (instance?.isRunning) this.#ended(instance, exitCode, `exited with code ${exitCode}`);
  }

  /** The program does not answer until the returned function is called. */
  stall(id: string): () => void {
    const { clock, trace } = this.#components;
    const instance = this.instances.get(id);
    if (instance) instance.answersAtMs = Number.POSITIVE_INFINITY;
    trace.add(this.name, `${id} stalls`);
    return () => {
      if (instance) instance.answersAtMs = clock.nowMs();
    };
  }

  /**
   * A start in progress may be completed without the process that requested it. A power cut ends
   * all instances, and leaves only their records on the disk.
   */
  processEnded(isPowerCut: boolean): void {
    if (!isPowerCut) {
      for (const start of [...this.#starting])
        if (chance(this.#components.random, 0.5)) start();
        else this.#starting.delete(start);
      return;
    }
    this.#boots += 1;
    this.leases = [];
    this.#starting.clear();
    this.tasks.powerCut();
    for (const instance of this.instances.values()) {
      if (!instance.isRunning) continue;
      instance.isRunning = false;
      this.#startsOf(instance.id).causes += 1;
    }
  }

  start(runtime: SimulatedRuntime, request: StartRequest): Promise<readonly Endpoint[]> {
    const { random } = this.#components;
    const { id } = request.assignment;
    const delayMs = integerBetween(random, 1, this.init.startMs);
    const fails = chance(random, this.init.startFailureRate);
    const lacksProgram = fails && chance(random, 0.3);
    return new Promise((resolve, reject) => {
      const known = this.instances.get(id);
      if (known?.isRunning) {
        runtime.adopted.add(id);
        return resolve(known.endpoints);
      }
      const start = (): void => {
        if (!this.#starting.delete(start)) return;
        this.#startsOf(id).starts += 1;
        this.#components.trace.add(this.name, `${fails ? 'fails to start' : 'starts'} ${id}`);
        if (fails) {
          this.#startsOf(id).causes += 1;
          const code = lacksProgram ? 'command_not_found' : 'runtime_failed';
          if (!runtime.lifetime.isOver) reject(new CodedError(code, 'simulated'));
          return;
        }
        const endpoints = this.#run(runtime, request);
        if (!runtime.lifetime.isOver) resolve(endpoints);
      };
      this.#starting.add(start);
      this.#later(delayMs, start);
    });
  }

  /** The running instance that has this port. */
  instanceAt(port: number): string | undefined {
    for (const { endpoints, id, isRunning } of this.instances.values())
      if (isRunning && endpoints.some((endpoint) => endpoint.port === port)) return id;
    return undefined;
  }

  isAnswering(id: string): boolean {
    const instance = this.instances.get(id);
    return instance?.isRunning === true && instance.answersAtMs <= this.#components.clock.nowMs();
  }

  stop(runtime: SimulatedRuntime, id: string, graceMs: number): Promise<void> {
    const longestMs = Math.max(1, Math.min(graceMs, 3_000));
    const delayMs = integerBetween(this.#components.random, 1, longestMs);
    const instance = this.instances.get(id);
    runtime.adopted.delete(id);
    return new Promise((resolve) => {
      this.#later(instance?.isRunning ? delayMs : 1, () => {
        // The signal was sent, so the instance ends even if the process that sent it has ended.
        if (instance?.isRunning && instance === this.instances.get(id))
          this.#ended(instance, 0, 'stopped');
        if (!runtime.lifetime.isOver) resolve();
      });
    });
  }

  remove(runtime: SimulatedRuntime, id: string): Promise<void> {
    return new Promise((resolve) => {
      this.#later(1, () => {
        if (runtime.lifetime.isOver) return;
        const instance = this.instances.get(id);
        if (instance) instance.isRunning = false;
        this.instances.delete(id);
        resolve();
      });
    });
  }

  reserved(): ResourceVector {
    return [...this.instances.values()]
      .filter(({ isRunning }) => isRunning)
      .reduce((sum, { assignment }) => add(sum, requirementOf(assignment.spec)), ZERO);
  }

  #later(delayMs: number, callback: () => void): void {
    const boot = this.#boots;
    this.#components.clock.startTimer(delayMs, () => {
      if (boot === this.#boots) callback();
    });
  }

  #run(
    runtime: SimulatedRuntime,
    { assignment, hostPorts, address }: StartRequest,
  ): readonly Endpoint[] {
    const { clock, random } = this.#components;
    const { id } = assignment;
    const endpoints = Object.entries(hostPorts).map(([name, port]) => ({ name, address, port }));
    this.#check(assignment, endpoints);
    const { warmUpMs = 0 } = this.init;
    const answersAtMs =
      clock.nowMs() + (endpoints.length > 0 ? warmUpMs + integerBetween(random, 1, 400) : 0);
    this.instances.set(id, {
      id,
      runtime: runtime.name,
      assignment,
      endpoints,
      isRunning: true,
      exitCode: null,
      answersAtMs,
    });
    runtime.adopted.add(id);
    return endpoints;
  }

  #startsOf(id: string): StartCounts {
    const counts = this.starts.get(id) ?? { starts: 0, causes: 0 };
    this.starts.set(id, counts);
    return counts;
  }

  #ended(instance: SimulatedInstance, exitCode: number, reason: string): void {
    instance.isRunning = false;
    instance.exitCode = exitCode;
    this.#startsOf(instance.id).causes += 1;
    this.#components.trace.add(this.name, `${instance.id} ends: ${reason}`);
    this.#runtimes.get(instance.runtime)?.exited(instance.id, exitCode, reason);
  }

  #check(assignment: Assignment, endpoints: readonly Endpoint[]): void {
    const { id } = assignment;
    this.#components.checkStart(this, id);
    const { starts, causes } = this.#startsOf(id);
    if (starts > causes + 1)
      throw new SimulationFailure(
        `${id} on ${this.name} started ${starts} times with ${causes} causes`,
      );
    for (const other of this.instances.values()) {
      if (!other.isRunning || other.id === id) continue;
      const port = other.endpoints.find((one) => endpoints.some((own) => own.port === one.port));
      if (port)
        throw new SimulationFailure(
          `${id} and ${other.id} on ${this.name} share port ${port.port}`,
        );
    }
    this.#checkCapacity(assignment);
  }

  #checkCapacity(assignment: Assignment): void {
    const { name, total } = this.init;
    const instances = [...this.instances.values()].filter(({ isRunning }) => isRunning);
    const running = instances.map((one) => one.assignment);
    checkCapacity(assignment, { name, total, reserved: this.tasks.reserved(), running });
  }
}

/** A process that has ended sees no outcome, or its agent would act beside its successor. */
function neverSettle(): Promise<never> {
  return new Promise(() => undefined);
}

/** The runtime port of one process. */
export class SimulatedRuntime implements Runtime {
  readonly name: RuntimeName;
  readonly lifetime: ProcessLifetime;
  /** The instances whose end has to be reported. */
  readonly adopted = new Set<string>();
  readonly #host: Host;
  #listener: RuntimeListener | null = null;

  constructor(host: Host, name: RuntimeName, lifetime: ProcessLifetime) {
    this.#host = host;
    this.name = name;
    this.lifetime = lifetime;
  }

  async detect(): Promise<{ available: boolean; detail: string }> {
    return { available: true, detail: 'simulated' };
  }

  async ping(): Promise<void> {
    await this.#host.engineHang;
    if (this.lifetime.isOver) return neverSettle();
    if (this.#host.isEngineDown) throw ENGINE_DOWN;
  }

  async open(listener: RuntimeListener): Promise<void> {
    this.#listener = listener;
    this.#host.attach(this);
  }

  async list(): Promise<readonly FoundInstance[]> {
    const own = [...this.#host.instances.values()].filter((one) => one.runtime === this.name);
    for (const one of own) if (one.isRunning) this.adopted.add(one.id);
    return own.map(({ id, isRunning, exitCode, endpoints }) => ({
      id,
      running: isRunning,
      exitCode,
      endpoints,
    }));
  }

  async stage({ assignment, onProgress }: StageRequest): Promise<void> {
    const download = this.#host.download(assignment, onProgress);
    await Promise.allSettled([download]);
    await (this.lifetime.isOver ? neverSettle() : download);
  }

  start(request: StartRequest): Promise<readonly Endpoint[]> {
    if (this.name === 'container' && this.#host.isEngineDown) return Promise.reject(ENGINE_DOWN);
    const hang = this.name === 'container' ? this.#host.engineHang : null;
    const start = () => this.#host.start(this, request);
    if (hang === null) return start();
    return hang.then(() => (this.lifetime.isOver ? neverSettle() : start()));
  }

  async closedPorts(id: string, ports: readonly PortSpec[]): Promise<readonly string[]> {
    return this.#host.isAnswering(id) ? [] : ports.map(({ name }) => name);
  }

  /** The variable `OPENS`, such as `80,443`, limits the ports that a program opens. */
  async openPorts(id: string, ports: readonly PortSpec[]): Promise<readonly PortSpec[]> {
    const opened = this.#host.instances.get(id)?.assignment.spec.env.OPENS?.split(',');
    if (!this.#host.isAnswering(id)) return [];
    return ports.filter(({ containerPort }) => opened?.includes(`${containerPort}`) ?? true);
  }

  async listeningProcess(id: string): Promise<ListeningProcess | null> {
    const instance = this.#host.instances.get(id);
    if (!instance?.isRunning) return null;
    return { pid: 1, ports: instance.endpoints.map(({ port }) => port) };
  }

  async changeFiles(): Promise<boolean> {
    return true;
  }

  /** Every command asks whether the program answers. */
  async execute({ id }: Assignment, { signal }: CommandRequest): Promise<RunningCommand> {
    const exitCode = this.#host.isAnswering(id) && !signal.aborted ? 0 : 1;
    const exit = Promise.resolve({ exitCode, reason: `exited with code ${exitCode}` });
    return { output: this.logs(), exit };
  }

  stop(id: string, graceMs: number): Promise<void> {
    return this.#host.stop(this, id, graceMs);
  }

  remove(id: string): Promise<void> {
    return this.#host.remove(this, id);
  }

  async measure(id: string): Promise<InstanceUse | null> {
    const cpuMs = this.#host.cpuMsOf(id);
    return cpuMs === null ? null : { cpuMs, memoryBytes: 0 };
  }

  async *logs(): AsyncIterable<Uint8Array> {}

  async *readFile(): AsyncIterable<Uint8Array> {}

  async close(): Promise<void> {
    this.#listener = null;
  }

  /**
   * runtime/report-exit-once: reports an end once, if the instance was started or adopted and not
   * stopped.
   */
  exited(id: string, exitCode: number, reason: string): void {
    if (this.lifetime.isOver || !this.adopted.delete(id)) return;
    this.#listener?.exited(id, { exitCode, reason });
  }
}

/** Asks the programs on a machine. One that has stalled answers nothing. */
export class SimulatedHttpProbe implements HttpProbe {
  readonly #host: Host;

  constructor(host: Host) {
    this.#host = host;
  }

  async get(port: number, _path: string, signal: AbortSignal): Promise<Result<number, string>> {
    const instance = this.#host.instanceAt(port);
    if (instance === undefined) return refused('connection refused');
    if (this.#host.isAnswering(instance)) return ok(200);
    await new Promise((resolve) => signal.addEventListener('abort', resolve));
    return refused('timed out waiting for a response');
  }
}
