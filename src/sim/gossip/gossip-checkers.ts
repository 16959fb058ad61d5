/**
 * What the members of a cluster believe of each other, compared with the truth:
 *
 *  - Between two members that have worked well for a while, neither takes the other one for dead.
 *  - A member for which another one vouches is not taken for dead, although it does not answer.
 *  - Without faults, all members believe the truth after a while (`whyNotAgreed`).
 */
import type { Verdict } from '../../core/swim/contract.ts';
import type { MemberList } from '../../core/swim/member-list.ts';
import { SimulationFailure } from '../kernel/failure.ts';
import type { GossipMachine } from './gossip-machine.ts';
import type { GossipWorld } from './gossip-world.ts';

/** After a fault, news of it may still spread for this long. */
const RECOVERY_MS = 8_000;
/** The time in which an update reaches all. */
const SPREAD_MS = 1_000;
/** The time in which all members have a new list. Before, updates do not reach all. */
const LIST_CHANGE_MS = 5_000;
/** With more loss, healthy members may be declared dead now and then. */
const LOSS_RATE_MAX = 0.02;

type Belief = Exclude<Verdict['type'], 'allKnown'>;

/** One process of a member. */
interface Beliefs {
  readonly start: number;
  /** The time of its first verdict, just after its start. */
  readonly sinceMs: number;
  readonly members: Map<string, Belief>;
  /** The last list of which it knew that all are alive. */
  knownList: MemberList | null;
}

interface Vouch {
  readonly witness: GossipMachine;
  readonly sinceMs: number;
}

export class GossipCheckers {
  /** How often a member took another one for dead. */
  deaths = 0;
  readonly #world: GossipWorld;
  readonly #beliefs = new Map<string, Beliefs>();
  readonly #present = new Map<GossipMachine, number>();
  readonly #recoveredAtMs = new Map<GossipMachine, number>();
  /** For each member that is cut off and vouched for. */
  readonly #vouches = new Map<GossipMachine, Vouch>();
  #listChangedAtMs = Number.NEGATIVE_INFINITY;

  constructor(world: GossipWorld) {
    this.#world = world;
  }

  disturbed(machine: GossipMachine): void {
    this.#present.set(machine, (this.#present.get(machine) ?? 0) + 1);
  }

  recovered(machine: GossipMachine): void {
    this.#present.set(machine, (this.#present.get(machine) ?? 0) - 1);
    this.#recoveredAtMs.set(machine, this.#world.clock.nowMs());
  }

  listChanged(): void {
    this.#listChangedAtMs = this.#world.clock.nowMs();
  }

  vouched(member: GossipMachine, witness: GossipMachine): void {
    this.#vouches.set(member, { witness, sinceMs: this.#world.clock.nowMs() });
  }

  vouchEnded(member: GossipMachine): void {
    this.#vouches.delete(member);
  }

  verdict(machine: GossipMachine, verdict: Verdict): void {
    const beliefs = this.#beliefsOf(machine);
    if (verdict.type === 'allKnown') {
      beliefs.knownList = machine.list;
      return;
    }
    beliefs.members.set(verdict.member, verdict.type);
    machine.note(`${verdict.type} ${verdict.member}`);
    if (verdict.type === 'memberAlive') return;
    this.deaths += 1;
    const member = this.#world.machine(verdict.member);
    if (this.#world.knobs.lossRate > LOSS_RATE_MAX || !this.#isHealthy(machine)) return;
    if (this.#isHealthy(member))
      throw new SimulationFailure(`${machine.name} takes ${member.name} for dead, which is well`);
    const vouch = this.#vouches.get(member);
    const nowMs = this.#world.clock.nowMs();
    const hasSpread =
      vouch && nowMs - vouch.sinceMs > SPREAD_MS && nowMs - this.#listChangedAtMs > LIST_CHANGE_MS;
    if (member.isUp && hasSpread && this.#isHealthy(vouch.witness))
      throw new SimulationFailure(
        `${machine.name} takes ${member.name} for dead, although ${vouch.witness.name} vouches for it`,
      );
  }

  /** Returns nothing if all members believe the truth. */
  whyNotAgreed(): readonly string[] {
    const listed = this.#world.listed();
    return listed
      .filter(({ isUp }) => isUp)
      .flatMap((machine) => {
        const { knownList, members } = this.#beliefsOf(machine);
        const problems = listed
          .filter((other) => other !== machine && other.isUp !== isAlive(members.get(other.name)))
          .map(({ name }) => `${machine.name} believes of ${name}: ${members.get(name)}`);
        const isComplete = listed.every(({ isUp }) => isUp);
        if (isComplete && knownList?.hash !== machine.list?.hash)
          problems.push(`${machine.name} does not know all`);
        return problems;
      });
  }

  #beliefsOf({ name, starts }: GossipMachine): Beliefs {
    const known = this.#beliefs.get(name);
    if (known?.start === starts) return known;
    const sinceMs = this.#world.clock.nowMs();
    const beliefs: Beliefs = { start: starts, sinceMs, members: new Map(), knownList: null };
    this.#beliefs.set(name, beliefs);
    return beliefs;
  }

  #isHealthy(machine: GossipMachine): boolean {
    if (!machine.isUp || (this.#present.get(machine) ?? 0) > 0) return false;
    const recoveredAtMs = this.#recoveredAtMs.get(machine) ?? 0;
    const sinceMs = Math.max(recoveredAtMs, this.#beliefsOf(machine).sinceMs);
    return this.#world.clock.nowMs() - sinceMs > RECOVERY_MS;
  }
}

function isAlive(belief: Belief | undefined): boolean {
  return belief === 'memberAlive';
}
