/** The faults in a replicated log, and the changes of its members. */

import { chance, integerBetween, pick } from '../../core/base/prng.ts';
import { applyChange, type Membership, type MembershipChange } from '../../core/raft/membership.ts';
import { hasWorkingQuorum } from '../../core/raft/testing/faults.ts';
import { between, type Direction, FaultInjector } from '../kernel/fault-injector.ts';
import { rot } from '../memory/raft-content.ts';
import type { RaftWorld } from './raft-world.ts';
import type { LogReplicaMachine } from './replica.ts';

export const RAFT_FAULTS = [
  'killed',
  'powerCut',
  'stopped',
  'asleep',
  'connectionBroken',
  'linkOneWay',
  'cutOff',
  'halved',
  'linkSlow',
  'diskSlow',
  'diskFull',
  'recordRotten',
  'learnerAdded',
  'memberPromoted',
  'memberDemoted',
  'memberRemoved',
  'leaderRemoved',
  'leadHandedOver',
] as const;
export type RaftFaultName = (typeof RAFT_FAULTS)[number];

const MACHINES_MAX = 8;
const BLOCKED_MS = [50, 4_000] as const;

export class RaftFaults extends FaultInjector<RaftFaultName, RaftWorld> {
  protected tryFault(fault: RaftFaultName): boolean {
    const { network } = this.world;
    const one = this.#replica();
    const other = pick(this.random, this.#machines());
    const link = [one.name, other.name] as const;
    switch (fault) {
      case 'killed':
        return this.stopMachine(one, 'kill', [10, 3_000]);
      case 'powerCut':
        return this.stopMachine(one, 'cutPower', [10, 3_000]);
      case 'stopped':
        return one.suspend(integerBetween(this.random, 20, 2_000));
      case 'asleep':
        return this.#sleep(one);
      case 'connectionBroken':
        return one !== other && network.break(...link);
      case 'linkOneWay':
        return one !== other && this.block(network, [link], BLOCKED_MS);
      case 'cutOff':
        return this.block(network, this.#linksOf(one), BLOCKED_MS);
      case 'halved':
        return this.block(network, this.#linksBetweenHalves(), BLOCKED_MS);
      case 'linkSlow': {
        const latency = { latencyMs: [100, 800], jitterMs: 200 } as const;
        return one !== other && this.slowLink(network, link, latency, [500, 5_000]);
      }
      case 'diskSlow':
        return this.slowDisk(one, [50, 500], [200, 4_000]);
      case 'diskFull':
        return this.fillDisk(one, [100, 3_000]);
      case 'recordRotten':
        return this.#damageRecord(one);
      case 'leadHandedOver':
        return this.#transferLeadership(other);
      default:
        return this.#changeMembers(fault);
    }
  }

  /** Picks the leader more often than others, because its faults have more effects. */
  #replica(): LogReplicaMachine {
    const leader = this.world.leader();
    return leader && chance(this.random, 0.4) ? leader : pick(this.random, this.#machines());
  }

  #machines(): readonly LogReplicaMachine[] {
    return [...this.world.machines.values()];
  }

  #linksOf({ name }: LogReplicaMachine): readonly Direction[] {
    const others = [...this.world.machines.keys()].filter((other) => other !== name);
    return between([name], others);
  }

  #linksBetweenHalves(): readonly Direction[] {
    const names = [...this.world.machines.keys()];
    const half = new Set(names.filter(() => chance(this.random, 0.5)));
    return names.flatMap((from) =>
      names.filter((to) => half.has(from) !== half.has(to)).map((to) => [from, to] as const),
    );
  }

  /** Messages to the machine wait in the network until it wakes up. */
  #sleep(machine: LogReplicaMachine): boolean {
    const ms = integerBetween(this.random, 100, 3_000);
    if (!machine.suspend(ms, true)) return false;
    this.block(this.world.network, this.#linksOf(machine), [ms, ms]);
    return true;
  }

  /**
   * Damages a record, if the group can lose this replica for good under every membership that a
   * replica may still use.
   */
  #damageRecord(machine: LogReplicaMachine): boolean {
    const memberships = this.#machines()
      .filter(({ isLost }) => !isLost)
      .map(({ log }) => log?.status?.membership ?? null);
    const isSpare = memberships.every(
      (membership) => membership !== null && this.#hasQuorum(membership, machine.name),
    );
    if (!isSpare || !rot(machine.disk.content.raft, this.random)) return false;
    machine.note('has a damaged record');
    machine.kill();
    machine.start();
    return true;
  }

  #transferLeadership(to: LogReplicaMachine): boolean {
    const leader = this.world.leader();
    if (!leader?.log || leader.isSuspended || leader === to) return false;
    leader.note(`transfers its leadership to ${to.name}`);
    leader.log.transferTo(to.name);
    return true;
  }

  #changeMembers(fault: RaftFaultName): boolean {
    const leader = this.world.leader();
    const status = leader?.log?.status;
    // A suspended leader would make the change later, when it may do harm that `#hasQuorum` has not
    // foreseen.
    if (!status || leader.isSuspended) return false;
    const change = this.#changeOf(fault, status.membership);
    const after = change && applyChange(status.membership, change);
    if (!change || typeof after === 'string' || after === null || !this.#hasQuorum(after))
      return false;
    this.world.change(change);
    return true;
  }

  #changeOf(fault: RaftFaultName, membership: Membership): MembershipChange | null {
    const { id } = pick(this.random, membership);
    switch (fault) {
      case 'learnerAdded': {
        if (this.world.machines.size >= MACHINES_MAX) return null;
        const replica = this.world.add('learner');
        this.world.machine(replica.id).start();
        return { do: 'add', replica };
      }
      case 'memberPromoted':
        return { do: 'setRole', id, role: 'voter' };
      case 'memberDemoted':
        return { do: 'setRole', id, role: 'learner' };
      case 'memberRemoved':
        return { do: 'remove', id };
      case 'leaderRemoved':
        return { do: 'remove', id: this.world.leader()?.name ?? id };
      default:
        return null;
    }
  }

  #hasQuorum(membership: Membership, without: string | null = null): boolean {
    const isLost = (id: string): boolean => this.world.machines.get(id)?.isLost ?? false;
    return hasWorkingQuorum(membership, isLost, without);
  }
}
