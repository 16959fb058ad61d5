/** A simulated machine with one member of a cluster that gossips. It runs the real driver. */

import { integerBetween, Prng } from '../../core/base/prng.ts';
import type { Verdict } from '../../core/swim/contract.ts';
import type { MemberList } from '../../core/swim/member-list.ts';
import { GossipDriver, type GossipDriverInit } from '../../drivers/gossip-driver.ts';
import { Machine, type MachineComponents } from '../kernel/machine.ts';
import type { ProcessLifetime } from '../kernel/machine-clock.ts';
import { Suspender } from '../kernel/suspender.ts';
import type { DatagramNetwork } from '../memory/datagram.ts';

export interface GossipMachineComponents extends MachineComponents {
  readonly network: DatagramNetwork;
  /** The members and the key when a process starts. */
  readonly init: () => Omit<GossipDriverInit, 'name'>;
  readonly onVerdict: (machine: GossipMachine, verdict: Verdict) => void;
}

export class GossipMachine extends Machine {
  driver: GossipDriver | null = null;
  /** The list that the process has. */
  list: MemberList | null = null;
  protected override readonly components: GossipMachineComponents;
  /** Holds back what the process sends and receives, while its timers go on. */
  #messages = new Suspender();

  constructor(name: string, components: GossipMachineComponents) {
    super(name, components);
    this.components = components;
  }

  /**
   * Delays all messages that the process sends or receives meanwhile until the end of this time, as
   * in the experiments of the Lifeguard paper.
   */
  blockMessages(ms: number): boolean {
    const messages = this.#messages;
    if (!this.isUp || messages.isSuspended) return false;
    this.note(`is blocked for ${ms} ms`);
    messages.suspend();
    this.components.world.startTimer(ms, () => messages.resume());
    return true;
  }

  updateMembers(list: MemberList): void {
    this.list = list;
    this.driver?.updateMembers(list);
  }

  /** Ends the process in good order. */
  async leave(): Promise<void> {
    await this.driver?.stop();
    this.kill();
  }

  protected async run(lifetime: ProcessLifetime, suspender: Suspender): Promise<void> {
    const { clock, network, random, init, onVerdict } = this.components;
    this.#messages = new Suspender();
    const settings = init();
    this.list = settings.members;
    const driver = new GossipDriver(
      {
        clock: suspender.clock(clock.of(lifetime)),
        random: new Prng(integerBetween(random, 0, 2 ** 31)),
        link: this.#messages.datagramLink(suspender.datagramLink(network.link(this.name))),
        onVerdict: (verdict) => {
          if (!lifetime.isOver) onVerdict(this, verdict);
        },
      },
      { name: this.name, ...settings },
    );
    this.driver = driver;
    await driver.start();
  }

  protected ended(): void {
    this.driver = null;
    this.components.network.crash(this.name);
  }
}
