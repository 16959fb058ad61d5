/**
 * The programs of tasks on a simulated machine, and the runtime port to them. A program ends by
 * itself, as its command says: `sleep MS CODE`. It outlives the process that has started it, but
 * not a power cut.
 */
import { integerBetween, type Random } from '../core/base/prng.ts';
import { add, requirementOf, ZERO } from '../core/capacity/vectors.ts';
import type { ResourceVector } from '../core/model/messages/summary.ts';
import type { Clock } from '../ports/clock.ts';
import type { Runtime, RuntimeListener, StartRequest } from '../ports/runtime.ts';
import type { ProcessLifetime } from './kernel/machine-clock.ts';
import type { Trace } from './kernel/trace.ts';

export interface TaskProgramsComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly trace: Trace;
  /** Checks that the program fits on the machine. */
  readonly checkCapacity: (request: StartRequest) => void;
}

interface TaskProgram {
  readonly request: StartRequest;
  isRunning: boolean;
  /** Null if nothing has written it down. */
  exitCode: number | null;
}

const START_MS = 50;

export class TaskPrograms {
  readonly #components: TaskProgramsComponents;
  readonly #machine: string;
  readonly #programs = new Map<string, TaskProgram>();
  /** The attempts that have exited with code 0, including those that were removed since. */
  readonly succeeded = new Set<string>();
  /** The attempts that were stopped while they ran. */
  readonly stopped = new Set<string>();
  /** Of the present process. */
  #listener: RuntimeListener | null = null;

  constructor(components: TaskProgramsComponents, machine: string) {
    this.#components = components;
    this.#machine = machine;
  }

  get isUsed(): boolean {
    return this.#programs.size > 0;
  }

  running(): string[] {
    return [...this.#programs].flatMap(([id, { isRunning }]) => (isRunning ? id : []));
  }

  reserved(): ResourceVector {
    let sum = ZERO;
    for (const { isRunning, request } of this.#programs.values())
      if (isRunning) sum = add(sum, requirementOf(request.assignment.spec));
    return sum;
  }

  powerCut(): void {
    for (const program of this.#programs.values()) program.isRunning = false;
  }

  /** The runtime port of one process. */
  runtime(lifetime: ProcessLifetime): Runtime {
    const answer = <T>(value: T): Promise<T> => this.#later(lifetime, () => value);
    return {
      name: 'process',
      detect: async () => ({ available: true, detail: 'simulated' }),
      open: async (listener) => {
        this.#listener = {
          exited: (id, exit) => {
            if (!lifetime.isOver) listener.exited(id, exit);
          },
        };
      },
      list: async () =>
        [...this.#programs].map(([id, { exitCode, isRunning, request }]) => ({
          id,
          running: isRunning,
          endpoints: [],
          note: request.note,
          exitCode: isRunning ? null : exitCode,
        })),
      start: async (request) => {
        await answer(null);
        this.#start(request);
        return [];
      },
      stop: async (id) => {
        await answer(null);
        const program = this.#programs.get(id);
        if (program?.isRunning) this.stopped.add(id);
        if (program) program.isRunning = false;
      },
      remove: async (id) => {
        await answer(null);
        this.#programs.delete(id);
      },
      closedPorts: async () => [],
      listeningProcess: async () => null,
      changeFiles: async () => true,
      measure: async () => null,
      execute: () => Promise.reject(new Error('a task has no health checks')),
      async *logs() {},
      async *readFile() {},
      close: async () => undefined,
    };
  }

  #later<T>(lifetime: ProcessLifetime, result: () => T): Promise<T> {
    const { clock, random } = this.#components;
    return new Promise((resolve) => {
      clock.startTimer(integerBetween(random, 1, START_MS), () => {
        if (!lifetime.isOver) resolve(result());
      });
    });
  }

  #start(request: StartRequest): void {
    const { checkCapacity, clock, trace } = this.#components;
    const { id, spec } = request.assignment;
    if (this.#programs.get(id)?.isRunning) return;
    checkCapacity(request);
    const program: TaskProgram = { request, isRunning: true, exitCode: null };
    this.#programs.set(id, program);
    trace.add(this.#machine, `runs ${id}`);
    const [, ms, code] = spec.runtime === 'process' ? spec.command : [];
    clock.startTimer(Number(ms), () => {
      if (!program.isRunning) return;
      program.isRunning = false;
      program.exitCode = Number(code);
      if (program.exitCode === 0) this.succeeded.add(id);
      trace.add(this.#machine, `${id} ends with ${code}`);
      this.#listener?.exited(id, { exitCode: Number(code), reason: `exited with code ${code}` });
    });
  }
}
