/** The members of a cluster that gossip, on virtual time, with their network and the checkers. */

import { must } from '../../core/base/assert.ts';
import { integerBetween } from '../../core/base/prng.ts';
import type { Print } from '../../core/raft/testing/digest.ts';
import type { Verdict } from '../../core/swim/contract.ts';
import { MemberList } from '../../core/swim/member-list.ts';
import type { GossipKey } from '../../ports/datagram.ts';
import { MachineClock } from '../kernel/machine-clock.ts';
import { SimulatedWorld } from '../kernel/simulated-world.ts';
import { DatagramNetwork } from '../memory/datagram.ts';
import { GossipCheckers } from './gossip-checkers.ts';
import type { GossipWorldKnobs } from './gossip-knobs.ts';
import { GossipMachine } from './gossip-machine.ts';

/** Members learn of a new list or key within this time. */
const TOLD_WITHIN_MS = 3_000;

export class GossipWorld extends SimulatedWorld<GossipWorldKnobs> {
  readonly network: DatagramNetwork;
  readonly machines = new Map<string, GossipMachine>();
  readonly checkers = new GossipCheckers(this);
  #members = new MemberList([]);
  #key = newKey(1);
  readonly #onVerdict: (machine: GossipMachine, verdict: Verdict) => void;

  /** `onVerdict` replaces the checkers, which need much memory for thousands of members. */
  constructor(
    knobs: GossipWorldKnobs,
    print: Print = null,
    onVerdict?: (machine: GossipMachine, verdict: Verdict) => void,
  ) {
    super(knobs, print);
    this.#onVerdict = onVerdict ?? ((machine, verdict) => this.checkers.verdict(machine, verdict));
    const { latencyMs, jitterMs, lossRate } = knobs;
    this.network = new DatagramNetwork(
      { clock: this.clock, random: this.random },
      { latencyMs, jitterMs, lossRate },
    );
    for (let count = 0; count < knobs.members; count += 1) this.add();
    this.#members = this.#currentList();
  }

  /** Starts all machines that do not run. */
  async start(): Promise<void> {
    for (const machine of this.listed()) machine.start();
    // The processes set their first timers after they have opened their links.
    await new Promise((resolve) => setImmediate(resolve));
  }

  machine(name: string): GossipMachine {
    return must(this.machines.get(name), name);
  }

  /** The machines that were not removed. */
  listed(): readonly GossipMachine[] {
    return [...this.machines.values()].filter(({ isLost }) => !isLost);
  }

  /** Adds a machine. `changeList` tells the members of it. */
  add(): GossipMachine {
    const { clock, knobs, random, trace, network } = this;
    const name = `m${this.machines.size + 1}`;
    const driftPpm = integerBetween(random, -knobs.driftPpm, knobs.driftPpm);
    const machine = new GossipMachine(name, {
      world: clock,
      clock: new MachineClock(clock, 0, driftPpm),
      random,
      trace,
      network,
      fail: (error) => this.fail(error),
      init: () => ({
        members: this.#members,
        key: this.#key,
        hasLifeguard: knobs.hasLifeguard,
      }),
      onVerdict: this.#onVerdict,
    });
    this.machines.set(name, machine);
    return machine;
  }

  changeList(): void {
    this.#members = this.#currentList();
    this.checkers.listChanged();
    this.#tell((machine) => machine.updateMembers(this.#members));
  }

  changeKey(): void {
    this.#key = newKey(this.#key.number + 1);
    this.#tell(({ driver }) => driver?.changeKey(this.#key));
  }

  #currentList(): MemberList {
    return new MemberList(this.listed().map(({ name }) => ({ name, address: name })));
  }

  #tell(tell: (machine: GossipMachine) => void): void {
    for (const machine of this.listed())
      this.clock.startTimer(integerBetween(this.random, 0, TOLD_WITHIN_MS), () =>
        machine.receive(() => tell(machine)),
      );
  }
}

function newKey(number: number): GossipKey {
  return { number, secret: new Uint8Array(32).fill(number) };
}
