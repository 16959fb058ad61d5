/**
 * Injects faults, ends each after a while, and counts those that had an effect. The faults that
 * several simulations have are here.
 */

import { chance, integerBetween, pick, type Random } from '../../core/base/prng.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { PeerNetwork } from '../memory/peer-link.ts';
import type { Machine } from './machine.ts';
import type { SimulatedWorld } from './simulated-world.ts';

/** The least and the greatest value that may be chosen. */
export type Range = readonly [number, number];
/** From one replica to another. */
export type Direction = readonly [string, string];

interface InstanceHost {
  running(): readonly string[];
  crash(id: string): void;
}

export interface FaultSchedule<Name> {
  readonly faults: readonly Name[];
  readonly durationMs: number;
  /** The mean pause between two faults. */
  readonly pauseMs: number;
  /** How much longer it may take until each fault has happened. */
  readonly extraMs: number;
}

export abstract class FaultInjector<Name extends string, World extends SimulatedWorld> {
  /** How often each fault had an effect. */
  readonly fired = new Map<Name, number>();
  protected readonly world: World;
  protected readonly random: Random;
  /** Each ends a present fault. */
  readonly #ends = new Set<() => void>();

  constructor(world: World, random: Random) {
    this.world = world;
    this.random = random;
  }

  inject(fault: Name): void {
    if (this.tryFault(fault)) this.fired.set(fault, (this.fired.get(fault) ?? 0) + 1);
  }

  /** Injects faults until the time is over. Those that have not happened come first. */
  async injectFaults(random: Random, schedule: FaultSchedule<Name>): Promise<void> {
    const { faults, durationMs, pauseMs, extraMs } = schedule;
    const { clock } = this.world;
    const endMs = clock.nowMs() + durationMs;
    for (;;) {
      const missing = faults.filter((fault) => !this.fired.has(fault));
      if (clock.nowMs() >= endMs + (missing.length > 0 ? extraMs : 0)) return;
      await this.world.run(integerBetween(random, 0, 2 * pauseMs));
      this.beforeFault();
      if (faults.length > 0) this.inject(pick(random, missing.length > 0 ? missing : faults));
    }
  }

  /** Ends all faults now. */
  endAll(): void {
    for (const end of [...this.#ends]) end();
  }

  /** Returns whether the fault has an effect. */
  protected abstract tryFault(fault: Name): boolean;
  protected beforeFault(): void {}

  protected endAfter([minMs, maxMs]: Range, end: () => void): void {
    const once = (): void => {
      if (this.#ends.delete(once)) end();
    };
    this.#ends.add(once);
    this.world.clock.startTimer(integerBetween(this.random, minMs, maxMs), once);
  }

  protected stopMachine(machine: Machine, how: 'kill' | 'cutPower', forMs: Range): boolean {
    if (!machine.isUp) return false;
    machine[how]();
    this.endAfter(forMs, () => machine.start());
    return true;
  }

  protected fillDisk(machine: Machine, forMs: Range): boolean {
    if (!machine.isUp) return false;
    machine.note('disk is full');
    machine.disk.failure = new CodedError('disk_full', 'simulated');
    this.endAfter(forMs, () => {
      machine.disk.failure = null;
      machine.start();
    });
    return true;
  }

  protected slowDisk(machine: Machine, [minMs, maxMs]: Range, forMs: Range): boolean {
    machine.disk.syncMs = integerBetween(this.random, minMs, maxMs);
    machine.note(`a sync takes ${machine.disk.syncMs} ms`);
    this.endAfter(forMs, () => {
      machine.disk.syncMs = this.world.knobs.syncMs;
    });
    return true;
  }

  protected setClock(machine: Machine): boolean {
    const sizeMs = pick(this.random, [700, 5_000, 90_000, 3_600_000]);
    const byMs = chance(this.random, 0.5) ? sizeMs : -sizeMs;
    machine.note(`clock is set ${byMs / 1000} s forward`);
    machine.clock.skewMs += byMs;
    return true;
  }

  protected crashInstance(hosts: readonly InstanceHost[]): boolean {
    const running = hosts.flatMap((host) => host.running().map((id) => ({ host, id })));
    if (running.length === 0) return false;
    const { host, id } = pick(this.random, running);
    host.crash(id);
    return true;
  }

  protected block(network: PeerNetwork, directions: readonly Direction[], forMs: Range): boolean {
    if (directions.length === 0) return false;
    const text = directions.map(([from, to]) => `${from}>${to}`).join(' ');
    for (const [from, to] of directions) network.block(from, to);
    this.world.trace.add('network', `blocks ${text}`);
    this.endAfter(forMs, () => {
      for (const [from, to] of directions) network.heal(from, to);
      this.world.trace.add('network', `heals ${text}`);
    });
    return true;
  }

  protected slowLink(
    network: PeerNetwork,
    [one, other]: Direction,
    { latencyMs, jitterMs }: { readonly latencyMs: Range; readonly jitterMs: number },
    forMs: Range,
  ): boolean {
    const { init } = network;
    network.setLatency(one, other, integerBetween(this.random, ...latencyMs), jitterMs);
    this.endAfter(forMs, () => network.setLatency(one, other, init.latencyMs, init.jitterMs));
    return true;
  }
}

/** Both directions between each of some replicas and each of the others. */
export function between(some: readonly string[], others: readonly string[]): readonly Direction[] {
  return some.flatMap((one) =>
    others.flatMap((other): Direction[] => [
      [one, other],
      [other, one],
    ]),
  );
}
