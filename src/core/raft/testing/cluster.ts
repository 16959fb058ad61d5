/**
 * A simulated group of replicas on virtual time. Each replica has a disk (disk.ts) and a clock of
 * its own, and one network connects them (network.ts). After every step the invariants of the whole
 * group are checked (invariants.ts). The seed alone decides what happens in a run.
 */
import { VirtualClock } from '../../../sim/memory/clock.ts';
import { assert, must } from '../../base/assert.ts';
import { chance, integerBetween, Prng } from '../../base/prng.ts';
import type { RaftInit, RaftInput } from '../contract.ts';
import type { Membership, MembershipChange, Replica, ReplicaId } from '../membership.ts';
import type { RaftMessage } from '../messages.ts';
import { Raft } from '../raft.ts';
import { Digest, type Print } from './digest.ts';
import { DamagedDisk } from './disk.ts';
import { carryOut, restore } from './effects.ts';
import { bytesOf, Invariants } from './invariants.ts';
import { CALM_NETWORK, type NetworkKnobs, SimulatedNetwork } from './network.ts';
import { ReplicaClock, SimulatedReplica } from './simulated-replica.ts';

export interface ClusterKnobs {
  readonly seed: number;
  readonly voters: number;
  readonly leadership: RaftInit['leadership'];
  readonly network: NetworkKnobs;
  /** The longest time that a sync takes. */
  readonly syncMs: number;
  readonly entriesPerSnapshot: number;
  /** The largest share by which clocks run fast or slow. */
  readonly drift: number;
  readonly electionTimeoutMinMs: number;
  readonly electionTimeoutMaxMs: number;
  readonly quietMs: number;
}

export const CALM: Omit<ClusterKnobs, 'seed'> = {
  voters: 3,
  leadership: 'standing',
  network: CALM_NETWORK,
  syncMs: 1,
  entriesPerSnapshot: 1_000,
  drift: 0,
  electionTimeoutMinMs: 150,
  electionTimeoutMaxMs: 3_000,
  quietMs: 400,
};

const EVENTS_AT_ONCE_MAX = 10_000;
/** A replica that is woken more often at one moment does not set its timer to the future. */
const WAKES_AT_ONCE_MAX = 3;

export class Cluster {
  readonly knobs: ClusterKnobs;
  readonly random: Prng;
  readonly members = new Map<ReplicaId, SimulatedReplica>();
  readonly invariants = new Invariants();
  readonly network: SimulatedNetwork;
  readonly digest: Digest;
  /** How often each event happened. */
  readonly fired = new Map<string, number>();
  /**
   * Called after a replica has learned of a leader, of the loss of one, or of the outcome of a
   * proposal.
   */
  readonly listeners: ((member: SimulatedReplica) => void)[] = [];
  isCalm = false;
  readsDone = 0;
  readonly #clock = new VirtualClock(1_000);
  readonly founders: Membership;
  #number = 0;
  /** How many events have happened at the present moment. */
  #atOnce = 0;
  /** The last wake-up, and how many of the same replica have happened at the same moment. */
  #spin = { member: null as SimulatedReplica | null, atMs: 0, times: 0 };

  constructor(knobs: ClusterKnobs, print: Print = null) {
    this.knobs = knobs;
    this.random = new Prng(knobs.seed);
    this.digest = new Digest(() => this.nowMs, print);
    this.network = new SimulatedNetwork(
      {
        random: this.random,
        now: () => this.nowMs,
        after: (delayMs, run) => this.after(delayMs, run),
        deliver: (from, to, message) => this.#deliver(from, to, message),
        fired: (what) => this.fire(what),
      },
      knobs.network,
    );
    this.founders = Array.from({ length: knobs.voters }, (_, at) => replica(`r${at + 1}`, 'voter'));
    for (const { id } of this.founders) this.#create(id);
    for (const { id } of this.founders) this.start(id);
  }

  get nowMs(): number {
    return this.#clock.nowMs();
  }

  member(id: ReplicaId): SimulatedReplica {
    return must(this.members.get(id), id);
  }

  /** The leader of the newest term. An older one may still take itself for the leader. */
  leader(): SimulatedReplica | null {
    let best: SimulatedReplica | null = null;
    for (const member of this.members.values())
      if (
        member.raft &&
        member.status?.role === 'leader' &&
        member.status.term > (best?.status?.term ?? -1)
      )
        best = member;
    return best;
  }

  after(delayMs: number, run: () => void): void {
    this.#clock.startTimer(delayMs, run);
  }

  run(ms: number): void {
    const endMs = this.nowMs + ms;
    this.runUntil(() => false, ms);
    this.#clock.advance(endMs - this.nowMs);
  }

  /** Runs until the condition holds. Returns false if it does not within `limitMs`. */
  runUntil(holds: () => boolean, limitMs: number): boolean {
    const endMs = this.nowMs + limitMs;
    while (!holds()) {
      const atMs = this.#clock.nextAtMs();
      if (atMs === null || atMs > endMs) return false;
      this.#atOnce = atMs === this.nowMs ? this.#atOnce + 1 : 0;
      assert(
        this.#atOnce < EVENTS_AT_ONCE_MAX,
        'livelock: events follow each other without any time passing',
      );
      this.#clock.runNext();
    }
    return true;
  }

  /** The time of the next event. Null if nothing will happen without an input. */
  get nextAtMs(): number | null {
    return this.#clock.nextAtMs();
  }

  fire(what: string): void {
    this.fired.set(what, (this.fired.get(what) ?? 0) + 1);
  }

  // ---- processes

  /** Adds a replica that belongs to no group yet. */
  add(): ReplicaId {
    const id = `r${this.members.size + 1}`;
    this.#create(id);
    this.start(id);
    return id;
  }

  #create(id: ReplicaId): void {
    const { drift } = this.knobs;
    const rate = 1 + drift * (2 * this.random.next() - 1);
    if (rate !== 1) this.fire('drift');
    this.members.set(
      id,
      new SimulatedReplica(
        id,
        this.members.size + 1,
        new ReplicaClock(rate, integerBetween(this.random, 0, 1e9)),
      ),
    );
  }

  start(id: ReplicaId): void {
    const member = this.member(id);
    if (member.raft || member.isLost) return;
    try {
      const restored = member.disk.load();
      const init: RaftInit = {
        id,
        membership: this.founders.some((founder) => founder.id === id) ? this.founders : [],
        leadership: this.knobs.leadership,
        electionTimeoutMinMs: this.knobs.electionTimeoutMinMs,
        electionTimeoutMaxMs: this.knobs.electionTimeoutMaxMs,
        quietMs: this.knobs.quietMs,
      };
      member.raft = new Raft(init, restored, new Prng(integerBetween(this.random, 0, 2 ** 31)));
      member.status = member.raft.status;
      const base = restored.snapshot;
      member.log.reset(base?.index ?? 0, base?.term ?? 0, restored.entries);
      this.invariants.match(id, restored.entries, base?.term ?? 0);
      restore(this, member);
    } catch (error) {
      if (!(error instanceof DamagedDisk)) throw error;
      this.note(member, 'disk is damaged', 0);
      member.isLost = true;
      return;
    }
    member.durable = 0;
    this.note(member, 'starts', member.log.lastIndex);
    this.step(member, { type: 'timePassed' });
    for (const other of this.members.values())
      if (other !== member) this.after(this.random.next() * 20, () => this.connect(member, other));
  }

  /** Kills the process. With `tearRate`, a write in progress may be torn. */
  crash(id: ReplicaId, tearRate = 0): void {
    const member = this.member(id);
    if (!member.raft) return;
    this.note(member, 'crashes', member.log.lastIndex);
    member.raft = member.status = null;
    member.life += 1;
    member.held = [];
    member.waiting = [];
    member.isStopped = member.isAsleep = false;
    member.wakeAtMs = Number.POSITIVE_INFINITY;
    member.diskBusyUntilMs = 0;
    member.proposals.clear();
    member.reads.clear();
    if (member.disk.crash(this.random, tearRate)) this.fire('tornWrite');
    for (const other of this.members.values())
      if (other !== member && chance(this.random, 0.5))
        this.after(this.random.next() * 20, () => this.disconnect(other, id));
  }

  /**
   * Stops the process (SIGSTOP), and inputs wait. With `isAsleep` the machine sleeps: its clock
   * stands, and messages are lost.
   */
  stop(id: ReplicaId, ms: number, isAsleep: boolean): void {
    const member = this.member(id);
    if (member.isStopped || !member.raft) return;
    const { life } = member;
    this.note(member, isAsleep ? 'sleeps' : 'stops', ms);
    member.isStopped = true;
    member.isAsleep = isAsleep;
    this.after(ms, () => {
      if (member.life !== life) return;
      if (isAsleep) member.clock.sleep(ms);
      member.isStopped = member.isAsleep = false;
      for (const happens of member.waiting.splice(0)) happens();
      if (isAsleep) this.#lostTouch(member);
      this.#wake(member);
    });
  }

  /** After a sleep all connections of the machine have ended, and new ones begin. */
  #lostTouch(member: SimulatedReplica): void {
    for (const other of this.members.values()) {
      if (other === member) continue;
      this.disconnect(member, other.id);
      this.disconnect(other, member.id);
      this.after(this.random.next() * 20, () => this.connect(member, other));
    }
  }

  /** Both ends learn of a new connection. */
  connect(one: SimulatedReplica, other: SimulatedReplica): void {
    if (this.network.isCut(one.id, other.id) || this.network.isCut(other.id, one.id)) return;
    this.step(one, { type: 'peerConnected', peer: other.id });
    this.step(other, { type: 'peerConnected', peer: one.id });
  }

  disconnect(member: SimulatedReplica, peer: ReplicaId): void {
    this.step(member, { type: 'peerDisconnected', peer });
  }

  // ---- requests

  /** Returns the names under which the proposals, padded to `bytes`, will be acknowledged. */
  propose(id: ReplicaId, count = 1, bytes = 0): readonly string[] {
    const member = this.member(id);
    if (!member.raft) return [];
    const nameOf = (proposal: number) => `p${proposal}`.padEnd(bytes);
    const proposals = [];
    for (let n = 0; n < count; n += 1) {
      const proposal = ++this.#number;
      member.proposals.set(proposal, nameOf(proposal));
      proposals.push({ proposal, data: bytesOf(nameOf(proposal)) });
    }
    this.step(member, { type: 'proposed', proposals });
    return proposals.map(({ proposal }) => nameOf(proposal));
  }

  change(id: ReplicaId, change: MembershipChange): void {
    this.step(this.member(id), { type: 'membershipProposed', proposal: ++this.#number, change });
  }

  read(id: ReplicaId): void {
    const member = this.member(id);
    if (!member.raft) return;
    const read = ++this.#number;
    member.reads.set(read, this.invariants.committed.length);
    this.step(member, { type: 'readRequested', read });
  }

  // ---- steps

  step(member: SimulatedReplica, input: RaftInput): void {
    const { raft, status: before } = member;
    if (!raft || !before) return;
    if (member.isStopped) {
      member.waiting.push(() => this.step(member, input));
      return;
    }
    const effects = raft.step(member.clock.at(this.nowMs), input);
    const after = raft.status;
    member.status = after;
    for (const effect of effects) {
      if (effect.type === 'persist') {
        this.invariants.persists(member, before, after, effect);
        member.log.replace(effect.entries);
      } else if (effect.type === 'adoptSnapshot')
        member.log.reset(effect.head.index, effect.head.term);
    }
    this.invariants.stepped(member, before, after, this.members);
    for (const effect of effects) carryOut(this, member, raft, effect);
    if (after.role === 'preCandidate' && before.role !== 'preCandidate') this.fire('asked');
    if (after.role !== before.role || after.term !== before.term)
      this.note(member, after.role, after.term);
    this.#wake(member);
  }

  #wake(member: SimulatedReplica): void {
    const wakeAtMs = member.raft?.wakeAtMs ?? null;
    if (wakeAtMs === null || wakeAtMs >= member.wakeAtMs) return;
    member.wakeAtMs = wakeAtMs;
    const { life, raft } = member;
    this.after(member.clock.until(wakeAtMs, this.nowMs), () => {
      if (member.life !== life || member.wakeAtMs !== wakeAtMs) return;
      member.wakeAtMs = Number.POSITIVE_INFINITY;
      const dueMs = raft?.wakeAtMs ?? null;
      // Clocks that run at different rates agree to a nanosecond at best.
      if (dueMs === null || dueMs > member.clock.at(this.nowMs) + 1e-6) {
        this.#wake(member);
        return;
      }
      this.#checkSpin(member);
      this.step(member, { type: 'timePassed' });
    });
  }

  #checkSpin(member: SimulatedReplica): void {
    const isAgain = this.#spin.member === member && this.#spin.atMs === this.nowMs;
    this.#spin = { member, atMs: this.nowMs, times: isAgain ? this.#spin.times + 1 : 1 };
    assert(
      this.#spin.times <= WAKES_AT_ONCE_MAX,
      `livelock: ${member.id} sets its timer to the present again and again`,
    );
  }

  #deliver(from: ReplicaId, to: ReplicaId, message: RaftMessage): void {
    const receiver = this.members.get(to);
    if (!receiver?.raft || receiver.isAsleep) return;
    const attachment =
      message.type === 'voteRequest' && this.knobs.leadership === 'on-demand' ? LOAD : null;
    this.step(receiver, { type: 'messageReceived', from, message, attachment });
  }

  /** Adds an event to the digest, and to the trace if one is printed. */
  note(member: SimulatedReplica, what: string, value: number): void {
    this.digest.add(member.id, what, value);
  }
}

const LOAD = Uint8Array.of(1);

export function replica(id: ReplicaId, role: Replica['role']): Replica {
  return { id, name: id, url: `https://${id}:7443`, role };
}
