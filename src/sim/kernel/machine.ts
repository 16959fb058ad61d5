/**
 * A simulated machine. Its disk and clock outlive its processes. It runs one process at a time,
 * which can be killed, lose power, and be suspended.
 */

import type { Random } from '../../core/base/prng.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { Clock } from '../../ports/clock.ts';
import { MemoryDisk } from '../memory/disk.ts';
import type { MachineClock, ProcessLifetime } from './machine-clock.ts';
import { Suspender } from './suspender.ts';
import type { Trace } from './trace.ts';

export interface MachineComponents {
  /** The time of the simulated world. */
  readonly world: Clock;
  readonly clock: MachineClock;
  readonly random: Random;
  readonly trace: Trace;
  /** Reports an error that no fault explains. */
  readonly fail: (error: unknown) => void;
}

export abstract class Machine {
  readonly name: string;
  readonly disk: MemoryDisk;
  /** It never starts again: it was removed, or its disk is damaged. */
  isLost = false;
  /** The number of processes so far. */
  starts = 0;
  protected readonly components: MachineComponents;
  /** The probability that a power cut tears a write in progress. */
  protected readonly tearRate: number = 0;
  #lifetime: ProcessLifetime | null = null;
  #suspender = new Suspender();

  constructor(name: string, components: MachineComponents) {
    this.name = name;
    this.components = components;
    this.disk = new MemoryDisk(components.world);
  }

  get clock(): MachineClock {
    return this.components.clock;
  }

  get isUp(): boolean {
    return this.#lifetime !== null;
  }

  get isSuspended(): boolean {
    return this.#suspender.isSuspended;
  }

  start(): void {
    if (this.#lifetime !== null || this.isLost) return;
    const lifetime = { isOver: false };
    this.#lifetime = lifetime;
    this.#suspender = new Suspender();
    this.starts += 1;
    this.note('starts');
    this.run(lifetime, this.#suspender).catch((error) => this.failed(lifetime, error));
  }

  /** SIGKILL. */
  kill(): void {
    this.#end(false);
  }

  cutPower(): void {
    this.#end(true);
  }

  /** The machine leaves the simulation. */
  remove(): void {
    this.cutPower();
    this.isLost = true;
  }

  /**
   * Suspends the process for a while. If the machine sleeps, its clock stands as well. Returns
   * false if there is no running process.
   */
  suspend(ms: number, isAsleep = false): boolean {
    const suspender = this.#suspender;
    if (!this.isUp || suspender.isSuspended) return false;
    this.note(`${isAsleep ? 'sleeps' : 'is suspended'} for ${ms} ms`);
    suspender.suspend();
    this.components.world.startTimer(ms, () => {
      if (suspender !== this.#suspender) return; // the process has ended meanwhile
      if (isAsleep) this.clock.slept(ms);
      suspender.resume();
    });
    return true;
  }

  /** Calls back in the present process, once that is not suspended. */
  receive(callback: () => void): void {
    const lifetime = this.#lifetime;
    if (lifetime === null) return;
    this.#suspender.whenRunning(() => {
      if (!lifetime.isOver) callback();
    });
  }

  note(event: string): void {
    this.components.trace.add(this.name, event);
  }

  /** A process ends if its disk fails. Any other failure is a defect. */
  failed(lifetime: ProcessLifetime, error: unknown): void {
    if (lifetime.isOver) return;
    if (error instanceof CodedError && this.disk.failure !== null) this.kill();
    else this.components.fail(error);
  }

  #end(isPowerCut: boolean): void {
    if (this.#lifetime === null) return;
    this.note(isPowerCut ? 'loses power' : 'is killed');
    this.#lifetime.isOver = true;
    this.#lifetime = null;
    this.#suspender = new Suspender();
    this.disk.crash(this.components.random, isPowerCut ? this.tearRate : 0);
    this.ended(isPowerCut);
  }

  /** Runs a new process. `ended` may be called as soon as this first waits. */
  protected abstract run(lifetime: ProcessLifetime, suspender: Suspender): Promise<void>;
  protected abstract ended(isPowerCut: boolean): void;
}
